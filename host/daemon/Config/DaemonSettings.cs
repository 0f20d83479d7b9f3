using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using IpvlanActors.Daemon.Logging;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Daemon.Security;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Daemon.Config;

/// <summary>The settings that the daemon itself reads, checked.</summary>
public sealed record DaemonSettings(
    string HostName,
    string Data,
    string Socket,
    IPAddress Bind,
    int Port,
    IReadOnlyList<string> Seeds,
    bool Registry,
    TimeSpan AddressCooldown,
    TimeSpan BlockCooldown,
    string LogLevel,
    TlsFiles? Tls,
    RegistryJournal Journal
)
{
    private const int MaxSeeds = 1000;

    /// <summary>Whose members may use the API's socket beside root.</summary>
    public SocketGroup ApiGroup { get; init; } = SocketGroup.None;

    public ProbeConfig Probe { get; private init; } = ProbeConfig.Off;

    public DockerSettings Docker { get; private init; } = DockerSettings.Off;

    /// <summary>Null: the API is to be had on its socket alone.</summary>
    public ApiTcp? ApiTcp { get; init; }

    /// <summary>Where subnets of networks come from that name none; empty: the standard ones.</summary>
    public ImmutableArray<SubnetPool> Pools { get; init; } = [];

    /// <summary>Where a BGP daemon finds this host's blocks; 0: in the main table alone.</summary>
    public uint BgpTable { get; private init; }

    /// <summary>A single host merges into the cluster of its seeds without a command.</summary>
    public bool AutoMerge { get; private init; } = true;

    public Fabric Fabric { get; private init; } = Fabric.None;

    public string LogFormat { get; init; } = LogLine.Text;

    /// <summary>Page and metrics. Port 0: none.</summary>
    public IPEndPoint Web { get; init; } = new(IPAddress.Loopback, 0);

    /// <summary>Where metrics and traces are sent; null: nowhere.</summary>
    public Uri? Collector { get; init; }

    /// <summary>Services may give commands through the cluster.</summary>
    public bool ServesClients { get; init; }

    /// <summary>What Akka.NET says for its own developers is made at all.</summary>
    public bool LogsDebug => LogLevel == "DEBUG";

    public string JournalPath => Path.Combine(Data, "journal.db");

    /// <param name="data">--data; none: as configured.</param>
    /// <param name="socket">--socket; none: as configured.</param>
    /// <exception cref="ConfigException">A value is not possible.</exception>
    public static DaemonSettings Read(Akka.Configuration.Config config, string? data, string? socket)
    {
        var ipvland = new SettingReader(config.GetConfig("ipvland"), "ipvland");
        var (cluster, web) = (ipvland.Section("cluster"), ipvland.Section("web"));
        var host = ipvland.IsSet("host.name") ? ipvland.Text("host.name") : Environment.MachineName;
        var settings = new DaemonSettings(
            host,
            Path.GetFullPath(data ?? ipvland.Text("data")),
            ipvland.Socket("api.socket", socket),
            cluster.Address("bind"),
            cluster.Port("port"),
            cluster.List("seeds"),
            ReadRegistry(cluster, ipvland.Section("registry")),
            ipvland.Time("addresses.cooldown", earlier: "addresses.rest"),
            ipvland.Time("addresses.block-cooldown", earlier: "addresses.block-rest"),
            ipvland.Word("log.level", "DEBUG", "INFO", "WARNING", "ERROR"),
            TlsFiles.Read(ipvland.Section("security.tls"), host),
            RegistryJournal.Read(ipvland.Section("registry"))
        )
        {
            Probe = ProbeConfig.Read(cluster.Section("probe")),
            AutoMerge = cluster.IsOn("auto-merge"),
            Web = new(web.Address("bind"), web.Port("port")),
            Pools = ReadPools(ipvland),
            LogFormat = ipvland.Word("log.format", LogLine.Text, LogLine.Json),
            ServesClients = ReadServesClients(ipvland),
            Collector = ReadCollector(ipvland),
            BgpTable = ReadBgpTable(ipvland),
            Fabric = ReadFabric(ipvland.Section("fabric"), cluster.Address("bind")),
            Docker = DockerSettings.Read(ipvland.Section("docker")),
            ApiGroup = SocketGroup.Read(ipvland.Section("api"), "group"),
            ApiTcp = ApiTcp.Read(ipvland.Section("api.tcp")),
        };
        settings.Check(ipvland.IsOn("security.insecure-remoting"));
        return settings;
    }

    /// <summary>
    /// Where a node without options has its data. No other setting is judged, since a journal can be read whatever is
    /// wrong with them.
    /// </summary>
    /// <exception cref="ConfigException">The configuration cannot be read.</exception>
    public static string ConfiguredData() =>
        Path.GetFullPath(
            HoconFiles.Load(NodeCommand.ConfigFile(), Environment.GetEnvironmentVariables()).GetString("ipvland.data")
        );

    /// <summary>What settings say together.</summary>
    private void Check(bool isInsecure)
    {
        if (!IPAddress.IsLoopback(Bind) && Tls is null && !isInsecure)
        {
            throw new ConfigException(
                $"ipvland.cluster.bind = {Bind} is beyond loopback, where anyone who can reach the port could "
                    + "join: set ipvland.security.tls (ipvland certs makes the files), or "
                    + "ipvland.security.insecure-remoting = true on a network that you trust."
            );
        }

        if (Tls is not null && isInsecure)
        {
            throw new ConfigException(
                "ipvland.security has tls and insecure-remoting = true, which contradict each other: take one "
                    + "of them out."
            );
        }

        if (Port == 0 && Seeds.Count > 0)
        {
            throw new ConfigException(
                "ipvland.cluster.port = 0 with seeds: others could not find this host again after a restart; "
                    + "set a port."
            );
        }

        if (Web.Port > 0 && !IPAddress.IsLoopback(Web.Address) && Tls is null)
        {
            throw new ConfigException(
                $"ipvland.web.bind = {Web.Address} is beyond loopback, where anyone who can reach the port could "
                    + "read: set ipvland.security.tls, so that only those with a certificate of the cluster's CA "
                    + "can, or bind to 127.0.0.1."
            );
        }

        Journal.Check(Registry);
        if (Seeds.Count > MaxSeeds)
        {
            throw new ConfigException(
                $"ipvland.cluster.seeds has {Seeds.Count} hosts, and may have {MaxSeeds}: a "
                    + "few that are always there are enough, since the others are found by them."
            );
        }

        foreach (var seed in Seeds.Where(s => !IsSeed(s)))
        {
            throw new ConfigException(
                $"ipvland.cluster.seeds has {seed}, which is not ADDRESS:PORT (10.0.0.1:4053, [fd00::1]:4053)."
            );
        }
    }

    private static bool IsSeed(string seed)
    {
        var colon = seed.LastIndexOf(':');
        return colon > 0
            && (seed.StartsWith('[') || !seed.AsSpan(0, colon).Contains(':'))
            && IPAddress.TryParse(seed[..colon].Trim('[', ']'), out _)
            && int.TryParse(seed.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port)
            && port is > 0 and <= 65535;
    }

    /// <summary><c>auto</c> goes by the seeds, so that all hosts can have the same file.</summary>
    private static bool ReadRegistry(SettingReader cluster, SettingReader registry)
    {
        const string Key = "registry";
        if (cluster.Text(Key) != "auto")
            return cluster.Switch(Key) ?? throw cluster.Wrong(Key, "is none of auto, true, false.");
        var self = new IPEndPoint(cluster.Address("bind"), cluster.Port("port"));
        var places = cluster.List("seeds").Select(s => IPEndPoint.TryParse(s, out var seed) ? seed : null).ToList();
        return places.Count == 0
            || (RegistryJournal.Read(registry).IsShared ? places.Contains(self) : self.Equals(places[0]));
    }

    private static ImmutableArray<SubnetPool> ReadPools(SettingReader ipvland)
    {
        const string Key = "addresses.pools";
        return
        [
            .. ipvland
                .List(Key)
                .Select(text =>
                    SubnetPool.TryParse(text, out var pool)
                        ? pool.Value
                        : throw new ConfigException(
                            $"ipvland.{Key} has {text}, no prefix with a length for its subnets: write it like "
                                + "10.64.0.0/12 size 18."
                        )
                ),
        ];
    }

    private static uint ReadBgpTable(SettingReader ipvland)
    {
        const string Key = "bgp.table";
        var table = (uint)ipvland.Number(Key, 0, int.MaxValue);
        return BlockAnnouncements.IsTableOfKernel(table)
            ? throw ipvland.Wrong(Key, "is one of the kernel's own (253 to 255): take another, or 0 for none.")
            : table;
    }

    /// <summary>Tunnels end where other hosts reach this one: at the address that it has in the cluster.</summary>
    private static Fabric ReadFabric(SettingReader fabric, IPAddress bind)
    {
        var words = Enum.GetNames<BetweenRacks>().Select(w => w.ToLowerInvariant());
        var usual = Enum.Parse<BetweenRacks>(fabric.Word("between-racks", [.. words]), ignoreCase: true);
        var port = (ushort)fabric.Number("port", 1, ushort.MaxValue);
        return new(usual, IPAddress.IsLoopback(bind) ? null : new(Ip.FromNetworkBytes(bind.GetAddressBytes()), port))
        {
            HasIPv6 = System.Net.Sockets.Socket.OSSupportsIPv6,
        };
    }

    private static Uri? ReadCollector(SettingReader ipvland)
    {
        const string Key = "telemetry.collector";
        if (!ipvland.IsSet(Key))
            return null;
        return
            Uri.TryCreate(ipvland.Text(Key), UriKind.Absolute, out var uri)
            && uri is { Scheme: "http" or "https", Query: "", Fragment: "" }
            ? uri
            : throw ipvland.Wrong(Key, "is no URL of an OTLP/HTTP collector (http://127.0.0.1:4318).");
    }

    /// <summary><c>auto</c> is on where whoever comes has shown a certificate.</summary>
    private static bool ReadServesClients(SettingReader ipvland)
    {
        const string Key = "client.enabled";
        return ipvland.Text(Key) == "auto"
            ? ipvland.IsSet("security.tls.ca")
            : ipvland.Switch(Key) ?? throw ipvland.Wrong(Key, "is none of auto, true, false.");
    }
}
