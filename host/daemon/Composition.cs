using System.Diagnostics;
using System.Globalization;
using System.Net;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Cluster.Tools.Singleton;
using Akka.Configuration;
using Akka.DistributedData;
using IpvlanActors.Client;
using IpvlanActors.Client.Remoting;
using IpvlanActors.Daemon.Enrolment;
using IpvlanActors.Daemon.Features;
using IpvlanActors.Daemon.Health.Probes;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Journal;
using IpvlanActors.Daemon.Logging;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Daemon.Runtimes.Docker;
using IpvlanActors.Daemon.Security;
using IpvlanActors.Daemon.Upgrade;
using IpvlanActors.Journal;
using IpvlanActors.Netlink;
using IpvlanActors.Netlink.Tracing;
using IpvlanActors.Raft;
using IpvlanActors.Runtime.Clustering.Connection;
using IpvlanActors.Runtime.Clustering.Membership;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Hosting;
using IpvlanActors.Runtime.Routes;
using IpvlanActors.Runtime.Tracing;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Daemon;

/// <summary>The composition root, which wires together the settings, journal, kernel and actors.</summary>
public static class Composition
{
    private static readonly Refusal RetiredFence = new(
        RefusalCodes.Fenced,
        "address allocation is suspended: this host was retired or cloned, and is taking a new identity."
    );

    /// <summary>Replays the journal, starts the actors, and returns when the kernel is in sync.</summary>
    /// <param name="daemon">Returns the context with the current settings, or null until the node has started.</param>
    /// <param name="pluginCalled">Completes when dockerd calls the plugin, or immediately if that is off.</param>
    internal static async Task<Node> Start(DaemonSettings settings, Func<DaemonContext?> daemon, Task pluginCalled)
    {
        StderrLogger.MinLevel = LogLine.ParseLevel(settings.LogLevel);
        Directory.CreateDirectory(settings.Data);
        var system = ActorSystem.Create("host", HostConfig(settings).Flatten());
        try
        {
            return await Start(system, settings, daemon, pluginCalled);
        }
        catch
        {
            await system.Terminate();
            throw;
        }
    }

    private static async Task<Node> Start(
        ActorSystem system,
        DaemonSettings settings,
        Func<DaemonContext?> daemon,
        Task pluginCalled
    )
    {
        system.Log.Info("ipvland {Version} is starting", NodeApi.GetVersion().Version);
        var current = () => daemon()?.Settings ?? settings;
        var upgrade = await NatUpgrade.Create(settings, system.Log);
        var parts = upgrade.HoldPolicy(NodeParts.Create(system.Log));
        MacvlanOverride.Warn(system.Log);

        // Lock the journal before reading it: a restore between this read and the first write would go unnoticed.
        var sqlite = SqliteSettings.From(system.Settings.Config.GetConfig(SqlitePersistence.JournalPlugin));
        using var journal = SqliteDatabase.Open(settings.JournalPath, sqlite);
        await journal.WhenReady();
        var view = HostJournal.LoadView(settings.JournalPath, new ReplayLog(system.Log, TimeProvider.System));
        var host = view.Host.Id ?? new HostId(Guid.NewGuid());
        var ended = new TaskCompletionSource<IdentityEnd>(TaskCreationOptions.RunContinuationsAsynchronously);
        var models = new ReadModels(new HostViewStore(view))
        {
            FenceRule = (state, cluster, registration) =>
                ended.Task.IsCompleted
                    ? RetiredFence
                    : EnrolmentMonitor.CheckKeys(current(), state)
                        ?? parts.Fence(state, cluster, registration)
                        ?? EnrolmentMonitor.GetFence(current()),
            OwnName = settings.HostName,
            Reported = { Log = system.Log },
        };
        StderrLogger.Models = models;
        var context = new NodeContext(
            host,
            settings.HostName,
            MachineEnvironment.ReadBootId(),
            parts.Clock,
            models,
            settings.AddressCooldown,
            parts.CrashPoint
        )
        {
            Journal = JournalIdentity.Read(settings.JournalPath),
            Machine = MachineIdentity.Hash,
            Ended = ended,
            RetiredEndpoints = [.. (settings.Identity.RetiredEndpoints ?? []).Select(EndpointId.Parse)],
            BlockCooldown = settings.BlockCooldown,
            Pools = DefaultPools.Create(host, settings.Pools),
            BgpTable = settings.BgpTable,
            Fabric = settings.Fabric,
            IsExcludedFromVoting = settings.IsExcludedFromVoting,
            Rack = settings.Rack,
            ListOwnPorts = () => OwnPorts.List(settings, models.Fabric.Current),
            FindRemovedNetworks = (id, networks) => HostJournal.FindRemovedNetworks(settings.JournalPath, id, networks),
            FindJournaledEndpoints = endpoints => HostJournal.FindJournaledEndpoints(settings.JournalPath, endpoints),
            CheckBlocks = parts.CheckBlocks,
            IsCopy = parts.IsCopy,
            FindNetworks = isKnown => settings.Journal.FindNetworks(settings.JournalPath, isKnown),
        };

        var dockerNetworks = new StartupNetworkQuery(settings.Docker.Api, pluginCalled, parts.Clock, system.Log);
        var machine = new NodeMachine(
            () => parts.Kernel(new LinuxKernel(asMacvlan: MacvlanOverride.IsEnabled)),
            MachineEnvironment.FindDefaultLink,
            MachineEnvironment.GetUsedPrefixes,
            () => CreateClusterOptions(current(), host)
        )
        {
            ClusterSetup = ClusterSetup(current, daemon, models.View, RegistryJournal.CreateMonitor(context)),
            RegistryStore = settings is { Registry: true, Journal.IsShared: true } ? settings.Journal.Identify : null,
            Probe = CreateProbeSettings(current),
            DirectoryFolder = Path.Join(settings.Data, "endpoints"),
            ListDockerNetworks = dockerNetworks.Run,
            Features = [.. Feature.All.Select(f => f.Load(context, settings, parts)), upgrade.ToFeature()],
            OpenHistory = () => new HostHistory(settings.JournalPath),
            OpenRegistryHistory = () => settings.Journal.OpenHistory(settings.JournalPath),
        };
        new TraceCollector(context, new PathInspector()).Register();
        var node = system.ActorOf(Props.Create<NodeActor>(context, machine), "node");
        var ready = await upgrade.Await(node.Ask<NodeReady>(new StartNode(), TimeSpan.FromMinutes(2)));
        return new(system, context, ready.Commands, ready.Incarnation);
    }

    /// <summary>
    /// Disables probing on a loopback-only node, which has no remote next hops and must not open a public port.
    /// </summary>
    private static ProbeSettings CreateProbeSettings(Func<DaemonSettings> current)
    {
        var (port, interval, count) = current().Probe;
        return new(interval, count, port == 0 ? null : onReply => UdpEcho.Open(port, onReply))
        {
            IsEnabled = () => !IPAddress.IsLoopback(current().Bind),
        };
    }

    private static Akka.Configuration.Config HostConfig(DaemonSettings settings) =>
        LogConfig(settings)
            .WithFallback(SqlitePersistence.ConfigFor(settings.JournalPath))
            .WithFallback(HoconFiles.Host)
            .WithFallback(JournalSerializer.Config);

    private static ClusterOptions CreateClusterOptions(DaemonSettings settings, HostId host)
    {
        var self = $"{FormatUriHost(settings.Bind.ToString())}:{settings.Port}";
        var seeds =
            settings.Seeds.Count > 0 ? settings.Seeds
            : settings.Port > 0 ? [self]
            : [];
        ImmutableArray<string> roles =
        [
            MemberRoles.Host(host),
            MemberRoles.ProtocolRole(settings.Journal.Kind),
            .. settings.Registry ? [MemberRoles.Registry] : Array.Empty<string>(),
        ];
        var scheme = settings.Tls is null ? "akka.tcp" : "akka.ssl.tcp";
        var membership = new MembershipSettings([.. seeds.Select(s => $"{scheme}://ipvland@{s}")], roles)
        {
            IsSingle = settings.Seeds.Count == 0,
            AutoMerge = settings.AutoMerge,
            KeepsOneVoter = settings.KeepsOneVoter,
        };
        var config = ConfigurationFactory
            .ParseString(
                $$"""
                akka.remote.dot-netty.tcp.hostname = "{{settings.Bind}}"
                akka.remote.dot-netty.tcp.port = {{settings.Port.ToString(CultureInfo.InvariantCulture)}}
                akka.remote.dot-netty.tcp.accept-connections = {{(settings.OpensClusterPort ? "on" : "off")}}
                """
            )
            .WithFallback(settings.Tls is null ? Akka.Configuration.Config.Empty : HoconFiles.ClusterTls)
            .WithFallback(settings.Journal.IsShared ? HoconFiles.ClusterSql : ReplicatedJournal.Config)
            .WithFallback(LogConfig(settings))
            .WithFallback(settings.Journal.GetPersistenceConfig(settings.JournalPath, settings.HostName))
            .WithFallback(HoconFiles.Cluster)
            .WithFallback(JournalSerializer.Config)
            .WithFallback(ClusterSerializer.Config)
            .WithFallback(IpvlanClient.Config)
            .WithFallback(DistributedData.DefaultConfig())
            .WithFallback(ClusterSingleton.DefaultConfig());
        return new(config, membership, settings.ServesClients) { OpenReplica = ReplicatedJournal.OpenReplica };
    }

    /// <summary>
    /// Reads the credentials each time the cluster connection starts, so that renewing a certificate fixes a connection
    /// that failed to start.
    /// </summary>
    private static Func<ActorSystemSetup> ClusterSetup(
        Func<DaemonSettings> current,
        Func<DaemonContext?> daemon,
        HostViewStore view,
        Setup monitor
    ) =>
        () =>
            current().IsUnresolvedCopy
                ? throw new InvalidOperationException("this host is a copy of another. See 'ipvlanctl status'.")
            : EnrolmentMonitor.CheckKeys(current(), view.Current.Host) is not null
                ? throw new InvalidOperationException("this host's cluster keys are missing. See 'ipvlanctl status'.")
            : current().Tls is { } files
                ? ActorSystemSetup.Create(monitor, CreateTlsSetup(HostCredentials.Load(files), current(), daemon))
            : ActorSystemSetup.Create(monitor);

    /// <summary>Lets an enrolled host serve enrolment and profiles, and use a renewed certificate right away.</summary>
    private static TlsSetup CreateTlsSetup(
        HostCredentials initial,
        DaemonSettings settings,
        Func<DaemonContext?> daemon
    )
    {
        // A wrong clock at startup leaves the daemon without credentials, although the files become valid again.
        if (daemon() is { Credentials: null } running)
            running.Credentials = initial;
        return settings.Enrolment is null
            ? initial.ForRemoting()
            : new(() => (daemon()?.Credentials ?? initial).Mesh)
            {
                Enrolment = (stream, remote, peer, cancel) =>
                    daemon()?.Enrolment.Server.Serve(stream, remote, peer, cancel) ?? Task.CompletedTask,
                Http = (stream, remote, cancel) =>
                    daemon()?.ClusterPort.Serve(stream, remote, cancel) ?? Task.CompletedTask,
            };
    }

    private static string FormatUriHost(string address) =>
        address.Contains(':', StringComparison.Ordinal) ? $"[{address}]" : address;

    private static Akka.Configuration.Config LogConfig(DaemonSettings settings) =>
        ConfigurationFactory.ParseString(
            $"""
            akka.loglevel = {(settings.LogsDebug ? "DEBUG" : "INFO")}
            {StderrLogger.FormatKey} = {settings.LogFormat}
            """
        );
}

/// <summary>A running node.</summary>
/// <param name="Commands">The actor that handles all commands.</param>
public sealed record Node(ActorSystem System, NodeContext Context, IActorRef Commands, long Incarnation)
{
    /// <summary>Leaves time for the journal's checkpoint within TimeoutStopSec of the systemd unit.</summary>
    private static readonly TimeSpan RegistryStopTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Sends a command on behalf of the current caller.</summary>
    /// <param name="cancellationToken">
    /// Cancelled when the caller disconnects. A queued command is then not started.
    /// </param>
    public Task<Result<T>> Ask<T>(
        NodeCommand<T> command,
        TimeSpan timeout,
        CancellationToken cancellationToken = default
    )
        where T : notnull => Ask(Principal.Current, command, timeout, cancellationToken);

    public Task<Result<T>> Ask<T>(
        Principal principal,
        NodeCommand<T> command,
        TimeSpan timeout,
        CancellationToken cancellationToken = default
    )
        where T : notnull =>
        Commands.Request(
            new CommandEnvelope<T>(command, Activity.Current?.Context ?? default)
            {
                Cancellation = cancellationToken,
                Principal = principal,
            },
            timeout,
            CancellationToken.None
        );

    /// <summary>Stops the node, leaving the kernel state in place for its next start.</summary>
    public async Task Stop()
    {
        await System.Terminate();
        await Context
            .ReadModels.RegistryShutdown.Current.WaitAsync(RegistryStopTimeout)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
