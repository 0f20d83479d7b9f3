using Akka.Actor;
using Akka.TestKit;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.State;
using IpvlanActors.Tests.Unit.Support;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Runtime;

public sealed class EndpointActorTests() : ActorTestBase(GateJournal.Config)
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(15);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Endpoint_actor_finishes_a_pending_request_before_it_stops(bool isRemoved)
    {
        var (kernel, replyTo) = (CreateTestProbe(), CreateTestProbe());
        var endpoint = Start(kernel);

        endpoint.Tell(BuildJoin(), replyTo);
        await Handle<PlugSlave>(kernel);
        Assert.True((await replyTo.ExpectMsgAsync<EndpointState>(WaitTimeout)).IsJoined);

        endpoint.Tell(
            isRemoved ? new Remove(Network('1'), Endpoint('1')) : new Leave(Network('1'), Endpoint('1')),
            replyTo
        );
        endpoint.Tell(new EndpointActor.Stop());
        await Handle<UnplugEndpoint>(kernel);
        if (isRemoved)
        {
            Assert.Equal(EndpointStage.Removed, (await ExpectMsgAsync<EndpointEnded>(WaitTimeout)).Result.Value.Stage);
        }
        else
        {
            Assert.Equal(EndpointStage.Left, (await replyTo.ExpectMsgAsync<EndpointState>(WaitTimeout)).Stage);
        }

        await ExpectTerminatedAsync(endpoint, WaitTimeout);
    }

    /// <summary>
    /// Freeing the address after a failed removal would let a second endpoint get it while the first still records it.
    /// </summary>
    [Fact]
    public async Task A_removal_that_cannot_be_journaled_is_refused_and_frees_no_address()
    {
        var (kernel, replyTo) = (CreateTestProbe(), CreateTestProbe());
        var endpoint = Start(kernel);
        endpoint.Tell(BuildJoin(), replyTo);
        await Handle<PlugSlave>(kernel);
        await replyTo.ExpectMsgAsync<EndpointState>(WaitTimeout);

        Gate.Of(Sys).Close();
        Gate.Of(Sys).Break(new IOException("No space left on device"));
        endpoint.Tell(new Remove(Network('1'), Endpoint('1')), replyTo);
        await Handle<UnplugEndpoint>(kernel);

        Assert.Equal(RefusalCodes.OutcomeUnknown, (await replyTo.ExpectMsgAsync<Refusal>(WaitTimeout)).Code);
        await ExpectTerminatedAsync(endpoint, WaitTimeout); // no EndpointEnded, which would free the address
    }

    /// <summary>
    /// Disconnecting deletes the container's link before writing the journal. If the write fails, the actor must cancel
    /// the deletion so that the reconciler restores the link.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_endpoint_whose_leave_cannot_be_journaled_gets_its_link_back(bool isRemoved)
    {
        var (kernel, replyTo) = (CreateTestProbe(), CreateTestProbe());
        var endpoint = Start(kernel);
        endpoint.Tell(BuildJoin(), replyTo);
        await Handle<PlugSlave>(kernel);
        await replyTo.ExpectMsgAsync<EndpointState>(WaitTimeout);

        Gate.Of(Sys).FailBeforeWrite = isRemoved ? typeof(EndpointRemoved) : typeof(EndpointLeft);
        endpoint.Tell(
            isRemoved ? new Remove(Network('1'), Endpoint('1')) : new Leave(Network('1'), Endpoint('1')),
            replyTo
        );
        await Handle<UnplugEndpoint>(kernel);

        Assert.Equal(RefusalCodes.OutcomeUnknown, (await replyTo.ExpectMsgAsync<Refusal>(WaitTimeout)).Code);
        await kernel.ExpectMsgAsync<CancelUnplug>(WaitTimeout);
    }

    /// <summary>
    /// If a repeated connect request were journaled as failed, the reconciler would delete a running container's link.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_repeated_join_that_the_kernel_refuses_leaves_the_endpoint_joined(bool isHandedOver)
    {
        var (kernel, replyTo) = (CreateTestProbe(), CreateTestProbe());
        var endpoint = Start(kernel);
        object join = isHandedOver
            ? new HandOver(Network('1'), Endpoint('1'), new("/run/docker/netns/web", 0, "boot"))
            : BuildJoin();
        if (isHandedOver)
        {
            endpoint.Tell(
                new CreateEndpoint(At(), Endpoint('1'), Network('1'), "web", [InterfaceAddress.Parse("10.1.0.2/16")]),
                replyTo
            );
            await replyTo.ExpectMsgAsync<EndpointState>(WaitTimeout);
        }

        endpoint.Tell(join, replyTo);
        await Handle<object>(kernel);
        await replyTo.ExpectMsgAsync<EndpointState>(WaitTimeout);

        endpoint.Tell(join, replyTo);
        await Handle<object>(kernel, Errno.Fault(Errno.ENODEV, "ip link add"));
        Assert.Equal(RefusalCodes.KernelRefused, (await replyTo.ExpectMsgAsync<Refusal>(WaitTimeout)).Code);
        Assert.DoesNotContain(Gate.Of(Sys).Writes.SelectMany(w => w), e => e is EndpointJoinFailed);
    }

    [Theory]
    [InlineData(false, true)]
    [InlineData(true, true)]
    [InlineData(true, false)]
    public async Task Join_without_a_parent_link_is_repeated_once_after_a_reconciliation(
        bool isHandedOver,
        bool isParentRestored
    )
    {
        var (kernel, replyTo) = (CreateTestProbe(), CreateTestProbe());
        var (endpoint, missing) = (Start(kernel), Errno.Fault(Errno.ENODEV, "ip link add"));
        if (isHandedOver)
        {
            endpoint.Tell(
                new CreateEndpoint(At(), Endpoint('1'), Network('1'), "web", [InterfaceAddress.Parse("10.1.0.2/16")]),
                replyTo
            );
            await replyTo.ExpectMsgAsync<EndpointState>(WaitTimeout);
        }

        var sandbox = new Sandbox("/run/docker/netns/web", 0, "boot");
        endpoint.Tell(isHandedOver ? new HandOver(Network('1'), Endpoint('1'), sandbox) : BuildJoin(), replyTo);
        await Handle<object>(kernel, missing);
        await kernel.ExpectMsgAsync<Reconcile>(WaitTimeout);
        kernel.Reply(KernelReport.Empty);
        await Handle<object>(kernel, isParentRestored ? null : missing);

        if (isParentRestored)
            Assert.True((await replyTo.ExpectMsgAsync<EndpointState>(WaitTimeout)).IsJoined);
        else
            Assert.Equal(RefusalCodes.KernelRefused, (await replyTo.ExpectMsgAsync<Refusal>(WaitTimeout)).Code);
    }

    [Fact]
    public async Task Queued_requests_report_a_missing_endpoint_when_its_creation_is_refused()
    {
        var replyTo = CreateTestProbe();
        var endpoint = Start(CreateTestProbe());
        Assert.True(GivenRoute.TryParse("2001:db8::/32", out var route));
        endpoint.Tell(BuildJoin(new GivenRoutes([route])), replyTo);
        endpoint.Tell(BuildJoin(), replyTo);
        endpoint.Tell(new Leave(Network('1'), Endpoint('1')), replyTo);

        Assert.Equal(
            RefusalCodes.RouteInvalid,
            (await ExpectMsgAsync<EndpointEnded>(WaitTimeout)).Result.Refusal?.Code
        );
        Assert.Equal(RefusalCodes.EndpointUnknown, (await replyTo.ExpectMsgAsync<Refusal>(WaitTimeout)).Code);
        Assert.False((await replyTo.ExpectMsgAsync<EndpointState>(WaitTimeout)).Exists);
    }

    /// <summary>
    /// If the stored EndpointJoined event were ignored, a running container's link would be treated as orphaned.
    /// </summary>
    [Fact]
    public async Task Event_persisted_despite_a_write_error_is_recovered_on_retry()
    {
        var (kernel, replyTo, node) = (CreateTestProbe(), CreateTestProbe(), Node());
        Gate.Of(Sys).FailAfterWrite = typeof(EndpointJoined);
        var endpoint = Start(kernel, node);
        endpoint.Tell(BuildJoin(), replyTo);
        Assert.Equal(RefusalCodes.OutcomeUnknown, (await replyTo.ExpectMsgAsync<Refusal>(WaitTimeout)).Code);
        await ExpectTerminatedAsync(endpoint, WaitTimeout);
        Assert.DoesNotContain(Endpoint('1'), node.View.Current.Endpoints.Keys);

        Start(kernel, node).Tell(BuildJoin(), replyTo);
        await kernel.ExpectMsgAsync<CancelUnplug>(WaitTimeout);
        Assert.True((await kernel.ExpectMsgAsync<Reconcile>(WaitTimeout)).WithSandboxes);
        await Handle<RestoreLink>(kernel);
        Assert.True((await replyTo.ExpectMsgAsync<EndpointState>(WaitTimeout)).IsJoined);
        Assert.True(node.View.Current.Endpoints[Endpoint('1')].IsJoined);
    }

    [Fact]
    public async Task Removal_persisted_despite_a_write_error_releases_the_addresses_on_recovery()
    {
        var (kernel, replyTo, node) = (CreateTestProbe(), CreateTestProbe(), Node());
        var endpoint = Start(kernel, node);
        endpoint.Tell(BuildJoin(), replyTo);
        await Handle<PlugSlave>(kernel);
        await replyTo.ExpectMsgAsync<EndpointState>(WaitTimeout);
        Gate.Of(Sys).FailAfterWrite = typeof(EndpointRemoved);
        endpoint.Tell(new Remove(Network('1'), Endpoint('1')), replyTo);
        await Handle<UnplugEndpoint>(kernel);
        await ExpectTerminatedAsync(endpoint, WaitTimeout);

        Start(kernel, node).Tell(new SandboxGone(Network('1'), Endpoint('1'), BuildJoin().Sandbox), ActorRefs.NoSender);

        Assert.Equal(EndpointStage.Removed, (await ExpectMsgAsync<EndpointEnded>(WaitTimeout)).Result.Value.Stage);
        Assert.Empty(node.View.Current.Endpoints);
    }

    private static JoinEndpoint BuildJoin(GivenRoutes? routes = null) =>
        new(
            At(),
            Endpoint('1'),
            Network('1'),
            "web",
            [InterfaceAddress.Parse("10.1.0.2/16")],
            new("/run/netns/web", 1, "boot"),
            Link("eth0")
        )
        {
            Spec = new() { Routes = routes },
        };

    private static NodeContext Node()
    {
        var node = new NodeContext(
            HostA,
            "h1",
            "boot",
            TimeProvider.System,
            new(new HostViewStore(HostView.Empty)),
            TimeSpan.Zero,
            static _ => { }
        );
        node.View.Update(v =>
            v.Apply(
                PersistenceIds.HostNetwork(HostA, Network('1')),
                new NetworkAttached(
                    At(),
                    Network('1'),
                    Spec("10.1.0.0/16", "parent=eth0"),
                    ParentLink.Given(Link("eth0")),
                    Noon
                )
            )
        );
        node.View.Update(v =>
            v.Apply(PersistenceIds.HostNetwork(HostA, Network('1')), new BlockReceived(At(), P("10.1.0.0/26"), 1))
        );
        return node;
    }

    private IActorRef Start(TestProbe kernel, NodeContext? node = null) =>
        Watch(ChildActorOf(Props.Create<EndpointActor>(node ?? Node(), Endpoint('1'), kernel.Ref)));

    private static async Task Handle<T>(TestProbe kernel, KernelFault? fault = null)
    {
        await kernel.ExpectMsgAsync<T>(WaitTimeout);
        kernel.Reply(new SlaveHandled(Endpoint('1'), fault));
    }
}
