using Akka.Actor.Setup;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Runtime.Clients;
using IpvlanActors.Runtime.Clustering.Connection;
using IpvlanActors.Runtime.Clustering.Membership;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Replication;
using IpvlanActors.Runtime.Commands;
using IpvlanActors.Runtime.Directory;
using IpvlanActors.Runtime.History;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Networks;
using IpvlanActors.Runtime.Routes;
using IpvlanActors.Runtime.Runtimes;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Runtime.Hosting;

/// <summary>The machine-specific dependencies of a node.</summary>
/// <param name="OpenKernel">Opens a kernel connection. Each netlink worker has its own.</param>
/// <param name="DefaultLink">Returns the link of the current default route.</param>
/// <param name="GetHostPrefixes">Routes and name servers that a default subnet must not overlap.</param>
/// <param name="ClusterOptions">Returns the current cluster settings.</param>
public sealed record NodeMachine(
    Func<IKernel> OpenKernel,
    Func<LinkName?> DefaultLink,
    Func<ImmutableArray<Prefix>> GetHostPrefixes,
    Func<ClusterOptions> ClusterOptions
)
{
    /// <summary>
    /// Provides additional setup, such as credentials, each time the cluster connection starts. If it throws, the
    /// connection is retried later and the exception message is shown to the operator.
    /// </summary>
    public Func<ActorSystemSetup> ClusterSetup { get; init; } = static () => ActorSystemSetup.Empty;

    /// <summary>
    /// Queries the identity of the registry database. Null if there is no such database or the registry never runs
    /// here.
    /// </summary>
    public Func<TimeSpan, Task<string>>? RegistryStore { get; init; }

    public ProbeSettings Probe { get; init; } = ProbeSettings.Off;

    /// <summary>The folder in which the other hosts' endpoints are kept across restarts, or null for none.</summary>
    public string? DirectoryFolder { get; init; }

    public DockerNetworkLister ListDockerNetworks { get; init; } =
        static _ => Task.FromResult<Dictionary<string, string>?>(null);

    /// <summary>The features, in the order of their steps in the reconciler.</summary>
    public required ImmutableArray<NodeFeature> Features { get; init; }

    /// <summary>Replaces the cluster connection, so that a test can run one host with a local registry.</summary>
    internal Props? LocalCluster { get; init; }

    /// <summary>Opens the host's journal for event subscribers.</summary>
    public required Func<IHistory> OpenHistory { get; init; }

    /// <summary>Opens the journal that the registry uses while it runs on this host.</summary>
    public required Func<IRegistryHistory> OpenRegistryHistory { get; init; }
}

/// <summary>The node is in sync with its journal and its kernel.</summary>
/// <param name="Commands">Answers <see cref="INodeCommand"/>s.</param>
public sealed record NodeReady(IActorRef Commands, long Incarnation)
{
    /// <summary>The node's inner actors, for tests.</summary>
    internal (IActorRef Networks, IActorRef Reconciler, IActorRef Cluster) Actors { get; init; }
}

/// <summary>Starts the node. The reply is a single <see cref="NodeReady"/>.</summary>
public sealed record StartNode;

/// <summary>
/// The root actor of a host. After journal replay, it synchronizes the kernel and then lets the APIs open. A child
/// actor is wrapped in <see cref="Supervised"/> if it has a journal, child actors or waiting callers. The others can
/// safely be restarted in place.
/// </summary>
public sealed class NodeActor(NodeContext node, NodeMachine machine) : UntypedActor
{
    /// <summary>These workers also run scans and probes, and a deletion should seldom queue behind one.</summary>
    private const int DeleteWorkerCount = 8;
    private const string NetlinkDispatcher = "ipvland.netlink-dispatcher";
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(60);

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly DirectoryCache? _directoryCache = machine.DirectoryFolder is { } folder ? new(folder) : null;
    private IKernel? _watchedKernel;
    private IDisposable? _watch;
    private IRegistryHistory? _registryHistory;

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case StartNode:
                var replyTo = Sender;
                var host = HostActor.Supervised(node).Start(Context, "host");
                var catalogue = new Supervised(Props.Create<CatalogueCacheActor>(node)).Start(Context, "catalogue");
                Load(host, catalogue)
                    .PipeTo(
                        Self,
                        success: reply => new Started(replyTo, host, catalogue, reply),
                        failure: e => new StartFailed(replyTo, e)
                    );
                break;
            case Started { Result.Refusal: { } refusal } started:
                started.ReplyTo.Tell(new Status.Failure(new InvalidOperationException(refusal.Text)));
                break;
            case Started started:
                StartActors(started.Result.Value.Incarnation, started.Host, started.Catalogue, started.ReplyTo);
                break;
            case ActorNeeded needed:
                StartWorker(needed.Props, needed.Name);
                break;
            case StartFailed failed:
                _log.Error(failed.Cause, "the node cannot start");
                failed.ReplyTo.Tell(new Status.Failure(failed.Cause));
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>Reports a failed start to the caller, which is responsible for retrying.</summary>
    protected override void PreRestart(Exception reason, object message)
    {
        if (message is Started started)
            started.ReplyTo.Tell(new Status.Failure(reason));
        base.PreRestart(reason, message);
    }

    protected override void PostStop()
    {
        _watch?.Dispose();
        _watchedKernel?.Dispose();
        _registryHistory?.Dispose();
    }

    private async Task<Result<HostState>> Load(IActorRef host, IActorRef catalogue)
    {
        NetworksActor.PublishCached(node, await catalogue.Ask<Catalogue>(new CatalogueCacheActor.Load(), StartTimeout));
        await DirectoryActor.PublishCached(node, _directoryCache, machine.ListDockerNetworks);
        return await host.Request(new HostActor.Start(), StartTimeout);
    }

    private void StartActors(long incarnation, IActorRef host, IActorRef catalogue, IActorRef replyTo)
    {
        var netlink = new NetlinkWorkerPool(
            StartNetlinkWorker("netlink"),
            [.. Enumerable.Range(1, DeleteWorkerCount).Select(n => StartNetlinkWorker($"netlink-delete-{n}"))]
        );
        Context.ActorOf(Props.Create<DeadLetterReplyActor>(false), "undelivered");
        _watchedKernel = machine.OpenKernel();
        var features = new FeatureContext(node, netlink, _watchedKernel.ObserveLinks(), StartWorker);
        var steps = new ReconcilerSteps([
            .. machine.Features.Select(f => f.Step?.Invoke(features)).OfType<ReconcilerStep>(),
        ]);
        node.Writers.FeatureConditions.Current = [.. machine.Features.Select(f => f.Conditions)];
        var reconciler = ReconcilerActor.Supervised(node, netlink, steps).Start(Context, "kernel");
        var cluster = machine.LocalCluster is { } local
            ? Context.ActorOf(local, "cluster")
            : Cluster.Start(Context, "cluster");
        var routes = Context.ActorOf(Props.Create<RouteTableActor>(node, reconciler, cluster), "routes");
        Context.ActorOf(Props.Create<PeerWatchActor>(node, netlink, machine.Probe), "peers");
        var services = new NetworkServices(netlink, reconciler, cluster, routes, machine.DefaultLink)
        {
            Steps = steps,
            Features = machine.Features,
            Host = host,
            Catalogue = catalogue,
        };
        var networks = NetworksActor.Supervised(node, services).Start(Context, "networks");
        Context.ActorOf(Props.Create<AdoptionActor>(node, networks, reconciler), "adoption");
        Context.ActorOf(Props.Create<RolloutActor>(node, networks, catalogue, steps), "rollout");
        var ownEndpoints = new Latest<Feed>(Feed.Empty);
        var directory = Context.ActorOf(Props.Create<DirectoryActor>(node, ownEndpoints), "directory");
        if (_directoryCache is { } cache)
            Context.ActorOf(Props.Create<DirectoryCacheActor>(node, cache), "directory-cache");
        _registryHistory = machine.OpenRegistryHistory();
        HistoryQueries.Serve(node, machine.OpenHistory, _registryHistory, _log);
        var watch = new Supervised(Props.Create<WatchActor>(node, machine.OpenHistory)).Start(Context, "watch");
        var commands = Context.ActorOf(
            Props.Create<CommandDispatcherActor>(node, services, networks, machine.GetHostPrefixes, watch),
            "commands"
        );

        _watch = _watchedKernel.Watch(changes => reconciler.Tell(new KernelChanged(changes)));
        var registryEvents = new RegistryEventReader(node, _registryHistory, cluster, _log);
        cluster.Tell(
            new ClusterListeners(networks, routes, host)
            {
                ClientApi = Props.Create<ClientApiActor>(node, commands, registryEvents),
                Catalogue = catalogue,
                Directory = directory,
                OwnEndpoints = ownEndpoints,
            }
        );
        _log.Info(
            "node {Host} ({HostName}) incarnation {Incarnation}: {Networks} networks, {Endpoints} endpoints from "
                + "{Events} events",
            node.Host,
            node.HostName,
            incarnation,
            node.View.Current.Networks.Count,
            node.View.Current.Endpoints.Count,
            node.View.Current.Events
        );
        var reconciled = reconciler.Ask<KernelReport>(new Reconcile(WithSandboxes: true), StartTimeout);
        var ready = new NodeReady(commands, incarnation) { Actors = (networks, reconciler, cluster) };
        reconciled.PipeTo(replyTo, success: _ => ready);
        foreach (var actor in machine.Features.Select(f => f.Actor).OfType<FeatureActor>())
        {
            Task.WhenAll(Task.WhenAny(reconciled), actor.WhenNeeded(node.ReadModels))
                .PipeTo(Self, success: () => new ActorNeeded(actor.Create(node, networks, reconciler), actor.Name));
        }
    }

    /// <summary>The cluster supervisor. After a restart, it is given the host's one-time messages again.</summary>
    private Supervised Cluster =>
        new(
            Props.Create(() =>
                new ClusterSupervisor(node, machine.ClusterOptions, machine.ClusterSetup, machine.RegistryStore)
            )
        )
        {
            ReplayedTypes = [typeof(ClusterListeners), typeof(OwnRoutes), typeof(EndMembership)],
            ToReply = RegistryRefused.From,
        };

    private IActorRef StartNetlinkWorker(string name) =>
        StartWorker(Props.Create<NetlinkActor>(machine.OpenKernel), name);

    private static IActorRef StartWorker(Props props, string name) =>
        Context.ActorOf(props.WithDispatcher(NetlinkDispatcher), name);

    private sealed record Started(IActorRef ReplyTo, IActorRef Host, IActorRef Catalogue, Result<HostState> Result);

    private sealed record ActorNeeded(Props Props, string Name);

    private sealed record StartFailed(IActorRef ReplyTo, Exception Cause);
}
