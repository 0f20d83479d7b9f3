using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Routes;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Routes;
using IpvlanActors.Runtime.State;
using IpvlanActors.Tests.Unit.Routes;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

[Trait("run", "ci")]
public sealed class PeerWatchActorTests : ActorTestBase
{
    private static readonly HostId Peer = HostId.Parse(new string('2', 32));
    private static readonly Hop Hop = new(Ip.Parse("10.0.0.2"), LinkName.Parse("eth0"));

    private readonly FakeKernel _kernel = new();
    private readonly KernelGate _kernelGate;
    private readonly NodeContext _node;
    private readonly FakeEcho _echo = new();

    public PeerWatchActorTests()
        : base(GateJournal.Config)
    {
        _kernel.AddLink("eth0", "10.0.0.1/24");
        _kernelGate = new(_kernel);
        _node = new(
            HostId.Parse(new string('1', 32)),
            "h1",
            FakeKernel.BootId,
            TimeProvider.System,
            new(new HostViewStore(HostView.Empty)),
            TimeSpan.Zero,
            static _ => { }
        );
        _node.ReadModels.Writers.Kernel.Current = KernelReport.Empty with { Observed = _kernel.Observe([]) };
    }

    [Fact]
    public async Task Hop_is_dead_only_while_neither_its_daemon_nor_its_kernel_responds()
    {
        Start(_echo.Open);
        await WaitForPeers(
            _ => _echo.Probes.Contains((Hop.Address, _kernel.Observe([]).Link(Hop.Link)!.Index)),
            "the hop is probed"
        );
        Assert.Empty(_node.ReadModels.Peers.Current.Dead);

        _echo.IsResponding = false;
        _kernel.SetNeighbour(Hop, NeighbourState.Failed);
        await WaitForPeers(b => b.Dead.SetEquals([Hop]), "the hop is marked dead");

        _kernel.SetNeighbour(Hop, NeighbourState.Reachable);
        await WaitForPeers(b => b.Dead.IsEmpty, "a reachable neighbour entry revives the hop");

        _kernel.SetNeighbour(Hop, NeighbourState.Failed);
        await WaitForPeers(b => b.Dead.SetEquals([Hop]), "the hop is marked dead again");
        _echo.IsResponding = true;
        await WaitForPeers(b => b.Dead.IsEmpty, "a probe reply revives the hop");
    }

    [Theory]
    [InlineData("10.2.0.3", false)]
    [InlineData("10.0.0.3", true)]
    public async Task Silent_link_local_hop_is_a_warning_only_if_no_tunnel_replaces_it(string tunnel, bool isWarning)
    {
        var table = new RouteScene().CreateTable(
            RouteScene.Hop("fe80::3", IpFamily.V4) with
            {
                Tunnel = Ip.Parse(tunnel),
            }
        );
        var hop = Hop.FromRoute(table.Desired[RouteScene.PeerBlock])!.Value;
        _node.Writers.Routes.Current = RouteReadModel.Empty with { Peers = table.Verdicts };
        _echo.IsResponding = false;
        _kernel.SetNeighbour(hop, NeighbourState.Failed);
        Sys.EventStream.SetLogLevel(LogLevel.InfoLevel);
        Sys.EventStream.Subscribe(TestActor, typeof(LogEvent));

        Start(_echo.Open, [hop]);

        var line = await FishForMessageAsync<LogEvent>(
            e => $"{e.Message}".Contains("next hop", StringComparison.Ordinal),
            TimeSpan.FromSeconds(20)
        );
        Assert.Equal(isWarning, line is Warning);
    }

    [Fact]
    public async Task Unresponsive_daemon_alone_does_not_mark_a_hop_dead()
    {
        _echo.IsResponding = false;
        Start(_echo.Open);
        await WaitForPeers(_ => _echo.Probes.Count > 30, "the hop is probed repeatedly");
        Assert.Empty(_node.ReadModels.Peers.Current.Dead);
    }

    [Fact]
    public async Task Unsolicited_replies_are_ignored()
    {
        _echo.IsResponding = false;
        _kernel.SetNeighbour(Hop, NeighbourState.Failed);
        Start(_echo.Open);
        await WaitForPeers(b => !b.Dead.IsEmpty, "the hop is marked dead");
        for (var number = 0UL; number < 1000; number++)
            _echo.SendReply(number);
        var probeCount = _echo.Probes.Count;
        await WaitForPeers(_ => _echo.Probes.Count > probeCount + 3, "more probes are sent");
        Assert.NotEmpty(_node.ReadModels.Peers.Current.Dead);
    }

    [Fact]
    public async Task Failed_neighbour_lookup_is_retried()
    {
        var failing = true;
        _kernelGate.BeforeObserve = () => _ = failing ? throw new IOException("lost") : 0;
        _echo.IsResponding = false;
        _kernel.SetNeighbour(Hop, NeighbourState.Failed);
        Start(_echo.Open);
        await WaitForPeers(_ => _echo.Probes.Count > 10, "the hop is probed repeatedly");
        Assert.Empty(_node.ReadModels.Peers.Current.Dead);
        failing = false;
        await WaitForPeers(b => !b.Dead.IsEmpty, "the hop is marked dead");
    }

    [Fact]
    public async Task Port_in_use_is_reported_and_retried()
    {
        var taken = true;
        Start(onReply => taken ? throw new IOException("UDP port 4054 cannot be used") : _echo.Open(onReply));
        await WaitForPeers(b => b.Problem.Contains("4054", StringComparison.Ordinal), "the port conflict is reported");
        taken = false;
        await WaitForPeers(b => b.Problem.Length == 0 && !_echo.Probes.IsEmpty, "the port opens and probing starts");
    }

    [Fact]
    public async Task Peer_state_follows_membership_without_marking_hops_dead()
    {
        Start(null);
        Assert.Equal(PeerState.Stale, _node.ReadModels.Peers.Current.GetState(Peer));
        foreach (
            var (reachable, state) in new[]
            {
                (true, PeerState.Live),
                (false, PeerState.Suspect),
                (true, PeerState.Live),
            }
        )
        {
            _node.ReadModels.Writers.Cluster.Current = new(
                [new(Peer, "10.0.0.2:4053", "Up", reachable, false, false)],
                null
            );
            await WaitForPeers(b => b.GetState(Peer) == state, state.ToString());
        }

        _node.ReadModels.Writers.Cluster.Current = ClusterReadModel.Empty;
        await WaitForPeers(b => b.GetState(Peer) == PeerState.Stale, "the peer is stale");
        Assert.Empty(_node.ReadModels.Peers.Current.Dead);
    }

    [Fact]
    public async Task Failed_ring_neighbour_is_reported_only_if_probes_can_be_sent()
    {
        Sys.EventStream.Subscribe(TestActor, typeof(PeerFailureDetected));
        (_echo.IsResponding, _echo.CanSend) = (false, false);
        _kernel.SetNeighbour(Hop, NeighbourState.Failed);
        StartWithAgents();
        await WaitForPeers(_ => _echo.Probes.Count > 20, "the ring neighbours are probed repeatedly");
        Assert.Empty(_node.ReadModels.Peers.Current.Dead);

        _echo.CanSend = true;
        await WaitForPeers(b => b.Dead.SetEquals([Hop]), "the hop is marked dead");
        await ExpectMsgAsync(new PeerFailureDetected(Peer));
    }

    [Fact]
    public async Task Reported_host_is_checked_although_it_is_not_a_ring_neighbour()
    {
        var (host, hop) = GetAgent(5);
        _echo.IsResponding = false;
        _kernel.SetNeighbour(hop, NeighbourState.Failed);
        StartWithAgents();
        await WaitForPeers(_ => !_echo.Probes.IsEmpty, "probing starts");

        Sys.EventStream.Publish(new PeerFailureReported(host));
        await WaitForPeers(b => b.Dead.SetEquals([hop]), "the hop is marked dead");
        // The first sweep would find the failure only after 150 probes to the ring neighbours.
        Assert.InRange(_echo.Probes.TakeWhile(p => p.Address != hop.Address).Count(), 1, 149);
    }

    private static (HostId Host, Hop Hop) GetAgent(int n) =>
        (HostId.Parse(new string((char)('0' + n), 32)), Hop with { Address = Ip.Parse($"10.0.0.{n}") });

    private void StartWithAgents()
    {
        var agents = Enumerable.Range(2, 8).Select(GetAgent).ToList();
        _node.ReadModels.Writers.OtherHosts.Current = agents.ToImmutableDictionary(a => a.Hop.Address, a => a.Host);
        _node.ReadModels.Writers.Cluster.Current = new(
            [.. agents.Select(a => new ClusterMember(a.Host, "", "Up", true, false, false) { IsAgent = true })],
            null
        );
        Start(_echo.Open, [.. agents.Select(a => a.Hop)]);
    }

    private void Start(Func<Action<ulong>, IEcho>? open, ImmutableHashSet<Hop>? hops = null)
    {
        var workers = new NetlinkWorkerPool(
            Sys.ActorOf(Props.Create<NetlinkActor>((Func<IKernel>)_kernelGate.Open)),
            []
        );
        _node.ReadModels.Writers.Hops.Current = hops ?? [Hop];
        Sys.ActorOf(
            Props.Create<PeerWatchActor>(_node, workers, new ProbeSettings(TimeSpan.FromMilliseconds(10), 3, open))
        );
    }

    private Task WaitForPeers(Func<PeerReadModel, bool> condition, string description) =>
        Eventually.True(() => condition(_node.ReadModels.Peers.Current), description);

    private sealed class FakeEcho : IEcho
    {
        private volatile bool _isResponding = true;
        private Action<ulong> _onReply = _ => { };

        public ConcurrentQueue<(Ip Address, int Link)> Probes { get; } = [];

        public bool CanSend { get; set; } = true;

        public bool IsResponding
        {
            get => _isResponding;
            set => _isResponding = value;
        }

        public IEcho Open(Action<ulong> onReply)
        {
            _onReply = onReply;
            return this;
        }

        public void SendReply(ulong number) => _onReply(number);

        public bool SendProbe(Ip address, int link, ulong nonce)
        {
            Probes.Enqueue((address, link));
            if (IsResponding)
                _onReply(nonce);
            return CanSend;
        }

        public void Dispose() { }
    }
}
