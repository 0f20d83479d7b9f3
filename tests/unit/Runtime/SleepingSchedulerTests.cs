using Akka.Actor;
using Akka.Configuration;
using Akka.TestKit.Xunit2;
using IpvlanActors.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

public class SleepingSchedulerTests()
    : TestKit(
        ConfigurationFactory.ParseString(
            "akka.scheduler.implementation = \"IpvlanActors.Runtime.SleepingScheduler, IpvlanActors.Runtime\""
        )
    )
{
    private static readonly TimeSpan Soon = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan Later = TimeSpan.FromMilliseconds(200);

    [Fact]
    public void Messages_are_delivered_once_in_due_order_unless_cancelled()
    {
        using var cancelled = new Cancelable(Sys.Scheduler);
        Sys.Scheduler.ScheduleTellOnce(Later, TestActor, "later", TestActor);
        Sys.Scheduler.ScheduleTellOnce(Later, TestActor, "cancelled", TestActor, cancelled);
        Sys.Scheduler.ScheduleTellOnce(Soon, TestActor, "soon", TestActor);
        cancelled.Cancel();

        ExpectMsg("soon");
        ExpectMsg("later");
        ExpectNoMsg(Later);
    }

    [Theory]
    [InlineData(500, 1003, 497)]
    [InlineData(500, 999, 501)]
    [InlineData(4000, 1300, 3700)]
    [InlineData(20, 1003, 20)]
    public void Periodic_work_is_aligned_to_shared_wakeups(int interval, long now, int expected) =>
        Assert.Equal(expected, SleepingScheduler.Align(TimeSpan.FromMilliseconds(interval), now).TotalMilliseconds);

    [Fact]
    public void Repeating_action_survives_exceptions_and_can_cancel_itself()
    {
        using var cancelable = new Cancelable(Sys.Scheduler);
        var times = 0;
        Sys.Scheduler.Advanced.ScheduleRepeatedly(TimeSpan.Zero, Soon, Run, cancelable);

        ExpectMsg(3);
        ExpectNoMsg(Later);

        void Run()
        {
            if (++times < 3)
                throw new InvalidOperationException("not yet");
            TestActor.Tell(times);
            cancelable.Cancel();
        }
    }

    [Fact]
    public async Task Nothing_runs_after_the_actor_system_terminates()
    {
        var runCount = 0;
        var scheduler = Sys.Scheduler;
        scheduler.Advanced.ScheduleRepeatedly(TimeSpan.Zero, Soon, () => Interlocked.Increment(ref runCount));
        await Eventually.True(() => Volatile.Read(ref runCount) > 1, "the action repeats");
        await Sys.Terminate();
        var before = Volatile.Read(ref runCount);

        using var control = new PeriodicTimer(Soon);
        for (var tick = 0; tick < 10; tick++)
            await control.WaitForNextTickAsync();

        Assert.InRange(runCount, before, before + 1); // one invocation may have been in progress
        Assert.Throws<SchedulerException>(() => scheduler.Advanced.ScheduleOnce(Soon, () => runCount++));
    }
}
