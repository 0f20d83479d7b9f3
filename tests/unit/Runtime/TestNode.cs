using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using IpvlanActors.Daemon.Journal;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Journal;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Hosting;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.State;
using IpvlanActors.Sqlite;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>
/// A node with a local registry instead of a cluster. It can crash at a named point, after which it changes neither
/// kernel nor journal and a new node can start from that state.
/// </summary>
internal sealed class TestNode
{
    private const string Interface = "eth0";
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(20);
    private static readonly Config QuietConfig = ConfigurationFactory.ParseString(
        """
        akka.loglevel = OFF
        akka.stdout-loglevel = OFF
        akka.log-dead-letters = off
        akka.coordinated-shutdown.run-by-clr-shutdown-hook = off
        akka.persistence.journal.sqlite.synchronous = NORMAL
        ipvland.netlink-dispatcher.type = Dispatcher
        """
    );

    private readonly TestHost _host;
    private readonly ActorSystem _system;
    private readonly TaskCompletionSource _crashed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private string _crashAt = "";
    private string _failAt = "";
    private int _passes;

    private TestNode(TestHost host)
    {
        _host = host;
        KernelGate = new(host.Kernel) { Dhcp = host.Dhcp };
        var view = HostJournal.LoadView(host.Journal);
        Context = new(
            view.Host.Id ?? new HostId(Guid.NewGuid()),
            "h1",
            host.BootId,
            host.Clock,
            new(new HostViewStore(view)) { OwnName = "h1" },
            TimeSpan.Zero,
            OnCrashPoint
        )
        {
            Journal = host.Identity,
            FindRemovedNetworks = (id, networks) => HostJournal.FindRemovedNetworks(host.Journal, id, networks),
            FindJournaledEndpoints = endpoints => HostJournal.FindJournaledEndpoints(host.Journal, endpoints),
            FindNetworks = isKnown => Task.Run(() => JournaledNetworks.Find(host.Journal, isKnown)),
        };
        _system = ActorSystem.Create(
            "host",
            QuietConfig.WithFallback(SqlitePersistence.ConfigFor(host.Journal)).WithFallback(JournalSerializer.Config)
        );
    }

    public NodeContext Context { get; }

    public KernelGate KernelGate { get; }

    public HostView View => Context.View.Current;

    /// <summary>Completes when the point passed to <see cref="CrashAt"/> is reached.</summary>
    public Task WaitForCrash() => _crashed.Task.WaitAsync(WaitTimeout);

    public IActorRef Cluster { get; private set; } = ActorRefs.Nobody;

    public IActorRef Networks { get; private set; } = ActorRefs.Nobody;

    public IActorRef Reconciler { get; private set; } = ActorRefs.Nobody;

    public IActorRef Commands { get; private set; } = ActorRefs.Nobody;

    public ActorSystem System => _system;

    /// <summary>The node object that the APIs call.</summary>
    public IpvlanActors.Daemon.Node DaemonNode => new(_system, Context, Commands, View.Host.Incarnation);

    public static async Task<TestNode> Start(TestHost host, Action<NodeContext>? load)
    {
        var node = new TestNode(host);
        load?.Invoke(node.Context);
        await node.StartActors();
        return node;
    }

    public void CrashAt(string point) => _crashAt = point;

    /// <summary>Throws once, the nth time the point is reached. The node keeps running.</summary>
    public void FailAt(string point, int occurrence = 1) => (_passes, _failAt) = (occurrence, point);

    /// <summary>Whether the point passed to <see cref="FailAt"/> was reached.</summary>
    public bool HasFailed => Volatile.Read(ref _passes) <= 0;

    public async Task Stop()
    {
        KernelGate.Shut();
        await _system.Terminate().WaitAsync(WaitTimeout);
    }

    public Task<object> Ask(object command) => Commands.Ask<object>(command, WaitTimeout);

    public async Task<NetworkId> Create(string name, string subnet, params (string Key, string Value)[] options) =>
        (await AssertSuccess<NetworkReply>(BuildCreate(name, subnet, options))).Network;

    public static CreateNetworkCommand BuildCreate(
        string name,
        string subnet,
        params (string Key, string Value)[] options
    ) =>
        new(
            new()
            {
                Name = name,
                Subnets = subnet.Length > 0 ? [subnet] : [],
                Options = options.ToImmutableSortedDictionary(o => o.Key, o => o.Value, StringComparer.Ordinal),
            }
        );

    public async Task<EndpointState> Join(string network, string container, string? name = null, string? ip = null) =>
        (await AssertSuccess<EndpointReply>(BuildJoin(network, container, name, ip))).Endpoint;

    public static JoinEndpointCommand BuildJoin(
        string network,
        string container,
        string? name = null,
        string? ip = null
    ) => new(network, container, name ?? container, ip, null, Interface);

    public async Task<T> AssertSuccess<T>(object command) =>
        await Ask(command) switch
        {
            T reply => reply,
            Refused refused => throw new InvalidOperationException(
                $"{command} was refused: {string.Join("; ", refused.Reasons)}"
            ),
            var other => throw new InvalidOperationException($"Unexpected reply to {command}: {other}"),
        };

    /// <summary>
    /// Asserts that the command is refused for exactly one reason and changes neither journal nor kernel.
    /// </summary>
    public async Task<Refusal> AssertRefusedWithoutChanges(object command)
    {
        var (kernel, events) = (_host.Kernel.ToString(), View.Events);
        var refusal = await AssertRefused(command);
        Assert.Equal(kernel, _host.Kernel.ToString());
        Assert.Equal(events, View.Events);
        return refusal;
    }

    public async Task<Refusal> AssertRefused(object command) =>
        Assert.Single(Assert.IsType<Refused>(await Ask(command)).Reasons);

    /// <summary>Runs a reconciler pass that scans every container and returns its report.</summary>
    public Task<KernelReport> Reconcile() =>
        Reconciler.Ask<KernelReport>(new Reconcile(WithSandboxes: true), WaitTimeout);

    public async Task<Catalogue> Catalogue() =>
        (await Cluster.Ask<CatalogueUpdate>(new CatalogueRequest(), WaitTimeout)).Catalogue;

    /// <summary>Waits until the journal, the kernel, the node's in-memory state and the registry agree.</summary>
    public async Task WaitUntilConsistent()
    {
        var catalogue = await Catalogue();
        await Eventually.NoProblems(() =>
            Context.ReadModels.Catalogue.Current.Version < catalogue.Version
                ? [$"this host has not received catalogue version {catalogue.Version}"]
                : FindInconsistencies()
        );
    }

    private async Task StartActors()
    {
        var machine = new NodeMachine(
            KernelGate.Open,
            () => _host.DefaultLink is { } link ? LinkName.Parse(link) : null,
            static () => [],
            static () => throw new NotSupportedException("this node has no cluster")
        )
        {
            Features = SimulatedHost.CreateFeatures(_host.Kernel, _host.Filters),
            LocalCluster = Props.Create<LocalCluster>(Context, _host.IsRegistryUnreachable),
            OpenHistory = () => new HostHistory(_host.Journal),
            OpenRegistryHistory = () => new SqliteRegistryHistory(_host.Journal),
        };
        var ready = await _system
            .ActorOf(Props.Create<NodeActor>(Context, machine), "node")
            .Ask<NodeReady>(new StartNode(), WaitTimeout);
        (Commands, (Networks, Reconciler, Cluster)) = (ready.Commands, ready.Actors);
        await Eventually.True(
            () =>
                _host.IsRegistryUnreachable
                || View.Host.Cluster is not null
                || Context.ReadModels.Registration.Current.Refusal is not null,
            "the registration is journaled or refused"
        );
    }

    /// <summary>
    /// Injects the configured fault or crash. On a crash, the calling actor is not restarted and all other actors lose
    /// access to the fake kernel.
    /// </summary>
    private void OnCrashPoint(string point)
    {
        if (point == _failAt && Interlocked.Decrement(ref _passes) == 0)
            throw new InvalidOperationException("injected fault at " + point);
        if (point != _crashAt)
            return;
        KernelGate.Shut();
        _crashed.TrySetResult();
        throw new ActorKilledException("crash at " + point);
    }

    private IEnumerable<string> FindInconsistencies()
    {
        var stored = HostJournal.LoadView(_host.Journal);
        if (!stored.Endpoints.Keys.ToHashSet().SetEquals(View.Endpoints.Keys))
            yield return $"endpoints differ: {stored.Endpoints.Count} in the journal, {View.Endpoints.Count} in memory";
        var desired = DesiredKernel.From(stored, []);
        var delta = KernelDelta.Between(desired, _host.Kernel.Observe(_host.Sandboxes));
        foreach (var op in delta.Ops)
            yield return "kernel change not applied: " + KernelText.Format(op);
        foreach (var gone in delta.Gone)
            yield return $"endpoint {gone} has no namespace";
        var catalogue = Context.ReadModels.Catalogue.Current;
        foreach (var id in catalogue.Networks.Keys.Except(stored.Networks.Keys))
            yield return $"network {id} of the catalogue is not attached";
        foreach (var (id, network) in stored.Networks)
        {
            foreach (var problem in FindInconsistencies(id, network, stored, catalogue.Networks.GetValueOrDefault(id)))
                yield return problem;
        }
    }

    private IEnumerable<string> FindInconsistencies(
        NetworkId id,
        HostNetworkState network,
        HostView stored,
        CatalogueEntry? entry
    )
    {
        if (entry is null)
            yield return $"network {id} is attached, but not in the catalogue";
        if (!network.Holders.Keys.ToHashSet().SetEquals(View.Networks.GetValueOrDefault(id)?.Holders.Keys ?? []))
            yield return $"the address holders of network {id} differ between the journal and memory";
        foreach (var (block, own) in network.Blocks)
        {
            if (entry?.Blocks.GetValueOrDefault(block) != new BlockOwner(Context.Host, own.Epoch))
                yield return $"the registry does not assign block {block} to this host at epoch {own.Epoch}";
        }

        foreach (var (endpoint, holder) in network.Holders)
        {
            if (stored.Endpoints.GetValueOrDefault(endpoint)?.Name != holder.Name)
            {
                yield return $"{holder.Name} holds {string.Join(", ", holder.Addresses)}, but there is no "
                    + "such endpoint";
            }
        }

        foreach (var endpoint in stored.GetEndpoints(id))
        {
            if (!network.GetAddresses(endpoint.Endpoint).SequenceEqual(endpoint.Addresses))
            {
                yield return $"endpoint {endpoint.Name} has {string.Join(", ", endpoint.Addresses)}, which it "
                    + "does not hold";
            }
        }
    }
}
