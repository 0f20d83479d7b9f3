using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.State;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Tests creating and deleting individual container links between full reconciliation passes.</summary>
public sealed partial class ReconcilerTests
{
    [Fact]
    public async Task Link_creation_waits_for_a_running_reconciliation_and_happens_once()
    {
        Attach("eth0");
        using var held = new ManualResetEventSlim();
        _kernelGate.BeforeObserve = () => held.Wait(WaitTimeout);
        var pass = RunPass();
        await WaitUntilProcessed();
        Join();
        var plug = Plug(fresh: true);
        await WaitUntilProcessed();
        Assert.Empty(_kernelGate.Batches);
        Assert.False(plug.IsCompleted);

        held.Set();

        await pass;
        Assert.Null((await plug).Fault);
        Assert.Single(_kernel.Log, l => l.Contains("type ipvlan", StringComparison.Ordinal));
        Assert.Equal(0, (await RunPass()).Writes);
    }

    /// <summary>
    /// The endpoint times out and is removed while the request to create its link is queued. A link created afterwards
    /// could duplicate a reallocated address, and reconciliation would never delete it.
    /// </summary>
    [Fact]
    public async Task No_link_is_created_for_an_endpoint_that_is_no_longer_joined()
    {
        Attach("eth0");
        Join();
        using var held = new ManualResetEventSlim();
        _kernelGate.BeforeObserve = () => held.Wait(WaitTimeout);
        var pass = RunPass();
        await WaitUntilProcessed();
        var plug = Plug(fresh: true);
        await WaitUntilProcessed();
        ApplyEvent(new EndpointJoinFailed(At, "the kernel request timed out"));
        ApplyEvent(new EndpointRemoved(At));
        held.Set();

        await pass;
        Assert.NotNull((await plug).Fault);
        Assert.DoesNotContain("ipvlan", _kernel.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Link_is_deleted_if_the_join_fails_while_the_link_is_being_created()
    {
        Attach("eth0");
        await RunPass();
        Join();
        using var held = new ManualResetEventSlim();
        _kernelGate.BeforeApply = _ => held.Wait(WaitTimeout);
        var plug = Plug(fresh: true);
        await WaitUntilProcessed();
        ApplyEvent(new EndpointJoinFailed(At, "the kernel request timed out"));
        ApplyEvent(new EndpointRemoved(At));
        held.Set();

        await plug;
        Assert.Single(_kernel.Log, l => l.Contains("type ipvlan", StringComparison.Ordinal));
        Assert.DoesNotContain("ipvlan", _kernel.ToString(), StringComparison.Ordinal);
    }

    /// <summary>Continuous link changes cause back-to-back passes, which must not starve other requests.</summary>
    [Fact]
    public async Task Request_queued_during_a_pass_runs_before_the_next_pass()
    {
        Attach("eth0");
        Join();
        await RunPass();
        using var held = new SemaphoreSlim(0);
        _kernelGate.BeforeObserve = () => held.Wait(WaitTimeout);
        var first = RunPass();
        await WaitUntilProcessed();
        var unplug = Unplug();
        var second = RunPass();
        await WaitUntilProcessed();

        held.Release();
        Assert.Null((await unplug).Fault);
        Assert.False(second.IsCompleted);
        held.Release();
        await Task.WhenAll(first, second);
    }

    [Fact]
    public async Task Link_creation_succeeds_when_reconciliation_has_already_created_the_link()
    {
        Attach("eth0");
        Join();
        await RunPass();
        Assert.Null((await Plug(fresh: true)).Fault);
        Assert.Null((await Plug(fresh: false)).Fault);
        Assert.Single(_kernelGate.Batches.SelectMany(b => b).OfType<PlugSlave>());
        Assert.Equal(0, (await RunPass()).Writes);
    }

    [Fact]
    public async Task Reconciliation_waits_for_a_link_creation_in_progress()
    {
        Attach("eth0");
        await RunPass();
        Join();
        using var held = new ManualResetEventSlim();
        _kernelGate.BeforeApply = _ => held.Wait(WaitTimeout);
        var observations = _kernel.Observations;
        var plug = Plug(fresh: true);
        await WaitUntilProcessed();
        var pass = RunPass();
        await WaitUntilProcessed();
        Assert.Equal(observations, _kernel.Observations);

        held.Set();

        Assert.Null((await plug).Fault);
        Assert.Equal(0, (await pass).Writes);
    }

    [Fact]
    public async Task Link_deleted_on_request_is_not_recreated_until_a_new_join_is_journaled()
    {
        Attach("eth0");
        Join();
        await RunPass();
        Assert.Null((await Unplug()).Fault);

        Assert.Equal(0, (await RunPass()).Writes);
        Assert.DoesNotContain("ipvlan", _kernel.ToString(), StringComparison.Ordinal);

        ApplyEvent(new EndpointLeft(At, LeaveReason.Asked));
        await RunPass();
        ApplyEvent(new EndpointJoined(At, _sandbox, LinkName.Parse("eth0")));
        Assert.Equal(1, (await RunPass()).Writes);
        Assert.Contains("ipvlan", _kernel.ToString(), StringComparison.Ordinal);
    }

    /// <summary>
    /// The caller may time out before the link is deleted, so CancelUnplug can arrive while the deletion is queued.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Link_is_restored_when_its_deletion_is_cancelled(bool isLate)
    {
        Attach("eth0");
        Join();
        await RunPass();
        using var held = new ManualResetEventSlim(initialState: !isLate);
        _kernelGate.BeforeObserve = () => held.Wait(WaitTimeout);
        var pass = RunPass();
        await (isLate ? WaitUntilProcessed() : pass);
        var unplug = Unplug();
        await (isLate ? WaitUntilProcessed() : unplug);
        _reconciler.Tell(new CancelUnplug(Web));
        held.Set();
        await pass;
        Assert.Null((await unplug).Fault);

        await WaitUntilProcessed();
        Sys.EventStream.Subscribe(TestActor, typeof(KernelReport));
        Clock.Advance(TimeSpan.FromMilliseconds(20));
        Assert.Equal(1, (await ExpectMsgAsync<KernelReport>(WaitTimeout)).Writes);
        Assert.Contains("ipvlan", _kernel.ToString(), StringComparison.Ordinal);

        _reconciler.Tell(new CancelUnplug(Web)); // nothing was deleted, so no scan is needed
        await WaitUntilProcessed();
        Clock.Advance(TimeSpan.FromMilliseconds(20));
        await WaitUntilProcessed();
        await ExpectNoMsgAsync(TimeSpan.Zero);
    }

    [Fact]
    public async Task Deleting_a_missing_container_link_returns_not_found()
    {
        Attach("eth0");
        Join();
        Assert.Equal(FaultClass.NotFound, (await Unplug()).Fault!.Class);
    }

    /// <summary>
    /// A failed link operation must still complete. Otherwise it would block reconciliation and all later operations.
    /// </summary>
    [Fact]
    public async Task Failed_link_deletion_returns_a_transient_error_and_changes_nothing()
    {
        Attach("eth0");
        Join();
        await RunPass();
        _kernelGate.BeforeObserve = () => throw new IOException("dump interrupted");
        var unplugged = await _reconciler.Ask<SlaveHandled>(
            new UnplugEndpoint(Network, Web, _sandbox, IsHandedOver: true),
            WaitTimeout
        );
        Assert.Equal(FaultClass.Transient, unplugged.Fault!.Class);

        _kernelGate.BeforeObserve = static () => { };
        Assert.Equal(0, (await RunPass()).Writes);
        Assert.Null((await Unplug()).Fault);
    }

    private Task<SlaveHandled> Plug(bool fresh)
    {
        var plug = new PlugSlave(DesiredKernel.GetSlave(_node.View.Current.Endpoints[Web], _node.View.Current)!);
        return _reconciler.Ask<SlaveHandled>(fresh ? plug : new RestoreLink(plug), WaitTimeout);
    }

    private Task<SlaveHandled> Unplug() =>
        _reconciler.Ask<SlaveHandled>(new UnplugEndpoint(Network, Web, _sandbox), WaitTimeout);
}
