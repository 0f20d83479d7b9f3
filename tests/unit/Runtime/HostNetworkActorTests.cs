using Akka.Actor;
using Akka.Persistence;
using Akka.TestKit;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Networks;
using IpvlanActors.Runtime.State;
using IpvlanActors.Tests.Unit.Support;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Runtime;

public sealed class HostNetworkActorTests() : ActorTestBase(GateJournal.Config)
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(15);
    private static readonly string Id = PersistenceIds.HostNetwork(HostA, Network('1'));

    /// <summary>
    /// An address is orphaned when the endpoint's journal write fails. Unless released, it would block removal of the
    /// network until the node restarts.
    /// </summary>
    [Fact]
    public async Task Orphaned_address_is_released_and_a_reservation_is_kept()
    {
        var node = Node();
        var services = CreateTestProbe();
        var endpoint = PersistenceIds.Endpoint(Endpoint('1'));
        node.View.Update(v =>
            v.Apply(
                endpoint,
                new EndpointCreated(At(), Endpoint('1'), Network('1'), "web", [InterfaceAddress.Parse("10.1.0.2/16")])
            )
        );
        var network = await Start(
            node,
            services,
            Attached,
            new BlockReceived(At(), P("10.1.0.0/26"), 1),
            new AddressAllocated(At(), I("10.1.0.2"), Endpoint('1'), "web", AddressKind.Dynamic)
        );
        var reserved = await network.Ask<InterfaceAddress>(new Reserve(Network('1'), IpFamily.V4, null), WaitTimeout);
        network.Tell(new PeriodicCheck());
        await network.Ask<Done>(new FreeReservation(Network('1'), I("10.1.0.60")), WaitTimeout);
        Assert.Equal(2, node.View.Current.Networks[Network('1')].Holders.Count);

        node.View.Update(v => v.Apply(endpoint, new EndpointRemoved(At())));
        network.Tell(new PeriodicCheck());

        await Eventually.True(() => node.View.Current.Networks[Network('1')].Holders.Count == 1, "one holder remains");
        Assert.Equal(
            reserved.Address,
            Assert.Single(node.View.Current.Networks[Network('1')].Holders.Values.Single().Addresses)
        );
    }

    /// <summary>A write that times out on a stalled disk is reported as failed, but can still be stored.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Address_of_an_endpoint_whose_write_failed_is_released_only_if_the_journal_lacks_it(bool isStored)
    {
        var (node, gate) = (Node(), Gate.Of(Sys));
        var block = new BlockReceived(At(), P("10.1.0.0/26"), 1);
        var network = await Start(node, CreateTestProbe(), Attached, block);
        gate.FailAfterWrite = isStored ? typeof(EndpointCreated) : null;
        gate.FailBeforeWrite = isStored ? null : typeof(EndpointCreated);

        var create = new Create(Network('1'), Endpoint('1'), I("10.1.0.2"), null);
        Assert.Equal(RefusalCodes.OutcomeUnknown, (await network.Ask<Refusal>(create, WaitTimeout)).Code);

        await Eventually.True(() => IsListed() || !IsHeld(), "the outcome is known");
        Assert.Equal((isStored, isStored), (IsListed(), IsHeld()));

        bool IsListed() => node.View.Current.Endpoints.ContainsKey(Endpoint('1'));

        bool IsHeld() => node.View.Current.Networks[Network('1')].Holders.ContainsKey(Endpoint('1'));
    }

    [Fact]
    public async Task Outcome_is_reported_only_after_the_endpoint_actor_has_journaled_the_request()
    {
        var (node, recovery) = (Node(), new TaskCompletionSource());
        var network = await Start(node, CreateTestProbe(), Attached, new BlockReceived(At(), P("10.1.0.0/26"), 1));
        await network.Ask<Done>(new AwaitOutcome(Network('1'), "unknown"), WaitTimeout);
        Gate.Of(Sys).BeforeReplay = _ => recovery.Task;

        network.Tell(new Create(Network('1'), Endpoint('1'), I("10.1.0.2"), null), CreateTestProbe());
        var outcome = network.Ask<Done>(new AwaitOutcome(Network('1'), Endpoint('1').Short), WaitTimeout);
        await network.Ask<InterfaceAddress>(new Reserve(Network('1'), IpFamily.V4, null), WaitTimeout);
        Assert.False(outcome.IsCompleted);

        recovery.SetResult();
        await outcome;
        Assert.Single(node.View.Current.Endpoints);
    }

    /// <summary>Each refusal stops the endpoint's actor. A slow write delays the second one until it is gone.</summary>
    [Fact]
    public async Task Endpoint_can_be_created_after_a_refusal_that_outlasted_its_actor()
    {
        var (gate, recovery) = (Gate.Of(Sys), new TaskCompletionSource());
        var network = await Start(Node(), CreateTestProbe(), Attached, new BlockReceived(At(), P("10.1.0.0/26"), 1));
        Assert.IsType<EndpointState>(await CreateAt('2', "10.1.0.2"));
        gate.BeforeReplay = _ => recovery.Task;
        Assert.IsType<Refusal>(await CreateAt('1', "10.1.0.2"));
        var stopping = Watch(await Sys.ActorSelection(network.Path / Endpoint('1').Value).ResolveOne(WaitTimeout));

        gate.Close();
        network.Tell(new Reserve(Network('1'), IpFamily.V4, null), CreateTestProbe());
        var delayed = CreateAt('1', "10.1.0.2");
        await network.Ask<ActorIdentity>(new Identify(0), WaitTimeout);
        recovery.SetResult();
        await ExpectTerminatedAsync(stopping, WaitTimeout);
        await network.Ask<ActorIdentity>(new Identify(0), WaitTimeout);
        gate.Open();
        Assert.IsType<Refusal>(await delayed);

        Assert.IsType<EndpointState>(await CreateAt('1', "10.1.0.9"));

        Task<object> CreateAt(char endpoint, string address) =>
            network.Ask<object>(new Create(Network('1'), Endpoint(endpoint), I(address), null), WaitTimeout);
    }

    [Fact]
    public async Task Request_waiting_for_a_block_fails_when_the_network_actor_stops()
    {
        var services = CreateTestProbe();
        var network = await Start(Node(), services, Attached);
        var reserved = network.Ask<object>(new Reserve(Network('1'), IpFamily.V4, null), WaitTimeout);
        await services.FishForMessageAsync(m => m is ClaimBlockRequest, WaitTimeout);
        Sys.Stop(network);
        var aborted = await Assert.ThrowsAsync<RequestAbortedException>(() => reserved);
        Assert.Equal(RefusalCodes.OutcomeUnknown, aborted.Reason.Code);
    }

    /// <summary>
    /// Every check releases the unused address block again, because the request may be lost and the registry may not
    /// send another update for a long time.
    /// </summary>
    [Fact]
    public async Task Periodic_check_releases_an_address_block_whose_assignment_never_reached_this_host()
    {
        var node = Node();
        // Until all namespaces have been scanned, an unknown container could be using the block.
        node.ReadModels.Writers.Kernel.Current = KernelReport.Empty with { IsScanComplete = true };
        var blocks = PrefixMap<BlockOwner>.Empty.Add(P("10.1.0.0/26"), new(HostA, 1));
        node.ReadModels.Writers.Catalogue.Current = Catalogue.Empty with
        {
            Networks = Catalogue.Empty.Networks.Add(Network('1'), new(Attached.Spec, Noon, blocks, LastEpoch: 1)),
        };
        var services = CreateTestProbe();
        var network = await Start(node, services, Attached);
        for (var check = 0; check < 2; check++)
        {
            network.Tell(new PeriodicCheck());
            var release = (ReleaseBlocksRequest)
                await services.FishForMessageAsync(m => m is ReleaseBlocksRequest, WaitTimeout);
            Assert.Equal(new Claim(P("10.1.0.0/26"), 1), Assert.Single(release.Claims));
        }
    }

    [Fact]
    public async Task Address_in_a_reassigned_block_is_not_allocated_while_it_responds_to_probes()
    {
        var (node, services) = (Node(), CreateTestProbe());
        var network = await Start(node, services, Attached);
        var reserved = network.Ask<InterfaceAddress>(new Reserve(Network('1'), IpFamily.V4, null), WaitTimeout);
        await services.FishForMessageAsync(m => m is ClaimBlockRequest, WaitTimeout);
        services.Reply(new BlockGranted(Network('1'), P("10.1.0.0/28"), 1) { PreviousOwner = HostB });
        var probe = (AddressProbeRequest)await services.FishForMessageAsync(m => m is AddressProbeRequest, WaitTimeout);
        Assert.Equal(15, probe.Addresses.Length);
        services.Reply(CreateProbeResult("10.1.0.1", "10.1.0.2")); // the gateway (.1) is allowed to respond

        Assert.Equal(I("10.1.0.3"), (await reserved).Address);
        Assert.Equal([I("10.1.0.2")], node.View.Current.Networks[Network('1')].Blocks.Values.Single().Lent.Keys);
        Assert.Contains(NodeProblems.List(node.ReadModels), p =>
            p.Contains("02:00:00:00:00:09", StringComparison.Ordinal)
            && p.Contains("10.1.0.2", StringComparison.Ordinal)
        );
        var refusal = await network.Ask<Refusal>(new Reserve(Network('1'), IpFamily.V4, I("10.1.0.2")), WaitTimeout);
        Assert.Equal(RefusalCodes.AddressInUse, refusal.Code);

        await ReplyToNextProbe("02:00:00:00:00:0a");
        await Eventually.True(
            () => Problems().Contains("02:00:00:00:00:0a", StringComparison.Ordinal),
            "the new MAC address is reported"
        );
        await ReplyToNextProbe(null);
        await Eventually.True(
            () => !Problems().Contains("10.1.0.2", StringComparison.Ordinal),
            "the address conflict clears"
        );

        var free = await network.Ask<InterfaceAddress>(
            new Reserve(Network('1'), IpFamily.V4, I("10.1.0.2")),
            WaitTimeout
        );
        Assert.Equal(I("10.1.0.2"), free.Address);

        string Problems() => string.Join('\n', NodeProblems.List(node.ReadModels));

        async Task ReplyToNextProbe(string? mac)
        {
            network.Tell(new PeriodicCheck());
            probe = (AddressProbeRequest)await services.FishForMessageAsync(m => m is AddressProbeRequest, WaitTimeout);
            Assert.Equal(I("10.1.0.2"), Assert.Single(probe.Addresses));
            services.Reply(new AddressProbeResult(mac is null ? [] : [new(I("10.1.0.2"), mac)]));
        }
    }

    [Fact]
    public async Task Block_is_not_used_when_its_probe_fails_and_the_error_clears_after_a_retry()
    {
        var (node, services) = (Node(), CreateTestProbe());
        var network = await Start(node, services, Attached);
        var reserved = network.Ask<object>(new Reserve(Network('1'), IpFamily.V4, null), WaitTimeout);
        await services.FishForMessageAsync(m => m is ClaimBlockRequest, WaitTimeout);
        services.Reply(new BlockGranted(Network('1'), P("10.1.0.0/28"), 1) { PreviousOwner = HostB });
        await services.FishForMessageAsync(m => m is AddressProbeRequest, WaitTimeout);
        services.Reply(new Status.Failure(new IOException("not permitted")));

        Assert.Contains("not permitted", Assert.IsType<Refusal>(await reserved).Text, StringComparison.Ordinal);
        Assert.True(IsReported());

        // The registry lists this host as the block's owner, but the host must not use it without a successful probe.
        var blocks = PrefixMap<BlockOwner>.Empty.Add(P("10.1.0.0/28"), new(HostA, 1));
        node.ReadModels.Writers.Catalogue.Current = Catalogue.Empty with
        {
            Networks = Catalogue.Empty.Networks.Add(Network('1'), new(Attached.Spec, Noon, blocks, LastEpoch: 1)),
        };
        network.Tell(new PeriodicCheck());
        await services.FishForMessageAsync(m => m is AddressProbeRequest, WaitTimeout);
        services.Reply(CreateProbeResult());
        await Eventually.True(() => !IsReported(), "the error clears");
        Assert.Empty(node.View.Current.Networks[Network('1')].Blocks);

        bool IsReported() => NodeHealth.Evaluate(node.ReadModels).Any(c => c.Code == HealthCodes.AddressProbeFailed);
    }

    [Fact]
    public async Task Borrowed_address_is_refused_while_its_forgotten_borrower_responds_to_probes()
    {
        var services = CreateTestProbe();
        var network = await Start(Node(), services, Attached);
        var reserved = network.Ask<object>(new Reserve(Network('1'), IpFamily.V4, I("10.1.0.9")), WaitTimeout);
        await services.FishForMessageAsync(m => m is ClaimBlockRequest, WaitTimeout);
        services.Reply(new BlockGranted(Network('1'), P("10.1.0.9/32"), 1) { PreviousOwner = HostB });
        await services.FishForMessageAsync(m => m is AddressProbeRequest, WaitTimeout);
        services.Reply(CreateProbeResult("10.1.0.9"));
        Assert.Equal(RefusalCodes.AddressInUse, Assert.IsType<Refusal>(await reserved).Code);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(61, true)]
    public async Task Owner_uses_the_loan_of_a_forgotten_host_only_after_the_cooldown(int seconds, bool isAllocated)
    {
        var (node, block) = (Node(), P("10.1.0.0/28"));
        var cooldown = new BlockCooldown(HostB, DateTimeOffset.UtcNow.AddSeconds(-seconds), ByForce: true);
        var entry = new CatalogueEntry(Attached.Spec, Noon, PrefixMap<BlockOwner>.Empty.Add(block, new(HostA, 1)), 2)
        {
            Cooldowns = PrefixMap<BlockCooldown>.Empty.Add(P("10.1.0.9/32"), cooldown),
        };
        node.Writers.Catalogue.Current = Catalogue.Empty with
        {
            Networks = Catalogue.Empty.Networks.Add(Network('1'), entry),
        };
        var network = await Start(node, CreateTestProbe(), Attached, new BlockReceived(At(), block, 1));

        var reply = await network.Ask<object>(new Reserve(Network('1'), IpFamily.V4, I("10.1.0.9")), WaitTimeout);

        Assert.Equal(isAllocated, reply is InterfaceAddress);
        Assert.Equal(
            !isAllocated,
            reply is Refusal { Text: var text } && text.Contains("cooldown", StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task Repeated_recall_returns_the_same_claim()
    {
        var network = await Start(Node(), CreateTestProbe(), Attached, new BlockReceived(At(), P("10.1.0.9/32"), 7));
        var recall = new Surrender(Network('1')) { Address = I("10.1.0.9") };
        for (var attempt = 0; attempt < 2; attempt++)
        {
            var result = await network.Ask<SurrenderResult>(recall, WaitTimeout);
            Assert.Equal(new Claim(P("10.1.0.9/32"), 7), Assert.Single(result.Claims));
        }

        Assert.Empty((await network.Ask<SurrenderResult>(recall with { Address = I("10.1.0.8") }, WaitTimeout)).Claims);
    }

    private static AddressProbeResult CreateProbeResult(params string[] addresses) =>
        new([.. addresses.Select(a => new ProbeReply(I(a), "02:00:00:00:00:09"))]);

    private static NetworkAttached Attached =>
        new(
            At(),
            Network('1'),
            Spec("10.1.0.0/16", "parent=eth0 ipvlan_mode=l3"),
            ParentLink.Given(Link("eth0")),
            Noon
        );

    private static NodeContext Node() =>
        new(HostA, "h1", "boot", TimeProvider.System, new(new HostViewStore(HostView.Empty)), TimeSpan.Zero, static _ =>
        { });

    private async Task<IActorRef> Start(NodeContext node, TestProbe services, params HostNetworkEvent[] before)
    {
        var writer = Sys.ActorOf(Props.Create<Writer>(Id));
        foreach (var e in before)
            await writer.Ask<Done>(e, WaitTimeout);
        return Sys.ActorOf(
            Props.Create<HostNetworkActor>(
                node,
                Network('1'),
                new NetworkServices(
                    new NetlinkWorkerPool(services, [services]),
                    services,
                    services,
                    services,
                    static () => null
                )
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
