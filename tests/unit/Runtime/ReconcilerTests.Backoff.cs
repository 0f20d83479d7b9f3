using Akka.Actor;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.State;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

public sealed partial class ReconcilerTests
{
    [Fact]
    public async Task Route_that_is_deleted_repeatedly_is_reported_and_restored_after_a_delay()
    {
        Attach("eth0");
        await RunPass();
        var expected = _kernel.ToString();
        Sys.EventStream.Subscribe(TestActor, typeof(KernelReport));
        for (var n = 1; n < ChangeBackoff.ImmediateAttempts; n++)
            Assert.Equal(1, (await DeleteBlockRoute()).Writes);

        var report = await DeleteBlockRoute();
        Assert.Equal(0, report.Writes);
        Assert.Contains("undone repeatedly", Assert.Single(report.Failed).Fault.Text, StringComparison.Ordinal);
        await ExpectPassAfter(TimeSpan.FromMilliseconds(980), failed: 0);
        Assert.Equal(expected, _kernel.ToString());
    }

    private async Task<KernelReport> DeleteBlockRoute()
    {
        _kernel.RemoveRoute(Route.Unreachable(Block, Ownership.BlockUnreachableMetric));
        _reconciler.Tell(new KernelChanged(KernelChanges.Routes));
        await WaitUntilProcessed();
        Clock.Advance(TimeSpan.FromMilliseconds(20));
        return await ExpectMsgAsync<KernelReport>(WaitTimeout);
    }
}
