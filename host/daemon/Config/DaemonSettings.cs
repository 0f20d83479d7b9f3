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

/// <summary>The daemon's validated settings.</summary>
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

    /// <summary>The group that may use the API socket in addition to root.</summary>
    public SocketGroup ApiGroup { get; init; } = SocketGroup.None;

    public ProbeConfig Probe { get; private init; } = ProbeConfig.Off;

    public DockerSettings Docker { get; private init; } = DockerSettings.Off;

    /// <summary>The TCP API settings, or null if the API is served only on the Unix socket.</summary>
    public ApiTcp? ApiTcp { get; init; }

    /// <summary>The pools for networks that do not specify a subnet, or empty for the default pools.</summary>
    public ImmutableArray<SubnetPool> Pools { get; init; } = [];

    /// <summary>The routing table that exports this host's blocks to BGP, or 0 for only the main table.</summary>
    public uint BgpTable { get; private init; }

    /// <summary>A single host merges into the cluster of its seeds without a command.</summary>
    public bool AutoMerge { get; private init; } = true;

    public Fabric Fabric { get; private init; } = Fabric.None;

    public string LogFormat { get; init; } = LogLine.Text;

    /// <summary>The address of the web page and metrics. Port 0 disables them.</summary>
    public IPEndPoint Web { get; init; } = new(IPAddress.Loopback, 0);

    /// <summary>The collector for metrics and traces, or null to disable exporting.</summary>
    public Uri? Collector { get; init; }

    /// <summary>Whether client services may send commands through the cluster port.</summary>
    public bool ServesClients { get; init; }

    /// <summary>Whether Akka.NET generates its debug messages.</summary>
    public bool LogsDebug => LogLevel == "DEBUG";

    public string JournalPath => Path.Combine(Data, "journal.db");

    /// <param name="data">The --data option, or null to use the configured value.</param>
    /// <param name="socket">The --socket option, or null to use the configured value.</param>
    /// <exception cref="ConfigException">A value is invalid.</exception>
    public static DaemonSettings Read(Akka.Configuration.Config config, string? data, string? socket)
    {
        var ipvland = new SettingReader(config.GetConfig("ipvland"), "ipvland");
        var (cluster, web) = (ipvland.GetSection("cluster"), ipvland.GetSection("web"));
        var host = ipvland.IsSet("host.name") ? ipvland.GetString("host.name") : Environment.MachineName;
        var settings = new DaemonSettings(
            host,
            Path.GetFullPath(data ?? ipvland.GetString("data")),
            ipvland.GetSocketPath("api.socket", socket),
            cluster.GetAddress("bind"),
            cluster.GetPort("port"),
            cluster.GetList("seeds"),
            ReadRegistry(cluster, ipvland.GetSection("registry")),
            ipvland.GetDuration("addresses.cooldown", legacyKey: "addresses.rest"),
            ipvland.GetDuration("addresses.block-cooldown", legacyKey: "addresses.block-rest"),
            ipvland.GetChoice("log.level", "DEBUG", "INFO", "WARNING", "ERROR"),
            TlsFiles.Read(ipvland.GetSection("security.tls"), host),
            RegistryJournal.Read(ipvland.GetSection("registry"))
        )
        {
            Probe = ProbeConfig.Read(cluster.GetSection("probe")),
            AutoMerge = cluster.IsOn("auto-merge"),
            Web = new(web.GetAddress("bind"), web.GetPort("port")),
            Pools = ReadPools(ipvland),
            LogFormat = ipvland.GetChoice("log.format", LogLine.Text, LogLine.Json),
            ServesClients = ReadServesClients(ipvland),
            Collector = ReadCollector(ipvland),
            BgpTable = ReadBgpTable(ipvland),
            Fabric = ReadFabric(ipvland.GetSection("fabric"), cluster.GetAddress("bind")),
            Docker = DockerSettings.Read(ipvland.GetSection("docker")),
            ApiGroup = SocketGroup.Read(ipvland.GetSection("api"), "group"),
            ApiTcp = ApiTcp.Read(ipvland.GetSection("api.tcp")),
        };
        settings.Validate(ipvland.IsOn("security.insecure-remoting"));
        return settings;
    }

    /// <summary>
    /// Returns the configured data directory. Other settings are not validated, so that the journal can be read even if
    /// they are invalid.
    /// </summary>
    /// <exception cref="ConfigException">The configuration cannot be read.</exception>
    public static string GetConfiguredDataDirectory() =>
        Path.GetFullPath(
            HoconFiles
                .Load(NodeCommand.FindConfigFile(), Environment.GetEnvironmentVariables())
                .GetString("ipvland.data")
        );

    /// <summary>Validates combinations of settings.</summary>
    private void Validate(bool isInsecure)
    {
        if (!IPAddress.IsLoopback(Bind) && Tls is null && !isInsecure)
        {
            throw new ConfigException(
                $"ipvland.cluster.bind = {Bind} is not a loopback address, so anyone who can reach the port could join "
                    + "the cluster. Create certificates with 'ipvland certs' and set ipvland.security.tls, or set "
                    + "ipvland.security.insecure-remoting = true on a trusted network."
            );
        }

        if (Tls is not null && isInsecure)
        {
            throw new ConfigException(
                "ipvland.security sets both tls and insecure-remoting = true. Remove one of them."
            );
        }

        if (Port == 0 && Seeds.Count > 0)
        {
            throw new ConfigException(
                "ipvland.cluster.port = 0 cannot be used with seeds, because other hosts could not find this host "
                    + "after a restart. Set a fixed port."
            );
        }

        if (Web.Port > 0 && !IPAddress.IsLoopback(Web.Address) && Tls is null)
        {
            throw new ConfigException(
                $"ipvland.web.bind = {Web.Address} is not a loopback address, so anyone who can reach the port could "
                    + "read the status page and metrics. Set ipvland.security.tls to require a certificate from the "
                    + "cluster's CA, or bind to 127.0.0.1."
            );
        }

        Journal.Validate(Registry);
        if (Seeds.Count > MaxSeeds)
        {
            throw new ConfigException(
                $"ipvland.cluster.seeds has {Seeds.Count} hosts, but the limit is {MaxSeeds}. List only a few "
                    + "permanent hosts. The others are discovered through them."
            );
        }

        foreach (var seed in Seeds.Where(s => !IsSeed(s)))
        {
            throw new ConfigException(
                $"ipvland.cluster.seeds: invalid seed '{seed}'. Use ADDRESS:PORT, such as 10.0.0.1:4053 or "
                    + "[fd00::1]:4053."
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

    /// <summary>Resolves <c>auto</c> from the seed list, so that all hosts can share one configuration file.</summary>
    private static bool ReadRegistry(SettingReader cluster, SettingReader registry)
    {
        const string Key = "registry";
        if (cluster.GetString(Key) != "auto")
            return cluster.GetBooleanOrNull(Key)
                ?? throw cluster.InvalidValue(Key, "must be auto, true or false (in lower case).");
        var self = new IPEndPoint(cluster.GetAddress("bind"), cluster.GetPort("port"));
        var seeds = cluster.GetList("seeds").Select(s => IPEndPoint.TryParse(s, out var seed) ? seed : null).ToList();
        return seeds.Count == 0
            || (RegistryJournal.Read(registry).IsShared ? seeds.Contains(self) : self.Equals(seeds[0]));
    }

    private static ImmutableArray<SubnetPool> ReadPools(SettingReader ipvland)
    {
        const string Key = "addresses.pools";
        return
        [
            .. ipvland
                .GetList(Key)
                .Select(text =>
                    SubnetPool.TryParse(text, out var pool)
                        ? pool.Value
                        : throw new ConfigException(
                            $"ipvland.{Key}: invalid pool '{text}'. Specify a prefix and a subnet length, such as "
                                + "'10.64.0.0/12 size 18'."
                        )
                ),
        ];
    }

    private static uint ReadBgpTable(SettingReader ipvland)
    {
        const string Key = "bgp.table";
        var table = (uint)ipvland.GetInt(Key, 0, int.MaxValue);
        return BlockAnnouncements.IsReservedTable(table)
            ? throw ipvland.InvalidValue(
                Key,
                "is reserved by the kernel (253 to 255). Use another table, or 0 for none."
            )
            : table;
    }

    /// <summary>Reads the fabric settings. The tunnel endpoint is this host's cluster address.</summary>
    private static Fabric ReadFabric(SettingReader fabric, IPAddress bind)
    {
        var choices = Enum.GetNames<BetweenRacks>().Select(w => w.ToLowerInvariant());
        var defaultMode = Enum.Parse<BetweenRacks>(fabric.GetChoice("between-racks", [.. choices]), ignoreCase: true);
        var port = (ushort)fabric.GetInt("port", 1, ushort.MaxValue);
        return new(
            defaultMode,
            IPAddress.IsLoopback(bind) ? null : new(Ip.FromNetworkBytes(bind.GetAddressBytes()), port)
        )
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
            Uri.TryCreate(ipvland.GetString(Key), UriKind.Absolute, out var uri)
            && uri is { Scheme: "http" or "https", Query: "", Fragment: "" }
            ? uri
            : throw ipvland.InvalidValue(
                Key,
                "must be the URL of an OTLP/HTTP collector, such as http://127.0.0.1:4318."
            );
    }

    /// <summary>Resolves <c>auto</c> to true if the cluster port requires certificates.</summary>
    private static bool ReadServesClients(SettingReader ipvland)
    {
        const string Key = "client.enabled";
        return ipvland.GetString(Key) == "auto"
            ? ipvland.IsSet("security.tls.ca")
            : ipvland.GetBooleanOrNull(Key)
                ?? throw ipvland.InvalidValue(Key, "must be auto, true or false (in lower case).");
    }
}
