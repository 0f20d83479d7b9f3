using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Networks;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>
/// Tests how long a join holds its host port or MAC address. The commands run in a second dispatcher, whose requests
/// pass a <see cref="Relay"/>, so that a join can time out without a wait of 50 s.
/// </summary>
public sealed class JoinAdmissionTests : IAsyncLifetime
{
    private const string Nat = "nat";
    private const string Lan = "lan";

    private readonly TestHost _host = new();
    private readonly TaskCompletionSource<Done> _confirmation = new();
    private TestNode _node = null!;
    private IActorRef _commands = null!;

    /// <summary>Receives each join and its caller.</summary>
    private volatile Action<Join, IActorRef> _onJoin = null!;

    public static TheoryData<string> Networks => [Nat, Lan];

    public async Task InitializeAsync()
    {
        _host.Kernel.AddLink("eth1");
        _node = await _host.Start();
        await _node.Create(Nat, "10.9.0.0/24", ("parent", "eth0"), ("nat", "on"));
        await _node.Create(Lan, "10.8.0.0/24", ("parent", "eth1"), ("link", "macvlan"));
        foreach (var container in "abc")
            _host.Container($"{container}");
        _onJoin = _node.Networks.Tell;

        var system = _node.System;
        var worker = system.ActorOf(Props.Create<NetlinkActor>((Func<IKernel>)_node.KernelGate.Open));
        var services = new NetworkServices(new(worker, [worker]), _node.Reconciler, _node.Cluster, worker, () => null);
        var relay = system.ActorOf(Props.Create<Relay>(this));
        Func<ImmutableArray<Prefix>> getHostPrefixes = () => [];
        _commands = system.ActorOf(
            Props.Create<CommandDispatcherActor>(_node.Context, services, relay, getHostPrefixes, ActorRefs.Nobody)
        );
    }

    public Task DisposeAsync() => _host.DisposeAsync().AsTask();

    [Theory]
    [InlineData(Nat, RefusalCodes.PortInUse)]
    [InlineData(Lan, RefusalCodes.AddressInUse)]
    public async Task Join_that_timed_out_keeps_its_port_or_MAC_address_until_it_ends(string network, string code)
    {
        StallAndTimeOutJoins();
        Assert.Equal(RefusalCodes.OutcomeUnknown, await Send(Join(network, "a")));

        Assert.Equal(code, await Send(Join(network, "b")));

        Resume();
        await Eventually.True(() => _node.View.Endpoints.Values.Any(e => e.IsJoined), "the first join completes");
        Assert.Equal(code, await Send(Join(network, "b")));
        await _node.AssertSuccess<EndpointReply>(new RemoveEndpointCommand("a"));
        await JoinEventually(network, "b");
    }

    [Theory]
    [MemberData(nameof(Networks))]
    public async Task Retry_of_a_join_that_timed_out_is_not_refused_for_its_own_claim(string network)
    {
        StallAndTimeOutJoins();
        await Send(Join(network, "a"));

        Assert.Equal(RefusalCodes.OutcomeUnknown, await Send(Join(network, "a")));

        Resume();
        Assert.Null(await Send(Join(network, "a")));
    }

    [Theory]
    [MemberData(nameof(Networks))]
    public async Task Claim_ends_if_the_join_never_reaches_its_network(string network)
    {
        _onJoin = (_, caller) => TimeOut(caller);
        Assert.Equal(RefusalCodes.OutcomeUnknown, await Send(Join(network, "a")));

        Resume();
        await JoinEventually(network, "b");
    }

    [Theory]
    [MemberData(nameof(Networks))]
    public async Task Claim_ends_if_the_network_actor_fails_during_the_join(string network)
    {
        _node.FailAt("endpoint-join.allocated");
        Assert.Equal(RefusalCodes.OutcomeUnknown, await Send(Join(network, "a")));

        await JoinEventually(network, "b");
    }

    [Theory]
    [MemberData(nameof(Networks))]
    public async Task Claim_ends_before_a_refusal_is_returned(string network)
    {
        Assert.NotNull(await Send(Join(network, "a") with { Ip = "192.0.2.1" }));

        Assert.Null(await Send(Join(network, "b")));
    }

    [Fact]
    public async Task Claim_ends_if_the_network_is_removed_during_the_join()
    {
        await _node.Create("other", "10.7.0.0/24", ("parent", "eth0"), ("nat", "on"));
        StallAndTimeOutJoins();
        await Send(Join(Nat, "a") with { Network = "other" });

        Assert.IsNotType<Refused>(await _node.Ask(new RemoveNetworkCommand("other")));

        Resume();
        await JoinEventually(Nat, "b");
    }

    [Fact]
    public async Task Join_waits_only_for_earlier_joins_with_its_container_or_its_port()
    {
        var arrived = new ConcurrentQueue<string>();
        var first = new TaskCompletionSource<IActorRef>(TaskCreationOptions.RunContinuationsAsynchronously);
        _onJoin = (join, caller) =>
        {
            arrived.Enqueue(join.Name);
            if (!first.TrySetResult(caller))
                _node.Networks.Tell(join, caller);
        };
        var refused = Send(Join(Nat, "a"));
        var firstCaller = await first.Task;
        Task<string?>[] waiting = [Send(TestNode.BuildJoin(Lan, "a", "second")), Send(Join(Nat, "b"))];

        Assert.Null(await Send(Join(Nat, "c") with { Publish = ["8081:80"] }));
        Assert.Equal(["a", "c"], arrived);

        firstCaller.Tell(AddressAllocator.NotAttached);
        Assert.NotNull(await refused);
        Assert.All(await Task.WhenAll(waiting), Assert.Null);
    }

    /// <summary>Builds a join that asks for the same port or MAC address as all others on its network.</summary>
    private static JoinEndpointCommand Join(string network, string container) =>
        TestNode.BuildJoin(network, container) with
        {
            Publish = network == Nat ? ["8080:80"] : [],
            Spec = new() { Mac = network == Lan ? "02:00:5e:00:53:02" : null },
        };

    private static void TimeOut(IActorRef caller) => caller.Tell(new Status.Failure(new AskTimeoutException("50 s")));

    /// <returns>The error code, or null on success.</returns>
    private async Task<string?> Send(JoinEndpointCommand join) =>
        (await _commands.Ask<object>(join, TimeSpan.FromSeconds(20)) as Refused)?.Reasons[0].Code;

    private Task JoinEventually(string network, string container) =>
        Eventually.True(async () => await Send(Join(network, container)) is null, $"{container} joins");

    /// <summary>Makes joins wait in their network's actor for the registry, while their callers time out.</summary>
    private void StallAndTimeOutJoins()
    {
        _node.Context.Writers.Confirmation.Current = _confirmation.Task;
        _onJoin = (join, caller) =>
        {
            _node.Networks.Tell(join, ActorRefs.Nobody);
            TimeOut(caller);
        };
    }

    private void Resume()
    {
        _onJoin = _node.Networks.Tell;
        _confirmation.SetResult(Done.Instance);
    }

    private sealed class Relay(JoinAdmissionTests test) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            if (message is Join join)
                test._onJoin(join, Sender);
            else
                test._node.Networks.Forward(message);
        }
    }
}
