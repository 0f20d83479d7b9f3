using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Akka.TestKit;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.State;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Tests the reconciler with virtual time.</summary>
public sealed partial class ReconcilerTests : ActorTestBase
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(15);
    private static readonly Config TestClock = ConfigurationFactory
        .ParseString("akka.scheduler.implementation = \"Akka.TestKit.TestScheduler, Akka.TestKit\"")
        .WithFallback(GateJournal.Config);

    private static readonly HostId Host = HostId.Parse(new string('1', 32));
    private static readonly NetworkId Network = NetworkId.Parse(new string('a', 32));
    private static readonly EndpointId Web = EndpointId.Parse(new string('b', 32));
    private static readonly Prefix Block = Prefix.Parse("10.1.0.0/26");
    private static readonly Route Peer = Route.ToPeer(
        Prefix.Parse("10.1.0.64/26"),
        Ip.Parse("10.0.0.2"),
        LinkName.Parse("eth0")
    );
    private static readonly Stamp At = new(DateTimeOffset.UnixEpoch, Host);

    private readonly FakeKernel _kernel = new();
    private readonly KernelGate _kernelGate;
    private readonly NodeContext _node;
    private readonly NetlinkWorkerPool _workers;
    private readonly IActorRef _reconciler;
    private readonly Sandbox _sandbox;

    public ReconcilerTests()
        : base(TestClock)
    {
        _kernel.AddLink("eth0", "10.0.0.1/24");
        _sandbox = _kernel.AddSandbox("/run/netns/web");
        _kernelGate = new(_kernel);
        _node = new(
            Host,
            "h1",
            FakeKernel.BootId,
            TimeProvider.System,
            new(new HostViewStore(HostView.Empty)),
            TimeSpan.Zero,
            static _ => { }
        )
        {
            Fabric = new(BetweenRacks.Tunnel, new(Ip.Parse("10.0.0.1"), 4055)),
        };
        _workers = new NetlinkWorkerPool(StartWorker(), [StartWorker()]);
        _reconciler = Sys.ActorOf(Props.Create<ReconcilerActor>(_node, _workers, ReconcilerSteps.None));
    }

    private TestScheduler Clock => (TestScheduler)Sys.Scheduler;

    [Fact]
    public async Task First_pass_converges_and_a_second_pass_writes_nothing()
    {
        Attach("eth0");
        Join();
        _kernel.AddRoute(Route.Unreachable(Prefix.Parse("10.9.0.0/24"), Ownership.BlockUnreachableMetric));

        var first = await RunPass();
        Assert.Equal(4, first.Writes); // adds two unreachable routes and the slave, deletes the stale route
        Assert.Contains("ip -n web addr add 10.1.0.2/16 dev eth0", _kernel.Log);
        Assert.DoesNotContain("10.9.0.0", _kernel.ToString(), StringComparison.Ordinal);

        var (writes, second) = (_kernel.Attempts, await RunPass());
        Assert.Equal((0, writes), (second.Writes, _kernel.Attempts));
    }

    [Fact]
    public async Task External_changes_are_repaired()
    {
        Attach("");
        await RunPass();
        var expected = _kernel.ToString();

        _kernel.SetLink(Ownership.DummyName(Network).Value, up: false);
        await RunPass();
        Assert.Equal(expected, _kernel.ToString());
        _kernel.RemoveLink(Ownership.DummyName(Network).Value);
        await RunPass();
        Assert.Equal(expected, _kernel.ToString());
    }

    [Fact]
    public async Task Kernel_change_triggers_one_pass()
    {
        Attach("eth0");
        await RunPass();
        var expected = _kernel.ToString();
        Sys.EventStream.Subscribe(TestActor, typeof(KernelReport));

        _kernel.RemoveRoute(Route.Unreachable(Block, Ownership.BlockUnreachableMetric));
        _reconciler.Tell(new KernelChanged(KernelChanges.Routes));
        _reconciler.Tell(new KernelChanged(KernelChanges.Routes));
        await WaitUntilProcessed();
        Clock.Advance(TimeSpan.FromMilliseconds(20));

        Assert.Equal(1, (await ExpectMsgAsync<KernelReport>(WaitTimeout)).Writes);
        Assert.Equal(expected, _kernel.ToString());
        Clock.Advance(TimeSpan.FromMilliseconds(20));
        await WaitUntilProcessed();
        await ExpectNoMsgAsync(TimeSpan.Zero);
    }

    [Fact]
    public async Task Routes_to_other_hosts_are_kept_at_startup_until_the_full_route_list_arrives()
    {
        _kernel.AddRoute(Peer);
        Assert.Equal(0, (await RunPass()).Writes);
        Assert.Contains(Peer.ToString(), _kernel.ToString(), StringComparison.Ordinal);

        var other = Peer with { NextHop = Ip.Parse("10.0.0.3") };
        _reconciler.Tell(RouteDelta([other]), TestActor); // after a restart, a delta arrives before the full set
        await ExpectMsgAsync<ResendPeerRoutes>(WaitTimeout);
        Assert.Equal(0, (await RunPass()).Writes);
        _reconciler.Tell(FullTable(other));
        await RunPass();
        Assert.Contains(other.ToString(), _kernel.ToString(), StringComparison.Ordinal);
        _reconciler.Tell(RouteDelta([], other));
        await RunPass();
        Assert.DoesNotContain("route", _kernel.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Route_change_is_applied_without_a_kernel_scan()
    {
        _reconciler.Tell(FullTable());
        await RunPass();
        var scanCount = _kernel.Observations;
        var other = Peer with { NextHop = Ip.Parse("10.0.0.3") };
        _reconciler.Tell(RouteDelta([Peer]));
        _reconciler.Tell(RouteDelta([other], Peer));
        await Eventually.True(
            () => _kernel.ToString().Contains(other.ToString(), StringComparison.Ordinal),
            "the new route replaces the old one"
        );
        Assert.Equal(scanCount, _kernel.Observations);
        Assert.Equal(0, (await RunPass()).Writes);
    }

    [Fact]
    public async Task Route_rejected_by_the_kernel_is_installed_by_a_follow_up_reconciliation()
    {
        _reconciler.Tell(FullTable());
        await RunPass();
        Sys.EventStream.Subscribe(TestActor, typeof(KernelReport));
        _kernel.FailNext(op => op is AddRoute, Errno.Fault(Errno.ENOBUFS, "injected"));
        _reconciler.Tell(RouteDelta([Peer]));
        await Eventually.True(() => _kernel.Attempts > 0, "the route change is attempted");
        await WaitUntilProcessed();
        await AwaitAssertAsync(
            async () =>
            {
                Clock.Advance(TimeSpan.FromMilliseconds(20));
                await WaitUntilProcessed();
                Assert.Contains(Peer.ToString(), _kernel.ToString(), StringComparison.Ordinal);
            },
            WaitTimeout
        );
    }

    [Fact]
    public async Task Route_received_during_a_reconciliation_is_installed_when_it_ends()
    {
        _reconciler.Tell(FullTable());
        await RunPass();
        using var held = new ManualResetEventSlim();
        _kernelGate.BeforeObserve = () => held.Wait(WaitTimeout);
        var pass = RunPass();
        _reconciler.Tell(RouteDelta([Peer]));
        await WaitUntilProcessed();
        held.Set();
        Assert.Equal(0, (await pass).Writes);
        await Eventually.True(
            () => _kernel.ToString().Contains(Peer.ToString(), StringComparison.Ordinal),
            "the route is installed"
        );
        Assert.Equal(0, (await RunPass()).Writes);
    }

    [Fact]
    public async Task Failed_operation_is_retried_after_one_second_and_then_two()
    {
        Attach("eth0");
        var busy = Errno.Fault(Errno.ENOBUFS, "injected");
        for (var n = 0; n < 2; n++)
            _kernel.FailNext(op => op is AddRoute o && o.Route.Destination == Block, busy);
        Sys.EventStream.Subscribe(TestActor, typeof(KernelReport));

        Assert.Equal(busy, Assert.Single((await RunPass()).Failed).Fault);
        await ExpectMsgAsync<KernelReport>(WaitTimeout);
        await ExpectPassAfter(TimeSpan.FromSeconds(1), failed: 1);
        await ExpectPassAfter(TimeSpan.FromSeconds(2), failed: 0);
        Assert.Contains(Block.ToString(), _kernel.ToString(), StringComparison.Ordinal);
        Clock.Advance(TimeSpan.FromSeconds(30));
        await WaitUntilProcessed();
        await ExpectNoMsgAsync(TimeSpan.Zero);
    }

    [Fact]
    public async Task Failed_kernel_scan_is_retried()
    {
        Attach("eth0");
        _kernelGate.BeforeObserve = () => throw new IOException("dump interrupted");
        Sys.EventStream.Subscribe(TestActor, typeof(KernelReport));
        Assert.Equal(0, (await RunPass()).Writes);
        await ExpectMsgAsync<KernelReport>(WaitTimeout);

        _kernelGate.BeforeObserve = static () => { };
        await ExpectPassAfter(TimeSpan.FromSeconds(1), failed: 0);
        Assert.Contains(Block.ToString(), _kernel.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Destroyed_namespace_is_reported_without_kernel_writes()
    {
        Attach("eth0");
        Join();
        await RunPass();
        _kernel.RemoveSandbox(_sandbox.Path);
        var report = await RunPass();
        Assert.Equal((Web, 0), (Assert.Single(report.VanishedEndpoints), report.Writes));
    }

    /// <summary>
    /// Searching for a namespace scans all of /proc, so it must not be repeated forever for a detached endpoint.
    /// </summary>
    [Fact]
    public async Task Destroyed_namespace_of_a_detached_endpoint_is_searched_for_only_once()
    {
        Attach("eth0");
        Join();
        await RunPass();
        await Unplug();
        ApplyEvent(new EndpointLeft(At, LeaveReason.Asked));
        // The namespace is still scanned because it may contain leftover links.
        Assert.True(Assert.Single((await RunPass()).Observed.Sandboxes).Exists);
        _kernel.RemoveSandbox(_sandbox.Path);
        Assert.False(Assert.Single((await RunPass()).Observed.Sandboxes).Exists);

        Assert.Empty((await RunPass()).Observed.Sandboxes);
        Assert.Empty((await RunPass()).Observed.Sandboxes);

        _kernel.AddSandbox(_sandbox.Path, _sandbox.Inode); // the kernel reuses inode numbers
        ApplyEvent(new EndpointJoined(At, _sandbox, LinkName.Parse("eth0")));
        Assert.Equal(1, (await RunPass()).Writes);
    }

    [Fact]
    public async Task Containers_are_scanned_every_minute()
    {
        Attach("eth0");
        Join();
        await RunPass();
        _kernel.RemoveSandboxLink(_sandbox.Path, "eth0");
        Sys.EventStream.Subscribe(TestActor, typeof(KernelReport));
        await ExpectPassAfter(TimeSpan.FromSeconds(60), failed: 0);
        Assert.Contains("ipvlan", _kernel.ToString(), StringComparison.Ordinal);
    }

    private static PeerRoutes FullTable(params Route[] all) => new(IsFullTable: true, [.. all], []);

    private static PeerRoutes RouteDelta(Route[] adds, params Route[] removes) =>
        new(IsFullTable: false, [.. adds], [.. removes]);

    private IActorRef StartWorker() => Sys.ActorOf(Props.Create<NetlinkActor>((Func<IKernel>)_kernelGate.Open));

    private Task<KernelReport> RunPass(IActorRef? reconciler = null) =>
        (reconciler ?? _reconciler).Ask<KernelReport>(new Reconcile(WithSandboxes: true), WaitTimeout);

    /// <summary>Waits until the reconciler has processed all earlier messages.</summary>
    private Task WaitUntilProcessed() => _reconciler.Ask<ActorIdentity>(new Identify(null), WaitTimeout);

    private async Task ExpectPassAfter(TimeSpan wait, int failed)
    {
        await WaitUntilProcessed(); // the timer starts after the report is published
        var early = TimeSpan.FromMilliseconds(1);
        Clock.Advance(wait - early);
        await WaitUntilProcessed();
        await ExpectNoMsgAsync(TimeSpan.Zero);
        Clock.Advance(early);
        Assert.Equal(failed, (await ExpectMsgAsync<KernelReport>(WaitTimeout)).Failed.Length);
    }

    private void Attach(string parent)
    {
        var options = parent.Length == 0 ? [] : new Dictionary<string, string> { ["parent"] = parent };
        options["ipvlan_mode"] = "l3";
        var (spec, _) = NetworkSpecReader.Read(
            new()
            {
                Name = "web",
                Subnets = ["10.1.0.0/16"],
                Options = ImmutableSortedDictionary.CreateRange(StringComparer.Ordinal, options),
            }
        );
        var link =
            parent.Length == 0
                ? ParentLink.Dummy(Ownership.DummyName(Network))
                : ParentLink.Given(LinkName.Parse(parent));
        var id = PersistenceIds.HostNetwork(Host, Network);
        _node.View.Update(v => v.Apply(id, new NetworkAttached(At, Network, spec!, link, At.At)));
        if (link.Made != ParentKind.Given)
            _node.View.Update(v => v.Apply(id, new ParentLinkCreated(At, link)));
        _node.View.Update(v => v.Apply(id, new BlockReceived(At, Block, 1)));
    }

    private void Join()
    {
        ApplyEvent(new EndpointCreated(At, Web, Network, "web", [InterfaceAddress.Parse("10.1.0.2/16")]));
        ApplyEvent(new EndpointJoined(At, _sandbox, LinkName.Parse("eth0")));
    }

    private void ApplyEvent(EndpointEvent @event) =>
        _node.View.Update(v => v.Apply(PersistenceIds.Endpoint(Web), @event));
}
