using System.Collections.Immutable;
using Akka.Actor;
using Akka.Persistence;
using Akka.TestKit;
using Akka.TestKit.Xunit2;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Networks;
using IpvlanActors.Runtime.Watching;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Runtime;

public sealed class HostNetworkActorTests() : TestKit(GateJournal.Config)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(15);
    private static readonly string Id = PersistenceIds.HostNetwork(HostA, Network('1'));

    /// <summary>
    /// As when the endpoint's own journal could not write. It would keep the network from being removed until the node
    /// is started again.
    /// </summary>
    [Fact]
    public async Task An_address_without_an_endpoint_goes_back_and_a_reservation_stays()
    {
        var node = Node();
        var others = CreateTestProbe();
        var endpoint = PersistenceIds.Endpoint(Endpoint('1'));
        node.View.Update(v =>
            v.Apply(
                endpoint,
                new EndpointCreated(At(), Endpoint('1'), Network('1'), "web", [InterfaceAddress.Parse("10.1.0.2/16")])
            )
        );
        var network = await Start(
            node,
            others,
            Attached,
            new BlockReceived(At(), P("10.1.0.0/26"), 1),
            new AddressAllocated(At(), I("10.1.0.2"), Endpoint('1'), "web", AddressKind.Dynamic)
        );
        var reserved = await network.Ask<InterfaceAddress>(new Reserve(Network('1'), IpFamily.V4, null), Patience);
        network.Tell(PeriodicCheck.Instance);
        await network.Ask<Done>(new FreeReservation(Network('1'), I("10.1.0.60")), Patience);
        Assert.Equal(2, node.View.Current.Networks[Network('1')].Holders.Count);

        node.View.Update(v => v.Apply(endpoint, new EndpointRemoved(At())));
        network.Tell(PeriodicCheck.Instance);

        await Eventually.True(() => node.View.Current.Networks[Network('1')].Holders.Count == 1, "one holder");
        Assert.Equal(
            reserved.Address,
            Assert.Single(node.View.Current.Networks[Network('1')].Holders.Values.Single().Addresses)
        );
    }

    [Fact]
    public async Task Who_waits_for_a_block_hears_when_the_network_s_actor_is_no_more()
    {
        var others = CreateTestProbe();
        var network = await Start(Node(), others, Attached);
        var reserved = network.Ask<object>(new Reserve(Network('1'), IpFamily.V4, null), Patience);
        await others.FishForMessageAsync(m => m is ClaimBlockRequest, Patience);
        Sys.Stop(network);
        Assert.Equal(RefusalCodes.OutcomeUnknown, Assert.IsType<Refusal>(await reserved).Code);
    }

    /// <summary>The registry may not have heard of it, and no catalogue need come for a long time.</summary>
    [Fact]
    public async Task What_the_registry_has_for_this_host_and_nobody_holds_is_given_back_at_each_check()
    {
        var node = Node();
        // before that a container may be in the block
        node.ReadModels.Kernel.Current = KernelReport.Empty with { IsSurveyed = true };
        var blocks = PrefixMap<BlockOwner>.Empty.Add(P("10.1.0.0/26"), new(HostA, 1));
        node.ReadModels.Catalogue.Current = Catalogue.Empty with
        {
            Networks = Catalogue.Empty.Networks.Add(Network('1'), new(Attached.Spec, Noon, blocks, LastEpoch: 1)),
        };
        var others = CreateTestProbe();
        var network = await Start(node, others, Attached);
        for (var check = 0; check < 2; check++)
        {
            network.Tell(PeriodicCheck.Instance);
            var release = (ReleaseBlocksRequest)
                await others.FishForMessageAsync(m => m is ReleaseBlocksRequest, Patience);
            Assert.Equal(new Claim(P("10.1.0.0/26"), 1), Assert.Single(release.Claims));
        }
    }

    [Fact]
    public async Task What_answers_in_a_block_that_was_another_host_s_is_given_to_nobody_until_it_is_silent()
    {
        var (node, others) = (Node(), CreateTestProbe());
        var network = await Start(node, others, Attached);
        var reserved = network.Ask<InterfaceAddress>(new Reserve(Network('1'), IpFamily.V4, null), Patience);
        await others.FishForMessageAsync(m => m is ClaimBlockRequest, Patience);
        others.Reply(new BlockGranted(Network('1'), P("10.1.0.0/28"), 1) { Before = HostB });
        var asked = (AskForAddresses)await others.FishForMessageAsync(m => m is AskForAddresses, Patience);
        Assert.Equal(15, asked.Addresses.Length);
        others.Reply(Answers("10.1.0.1", "10.1.0.2")); // the first is the gateway, which may

        Assert.Equal(I("10.1.0.3"), (await reserved).Address);
        Assert.Equal([I("10.1.0.2")], node.View.Current.Networks[Network('1')].Blocks.Values.Single().Lent.Keys);
        Assert.Contains(NodeProblems.Of(node.ReadModels), p =>
            p.Contains("02:00:00:00:00:09", StringComparison.Ordinal)
            && p.Contains("10.1.0.2", StringComparison.Ordinal)
        );
        var refusal = await network.Ask<Refusal>(new Reserve(Network('1'), IpFamily.V4, I("10.1.0.2")), Patience);
        Assert.Equal(RefusalCodes.AddressInUse, refusal.Code);

        await AnswersNow("02:00:00:00:00:0a");
        await Eventually.True(
            () => Problems().Contains("02:00:00:00:00:0a", StringComparison.Ordinal),
            "another answers"
        );
        await AnswersNow(null);
        await Eventually.True(
            () => !Problems().Contains("10.1.0.2", StringComparison.Ordinal),
            "nobody answers any more"
        );

        var free = await network.Ask<InterfaceAddress>(new Reserve(Network('1'), IpFamily.V4, I("10.1.0.2")), Patience);
        Assert.Equal(I("10.1.0.2"), free.Address);

        string Problems() => string.Join('\n', NodeProblems.Of(node.ReadModels));

        async Task AnswersNow(string? mac)
        {
            network.Tell(PeriodicCheck.Instance);
            asked = (AskForAddresses)await others.FishForMessageAsync(m => m is AskForAddresses, Patience);
            Assert.Equal(I("10.1.0.2"), Assert.Single(asked.Addresses));
            ImmutableDictionary<Ip, string> answers = [];
            others.Reply(new AddressesAnswered(mac is null ? answers : answers.Add(I("10.1.0.2"), mac)));
        }
    }

    [Fact]
    public async Task Block_is_not_used_when_its_probe_fails_and_the_error_clears_after_a_retry()
    {
        var (node, others) = (Node(), CreateTestProbe());
        var network = await Start(node, others, Attached);
        var reserved = network.Ask<object>(new Reserve(Network('1'), IpFamily.V4, null), Patience);
        await others.FishForMessageAsync(m => m is ClaimBlockRequest, Patience);
        others.Reply(new BlockGranted(Network('1'), P("10.1.0.0/28"), 1) { Before = HostB });
        await others.FishForMessageAsync(m => m is AskForAddresses, Patience);
        others.Reply(new Status.Failure(new IOException("not permitted")));

        Assert.Contains("not permitted", Assert.IsType<Refusal>(await reserved).Text, StringComparison.Ordinal);
        Assert.True(IsReported());

        // The registry lists the block as this host's, which is no substitute for the probe.
        var blocks = PrefixMap<BlockOwner>.Empty.Add(P("10.1.0.0/28"), new(HostA, 1));
        node.ReadModels.Catalogue.Current = Catalogue.Empty with
        {
            Networks = Catalogue.Empty.Networks.Add(Network('1'), new(Attached.Spec, Noon, blocks, LastEpoch: 1)),
        };
        network.Tell(PeriodicCheck.Instance);
        await others.FishForMessageAsync(m => m is AskForAddresses, Patience);
        others.Reply(Answers());
        await Eventually.True(() => !IsReported(), "the error clears");
        Assert.Empty(node.View.Current.Networks[Network('1')].Blocks);

        bool IsReported() => NodeHealth.Of(node.ReadModels).Any(c => c.Code == HealthCodes.AddressProbeFailed);
    }

    private static AddressesAnswered Answers(params string[] addresses) =>
        new(addresses.ToImmutableDictionary(I, _ => "02:00:00:00:00:09"));

    private static NetworkAttached Attached =>
        new(At(), Network('1'), Spec("10.1.0.0/16", "parent=eth0"), ParentLink.Given(Link("eth0")), Noon);

    private static NodeContext Node() =>
        new(HostA, "h1", "boot", TimeProvider.System, new(new HostViewStore(HostView.Empty)), TimeSpan.Zero, static _ =>
        { });

    private async Task<IActorRef> Start(NodeContext node, TestProbe others, params HostNetworkEvent[] before)
    {
        var writer = Sys.ActorOf(Props.Create<Writer>(Id));
        foreach (var e in before)
            await writer.Ask<Done>(e, Patience);
        return Sys.ActorOf(
            Props.Create<HostNetworkActor>(
                node,
                Network('1'),
                new NetworkServices(new KernelLanes(others, [others]), others, others, others, static () => null)
            )
        );
    }

    private sealed class Writer(string id) : UntypedPersistentActor
    {
        public override string PersistenceId => id;

        protected override void OnCommand(object message) => Persist(message, _ => Sender.Tell(Done.Instance));

        protected override void OnRecover(object message) { }
    }
}
