using System.Globalization;
using Akka.Actor;
using Akka.Cluster.Tools.Singleton;
using Akka.Configuration;
using Akka.DistributedData;
using IpvlanActors.Client;
using IpvlanActors.Daemon.Journal;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Journal;
using IpvlanActors.Journal.Retention;
using IpvlanActors.Raft;
using IpvlanActors.Runtime.Clustering.Connection;
using IpvlanActors.Runtime.Clustering.Membership;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Dhcp;
using IpvlanActors.Runtime.Encryption;
using IpvlanActors.Runtime.Flows;
using IpvlanActors.Runtime.HostGuard;
using IpvlanActors.Runtime.Hosting;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Macvlan;
using IpvlanActors.Runtime.Nat;
using IpvlanActors.Runtime.Policy;
using IpvlanActors.Runtime.ServiceAddresses;
using IpvlanActors.Runtime.Slaac;
using IpvlanActors.Runtime.State;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Testing.Internal;

/// <summary>
/// One host of a cluster on loopback. It runs the daemon's actors on a <see cref="FakeKernel"/>, with a journal in a
/// temporary directory. Like every type in this namespace, it is not part of the package's supported API.
/// </summary>
/// <param name="address">The address of the simulated eth0.</param>
/// <param name="seeds">The ports of the seed hosts. The first seed runs the registry.</param>
public class SimulatedHost(string name, string address, int port, params int[] seeds) : IAsyncDisposable
{
    protected static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);

    private static readonly Config HostConfig = ConfigurationFactory.FromResource<SimulatedHost>("host.conf");
    private static readonly Config ClusterConfig = ConfigurationFactory.FromResource<SimulatedHost>("cluster.conf");
    private static readonly Config QuietConfig = ConfigurationFactory.ParseString(
        """
        akka.loggers = []
        akka.loglevel = OFF
        akka.stdout-loglevel = OFF
        akka.stdout-logger-class = "Akka.Event.StandardOutLogger, Akka"
        akka.persistence.journal.sqlite.synchronous = NORMAL
        """
    );

    private ActorSystem? _replicaSystem;

    public string Name => name;

    public FakeKernel Kernel { get; } = new();

    public FakeFilterTables Filters => field ??= new(Kernel);

    public FakeFlowReader Flows { get; } = new();

    /// <summary>The boot ID for the next start. Change it to simulate a reboot.</summary>
    public string BootId { get; set; } = FakeKernel.BootId;

    /// <summary>The interval of Akka.Cluster's gossip, as a HOCON duration.</summary>
    public string GossipInterval { get; init; } = "100 ms";

    public TimeProvider Clock { get; init; } = TimeProvider.System;

    /// <summary>The port for the next start. Change it to simulate an address change.</summary>
    public int Port { get; set; } = port;

    /// <summary>The seed ports for the next start.</summary>
    public int[] Seeds { get; set; } = seeds;

    /// <summary>The machine ID reported to the registry. Empty simulates a machine without one.</summary>
    public string Machine { get; set; } = "";

    /// <inheritdoc cref="ClusterOptions.WrapClientApi"/>
    public Func<Props, Props> WrapClientApi { get; init; } = static api => api;

    public string Folder { get; } = Directory.CreateTempSubdirectory("ipvland-mesh-").FullName;

    public bool IsRunning => HostSystem is not null;

    public long Incarnation { get; private set; }

    public ReadModels ReadModels => Context.ReadModels;

    public HostView View => ReadModels.View.Current;

    protected ActorSystem? HostSystem { get; private set; }

    protected NodeContext Context { get; private set; } = null!;

    protected IActorRef Commands { get; private set; } = ActorRefs.Nobody;

    protected string Journal => Path.Combine(Folder, "journal.db");

    /// <summary>The actor system of the cluster connection, or null if it has not started yet.</summary>
    protected virtual ActorSystem? ClusterSystem => _replicaSystem;

    /// <summary>Returns the daemon's features, on a simulated kernel.</summary>
    public static ImmutableArray<NodeFeature> CreateFeatures(FakeKernel kernel, IFilterTables filters) =>
        [
            new() { Step = c => new NatStep(c.Node, c.Netlink) },
            new() { Step = c => new HostGuardStep(c.Node, c.Netlink) },
            new()
            {
                Step = c => new ServiceAddressStep(c.Node, c.Netlink),
                Conditions = ServiceConditions.Evaluate,
                Actor = ServiceAddressActor.Describe((_, _) => kernel.OpenServiceProbe()),
            },
            new() { Step = c => new EncryptionStep(c.Node, c.Netlink) },
            new() { Step = c => FilterStep.Start(c, () => filters) },
            new() { Conditions = LeaseOverlapConditions.Evaluate },
            new() { Conditions = m => SlaacConditions.Evaluate(m.View.Current, TimeProvider.System.GetUtcNow()) },
            new() { Conditions = MacConditions.Evaluate },
        ];

    public async Task Start()
    {
        if (Incarnation == 0)
            Kernel.AddLink("eth0", address + "/24");
        Context = CreateContext(HostJournal.LoadView(Journal));
        new FlowCollector(Context, () => Flows).Register();
        HostSystem = ActorSystem.Create(
            "host",
            QuietConfig
                .WithFallback(SqlitePersistence.ConfigFor(Journal))
                .WithFallback(HostConfig)
                .WithFallback(JournalSerializer.Config)
        );
        var ready = await HostSystem
            .ActorOf(Props.Create<NodeActor>(Context, CreateMachine()), "node")
            .Ask<NodeReady>(new StartNode(), WaitTimeout);
        (Commands, Incarnation) = (ready.Commands, ready.Incarnation);
    }

    /// <summary>Compacts the whole journal, including its copy of the registry's events.</summary>
    public async Task Compact()
    {
        using var database = SqliteDatabase.Open(Journal);
        var compactor = new JournalCompactor(database) { IncludesRegistry = true };
        await compactor.Run(TimeSpan.Zero, Clock.GetUtcNow(), Stamp.Node, CancellationToken.None);
    }

    /// <summary>Simulates kill -9: the host stops without notifying its peers.</summary>
    public async Task Kill()
    {
        if (ClusterSystem is ExtendedActorSystem system)
        {
            // Stopping the host requests a graceful leave, which could overtake the abort. Akka runs one shutdown only.
            _ = CoordinatedShutdown
                .Get(system)
                .Run(CoordinatedShutdown.UnknownReason.Instance, CoordinatedShutdown.PhaseActorSystemTerminate);
            system.Abort();
        }

        await Stop();
    }

    public async Task Stop()
    {
        if (HostSystem is not null)
        {
            await HostSystem.Terminate().WaitAsync(WaitTimeout);
            await ReadModels.RegistryShutdown.Current.WaitAsync(WaitTimeout);
        }

        HostSystem = null;
        await SqliteDatabase.WhenClosed(Journal).WaitAsync(WaitTimeout);
    }

    public async ValueTask DisposeAsync()
    {
        await Stop();
        Directory.Delete(Folder, recursive: true);
        GC.SuppressFinalize(this);
    }

    protected virtual NodeContext CreateContext(HostView view)
    {
        var host = view.Host.Id ?? new HostId(Guid.NewGuid());
        var models = new ReadModels(new HostViewStore(view)) { OwnName = name };
        return new(host, name, BootId, Clock, models, TimeSpan.Zero, static _ => { })
        {
            Journal = $"{Journal} copy {SqliteJournalFile.GetBackupId(Journal)}",
            Machine = Machine,
            FindNetworks = isKnown => Task.FromResult(JournaledNetworks.Find(Journal, isKnown)),
            FindRemovedNetworks = (id, networks) => HostJournal.FindRemovedNetworks(Journal, id, networks),
            FindJournaledEndpoints = endpoints => HostJournal.FindJournaledEndpoints(Journal, endpoints),
        };
    }

    protected virtual NodeMachine CreateMachine()
    {
        var options = new ClusterOptions(CreateClusterConfig(), CreateMembership(), ServesClients: true)
        {
            OpenReplica = (system, host) => ReplicatedJournal.OpenReplica(_replicaSystem = system, host),
            WrapClientApi = WrapClientApi,
        };
        return new(() => Kernel, static () => null, static () => [], () => options)
        {
            Features = CreateFeatures(Kernel, Filters),
            OpenHistory = () => new HostHistory(Journal),
            OpenRegistryHistory = () => new SqliteRegistryHistory(Journal),
        };
    }

    protected virtual MembershipSettings CreateMembership()
    {
        ImmutableArray<string> roles =
        [
            MemberRoles.ProtocolRole(MemberRoles.SqliteRegistry),
            MemberRoles.Host(Context.Host),
        ];
        return new(
            [.. Seeds.Select(seed => $"akka.tcp://ipvland@127.0.0.1:{seed}")],
            Port == Seeds[0] ? roles.Add(MemberRoles.Registry) : roles
        );
    }

    protected virtual Config CreateRegistryConfig() =>
        ReplicatedJournal.Config.WithFallback(SqlitePersistence.ConfigFor(Journal));

    /// <summary>Returns the daemon's configuration with shorter intervals, so that a cluster forms quickly.</summary>
    protected virtual Config CreateClusterConfig() =>
        ConfigurationFactory
            .ParseString(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $$"""
                    akka.remote.dot-netty.tcp.hostname = "127.0.0.1"
                    akka.remote.dot-netty.tcp.port = {{Port}}
                    akka.cluster.retry-unsuccessful-join-after = 500 ms
                    akka.cluster.allow-weakly-up-members = 200 ms
                    akka.cluster.gossip-interval = {{GossipInterval}}
                    akka.cluster.leader-actions-interval = 100 ms
                    akka.cluster.failure-detector { heartbeat-interval = 500 ms, acceptable-heartbeat-pause = 3 s }
                    akka.cluster.distributed-data.gossip-interval = 500 ms
                    """
                )
            )
            .WithFallback(QuietConfig)
            .WithFallback(CreateRegistryConfig())
            .WithFallback(ClusterConfig)
            .WithFallback(JournalSerializer.Config)
            .WithFallback(ClusterSerializer.Config)
            .WithFallback(IpvlanClient.Config)
            .WithFallback(DistributedData.DefaultConfig())
            .WithFallback(ClusterSingleton.DefaultConfig());
}
