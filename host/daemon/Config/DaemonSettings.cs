using System.Net;
using IpvlanActors.Daemon.Cli;
using IpvlanActors.Daemon.Enrolment;
using IpvlanActors.Daemon.Identity;
using IpvlanActors.Daemon.Logging;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Daemon.Security;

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
    public string DiscoverySocket { get; init; } = "";

    /// <summary>The group that may use the discovery socket in addition to root.</summary>
    public SocketGroup DiscoveryGroup { get; init; } = SocketGroup.None;

    /// <summary>The group that may use the API socket in addition to root.</summary>
    public SocketGroup ApiGroup { get; init; } = SocketGroup.None;

    /// <summary>The result of <c>cluster init</c> or <c>cluster join</c>, or null if neither applies.</summary>
    public EnrolmentRecord? Enrolment { get; private init; }

    /// <summary>Whether the host name is the machine's, and not a configured or enrolled one.</summary>
    public bool UsesMachineName { get; private init; }

    public IdentityRecord Identity { get; private init; } = IdentityRecord.Empty;

    /// <summary>
    /// Whether this host would join without a token under the name of the host that it was copied from. It must not
    /// connect, because it would inherit that host's blocks as soon as that host restarts.
    /// </summary>
    public bool IsUnresolvedCopy =>
        Identity.CopyOf == HostName && Enrolment is null && (ManualSetting is not null || Kubernetes is not null);

    /// <summary>A setting that configures the cluster manually and so rules out enrolment, or null.</summary>
    public Setting? ManualSetting { get; private init; }

    /// <summary>The default address or interface for enrolment, or empty to detect it.</summary>
    public string Advertise { get; private init; } = "";

    /// <summary>The file with the address and token for an unattended join, or null.</summary>
    public string? JoinFile { get; private init; }

    public ProbeConfig Probe { get; private init; } = ProbeConfig.Off;

    public DockerSettings Docker { get; private init; } = DockerSettings.Off;

    public DnsSettings Dns { get; private init; } = DnsSettings.Off;

    /// <summary>The Kubernetes settings, or null if this host does not run in the DaemonSet.</summary>
    public KubernetesSettings? Kubernetes { get; private init; }

    /// <summary>The TCP API settings, or null if the API is served only on the Unix socket.</summary>
    public ApiTcp? ApiTcp { get; init; }

    /// <summary>The pools for networks that do not specify a subnet, or empty for the default pools.</summary>
    public ImmutableArray<SubnetPool> Pools { get; init; } = [];

    /// <summary>The routing table that exports this host's blocks to BGP, or 0 for only the main table.</summary>
    public uint BgpTable { get; private init; }

    /// <summary>
    /// Whether a previously standalone host joins the cluster of its seed hosts without <c>ipvlanctl cluster merge</c>.
    /// </summary>
    public bool AutoMerge { get; private init; } = true;

    public bool KeepsOneVoter { get; private init; }

    /// <inheritdoc cref="NodeContext.IsExcludedFromVoting"/>
    public bool IsExcludedFromVoting { get; private init; }

    /// <inheritdoc cref="NodeContext.Rack"/>
    public string Rack { get; private init; } = "";

    public Fabric Fabric { get; private init; } = Fabric.None;

    public string LogFormat { get; init; } = LogLine.Text;

    /// <summary>The address of the web page and metrics. Port 0 disables them.</summary>
    public IPEndPoint Web { get; init; } = new(IPAddress.Loopback, 0);

    /// <summary>The address of the listener that serves only metrics, or null if it is disabled.</summary>
    public IPEndPoint? Metrics { get; init; }

    public bool ServesMetrics => Web.Port > 0 || Metrics is not null;

    /// <summary>The collector for metrics and traces, or null to disable exporting.</summary>
    public Uri? Collector { get; init; }

    /// <summary>Whether client services may send commands through the cluster port.</summary>
    public bool ServesClients { get; init; }

    /// <summary>Whether another host or a client has a reason to connect.</summary>
    public bool OpensClusterPort => Tls is not null || ServesClients || Seeds.Count > 0 || !IPAddress.IsLoopback(Bind);

    /// <summary>Whether Akka.NET generates its debug messages.</summary>
    public bool LogsDebug => LogLevel == "DEBUG";

    /// <summary>How long the journal keeps history, or null to keep all of it.</summary>
    public TimeSpan? JournalKeep { get; init; }

    public string JournalPath => Path.Combine(Data, "journal.db");

    /// <param name="data">The --data option, or null to use the configured value.</param>
    /// <param name="socket">The --socket option, or null to use the configured value.</param>
    /// <exception cref="ConfigException">A value is invalid.</exception>
    public static DaemonSettings Read(SettingValues config, string? data, string? socket)
    {
        config = config.With(HostKeys.Data, data, "--data").With(ApiKeys.Socket, socket, "--socket");
        ConfigMistakes.ThrowIfAny(config);
        var manual = EnrolledSettings.FindManualSetting(config);
        (config, var enrolment) = EnrolledSettings.Apply(config);
        var host = config.Get(HostKeys.Name) ?? Environment.MachineName;
        var journal = RegistryJournal.Read(config);
        var settings = new DaemonSettings(
            host,
            Path.GetFullPath(config.Get(HostKeys.Data)),
            config.Get(ApiKeys.Socket),
            config.Get(ClusterKeys.Bind),
            config.Get(ClusterKeys.Port),
            config.Get(ClusterKeys.Seeds),
            config.Get(ClusterKeys.Registry) ?? IsRegistrySeed(config, journal),
            config.Get(NetworkKeys.Cooldown),
            config.Get(NetworkKeys.BlockCooldown),
            config.Get(HostKeys.LogLevel),
            TlsFiles.Read(config, host),
            journal
        )
        {
            Enrolment = enrolment,
            UsesMachineName = config.Get(HostKeys.Name) is null,
            Identity = IdentityRecord.Read(config.Get(HostKeys.Data)) ?? IdentityRecord.Empty,
            ManualSetting = manual,
            Advertise = config.Get(ClusterKeys.Advertise),
            JoinFile = config.Get(ClusterKeys.JoinFile),
            Probe = ProbeConfig.Read(config),
            AutoMerge = config.Get(ClusterKeys.AutoMerge),
            KeepsOneVoter = config.Get(ClusterKeys.Voters) == "1",
            IsExcludedFromVoting = !config.Get(ClusterKeys.MayVote),
            Rack = config.Get(ClusterKeys.Rack),
            Web = new(config.Get(HostKeys.WebBind), config.Get(HostKeys.WebPort)),
            Metrics = HostKeys.ReadMetricsAddress(config),
            Pools = config.Get(NetworkKeys.Pools),
            LogFormat = config.Get(HostKeys.LogFormat),
            ServesClients = config.Get(ApiKeys.ClientEnabled) ?? config.IsSet(SecurityKeys.Ca),
            JournalKeep = config.Get(HostKeys.JournalKeep),
            Collector = config.Get(HostKeys.Collector),
            BgpTable = (uint)config.Get(NetworkKeys.BgpTable),
            Fabric = ReadFabric(config),
            Docker = DockerSettings.Read(config),
            Dns = DnsSettings.Read(config),
            Kubernetes = KubernetesSettings.Read(config),
            ApiGroup = config.Get(ApiKeys.AccessGroup),
            DiscoverySocket = config.Get(ApiKeys.DiscoverySocket),
            DiscoveryGroup = config.Get(ApiKeys.DiscoveryGroup),
            ApiTcp = ApiTcp.Read(config),
        };
        settings.Validate(config.Get(SecurityKeys.InsecureRemoting));
        return settings;
    }

    /// <summary>
    /// Returns the configured data directory. Other settings are not validated, so that the journal can be read even if
    /// they are invalid.
    /// </summary>
    /// <exception cref="ConfigException">The configuration cannot be read.</exception>
    public static string GetConfiguredDataDirectory() =>
        Path.GetFullPath(
            HoconFiles.Load(NodeCommand.FindConfigFile(), Environment.GetEnvironmentVariables()).Get(HostKeys.Data)
        );

    /// <summary>Validates combinations of settings.</summary>
    private void Validate(bool isInsecure)
    {
        if (!IPAddress.IsLoopback(Bind) && Tls is null && !isInsecure)
        {
            throw new ConfigException(
                $"ipvland.cluster.bind = {Bind} is not a loopback address, so anyone who can reach the port could join "
                    + "the cluster. Create certificates with 'ipvland certs' and set ipvland.security.tls, or set "
                    + "ipvland.security.insecure-remoting = true on a trusted network.",
                ClusterKeys.Bind,
                SecurityKeys.Ca,
                SecurityKeys.Certificate,
                SecurityKeys.Key,
                SecurityKeys.InsecureRemoting
            );
        }

        if (Tls is not null && isInsecure)
        {
            throw new ConfigException(
                "ipvland.security sets both tls and insecure-remoting = true. Remove one of them.",
                SecurityKeys.InsecureRemoting,
                SecurityKeys.Ca
            );
        }

        if (JoinFile is not null && ManualSetting is not null)
        {
            throw new ConfigException(
                $"{ClusterKeys.JoinFile} cannot be combined with {ManualSetting}. Remove one of them.",
                ClusterKeys.JoinFile,
                ManualSetting
            );
        }

        if (Kubernetes is not null && ManualSetting is not null && IPAddress.IsLoopback(Bind))
        {
            throw new ConfigException(
                $"{ManualSetting} configures this Kubernetes node with files, but {ClusterKeys.Bind} is not set. "
                    + "Install the chart with '--set certificateSecret=ipvland-certs'.",
                ManualSetting,
                KubernetesKeys.Credentials
            );
        }

        if (Port == 0 && Seeds.Count > 0)
        {
            throw new ConfigException(
                "ipvland.cluster.port = 0 cannot be used with seeds, because other hosts could not find this host "
                    + "after a restart. Set a fixed port.",
                ClusterKeys.Port,
                ClusterKeys.Seeds
            );
        }

        // Any other host gets its certificate by joining, which it must be able to do after losing its data.
        if (Web.Port > 0 && !IPAddress.IsLoopback(Web.Address) && Tls is null && ManualSetting is not null)
        {
            throw new ConfigException(
                $"ipvland.web.bind = {Web.Address} is not a loopback address, so anyone who can reach the port could "
                    + "read the status page and metrics. Set ipvland.security.tls to require a certificate from the "
                    + "cluster's CA, or bind to 127.0.0.1.",
                HostKeys.WebBind,
                HostKeys.WebPort,
                SecurityKeys.Ca,
                SecurityKeys.Certificate,
                SecurityKeys.Key
            );
        }

        Journal.Validate(Registry);
        if (IsExcludedFromVoting && Journal.IsShared && Registry)
        {
            throw new ConfigException(
                "ipvland.registry.may-vote is false, but with PostgreSQL there are no voters, and this host can run "
                    + "the registry. Set ipvland.cluster.registry = false, or remove the setting.",
                ClusterKeys.MayVote,
                ClusterKeys.Registry
            );
        }
    }

    /// <summary>
    /// Returns whether this host may run the registry under <c>registry = auto</c>. The seed list decides, so all hosts
    /// can share one configuration file.
    /// </summary>
    private static bool IsRegistrySeed(SettingValues config, RegistryJournal journal)
    {
        var self = new IPEndPoint(config.Get(ClusterKeys.Bind), config.Get(ClusterKeys.Port));
        var seeds = config
            .Get(ClusterKeys.Seeds)
            .Select(s => IPEndPoint.TryParse(s, out var seed) ? seed : null)
            .ToList();
        return seeds.Count == 0 || (journal.IsShared ? seeds.Contains(self) : self.Equals(seeds[0]));
    }

    /// <summary>
    /// Reads the settings for traffic between racks. The local VXLAN endpoint is this host's cluster address.
    /// </summary>
    private static Fabric ReadFabric(SettingValues config)
    {
        var bind = config.Get(ClusterKeys.Bind);
        var port = (ushort)config.Get(NetworkKeys.TunnelPort);
        return new(
            config.Get(NetworkKeys.BetweenRacks),
            IPAddress.IsLoopback(bind) ? null : new(Ip.FromNetworkBytes(bind.GetAddressBytes()), port)
        )
        {
            HasIPv6 = System.Net.Sockets.Socket.OSSupportsIPv6,
            EncryptionPort = (ushort)config.Get(NetworkKeys.EncryptionPort),
        };
    }
}

/// <summary>The ipvland.cluster.probe settings.</summary>
/// <param name="Port">The UDP port, or 0 to disable next-hop probing.</param>
public sealed record ProbeConfig(int Port, TimeSpan Interval, int Count)
{
    public static ProbeConfig Off { get; } = new(0, TimeSpan.Zero, 0);

    /// <exception cref="ConfigException">A value is invalid.</exception>
    public static ProbeConfig Read(SettingValues config) =>
        new(
            config.Get(ClusterKeys.ProbePort),
            config.Get(ClusterKeys.ProbeInterval),
            config.Get(ClusterKeys.ProbeCount)
        );
}
