using Akka.Actor;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.State;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>
/// Tests kernel notifications caused by the reconciler's own changes, which look the same as external ones.
/// </summary>
public sealed partial class ReconcilerTests
{
    [Fact]
    public async Task Notifications_for_own_route_changes_are_coalesced_into_one_scan()
    {
        _reconciler.Tell(FullTable());
        await WaitUntilProcessed();
        Clock.Advance(TimeSpan.FromMilliseconds(20)); // the first route set triggers a pass
        await RunPass();
        var scanCount = _kernel.Observations;
        for (var n = 0; n < 3; n++)
        {
            _reconciler.Tell(n % 2 == 0 ? RouteDelta([Peer]) : RouteDelta([], Peer));
            _reconciler.Tell(new KernelChanged(KernelChanges.Routes));
            await WaitUntilProcessed();
            Clock.Advance(TimeSpan.FromMilliseconds(300));
            await WaitUntilProcessed();
        }

        Assert.Equal(scanCount, _kernel.Observations);
        Sys.EventStream.Subscribe(TestActor, typeof(KernelReport));
        Clock.Advance(TimeSpan.FromMilliseconds(700));
        Assert.Equal(0, (await ExpectMsgAsync<KernelReport>(WaitTimeout)).Writes);
        _reconciler.Tell(new KernelChanged(KernelChanges.Routes)); // external change: no own writes are pending
        await WaitUntilProcessed();
        Clock.Advance(TimeSpan.FromMilliseconds(20));
        await ExpectMsgAsync<KernelReport>(WaitTimeout);
    }

    [Fact]
    public async Task Notification_caused_by_its_own_link_and_route_changes_triggers_no_kernel_scan()
    {
        Attach("eth0");
        await RunPass();
        Join();
        Assert.Null((await Plug(fresh: true)).Fault);
        _reconciler.Tell(new OwnRoute(DesiredKernel.GetUnreachableRoute(Peer.Destination)));
        await WaitUntilProcessed();
        var scanCount = _kernel.Observations;
        _reconciler.Tell(new KernelChanged(KernelChanges.Slaves | KernelChanges.Routes));
        await WaitUntilProcessed();
        Clock.Advance(TimeSpan.FromMilliseconds(500));
        await WaitUntilProcessed();
        Assert.Equal(scanCount, _kernel.Observations);
        _reconciler.Tell(new KernelChanged(KernelChanges.All)); // overrun: notifications were lost
        await WaitUntilProcessed();
        Clock.Advance(TimeSpan.FromMilliseconds(20));
        await Eventually.True(() => _kernel.Observations > scanCount, "the kernel is scanned");
    }

    [Fact]
    public async Task Continuous_route_changes_do_not_postpone_the_scan_indefinitely()
    {
        _reconciler.Tell(FullTable());
        await WaitUntilProcessed();
        Clock.Advance(TimeSpan.FromMilliseconds(20));
        await RunPass();
        var scanCount = _kernel.Observations;
        for (var n = 0; n < 122; n++)
        {
            _reconciler.Tell(n % 2 == 0 ? RouteDelta([Peer]) : RouteDelta([], Peer));
            await WaitUntilProcessed();
            Assert.True(_kernel.Observations == scanCount || n >= 119, $"unexpected scan after {n * 500} ms");
            Clock.Advance(TimeSpan.FromMilliseconds(500));
            await WaitUntilProcessed();
        }

        await Eventually.True(
            () => _kernel.Observations > scanCount,
            "the kernel is scanned despite continuous changes"
        );
    }

    [Fact]
    public async Task Notification_for_own_slave_changes_triggers_no_container_scan()
    {
        Attach("eth0");
        await RunPass();
        Sys.EventStream.Subscribe(TestActor, typeof(KernelReport));
        Join();
        Assert.Null((await Plug(fresh: true)).Fault);
        var scanCount = _kernel.Observations;
        _reconciler.Tell(new KernelChanged(KernelChanges.Slaves));
        await WaitUntilProcessed();
        Clock.Advance(TimeSpan.FromMilliseconds(500));
        await WaitUntilProcessed();
        Assert.Equal(scanCount, _kernel.Observations);
        await ExpectNoMsgAsync(TimeSpan.Zero);

        Clock.Advance(TimeSpan.FromMilliseconds(500));
        await WaitUntilProcessed();
        _kernel.RemoveSandboxLink(_sandbox.Path, "eth0"); // external change: no own writes are pending
        _reconciler.Tell(new KernelChanged(KernelChanges.Slaves));
        await WaitUntilProcessed();
        Clock.Advance(TimeSpan.FromMilliseconds(20));
        Assert.Equal(1, (await ExpectMsgAsync<KernelReport>(WaitTimeout)).Writes);
    }
}
