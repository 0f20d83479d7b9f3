using System.Diagnostics;
using Akka.Actor;
using Akka.Configuration;
using IpvlanActors.Runtime;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

[Trait("run", "ci")]
public class SleepingSchedulerTests()
    : ActorTestBase(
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

    [Fact]
    public void Alarms_from_many_threads_run_once_and_never_early_while_others_are_cancelled()
    {
        Sys.Scheduler.ScheduleTellOnce(TimeSpan.MaxValue, TestActor, "never", TestActor);

        Parallel.For(0, 2000, n =>
        {
            var (delay, cancelable) = (TimeSpan.FromMilliseconds(n % 100), new Cancelable(Sys.Scheduler));
            var (isCancelled, started) = (n % 4 == 0, Stopwatch.GetTimestamp());
            Sys.Scheduler.Advanced.ScheduleOnce(
                isCancelled ? TimeSpan.FromHours(1) : delay,
                () => TestActor.Tell(Stopwatch.GetElapsedTime(started) >= delay ? n : -1),
                cancelable
            );
            if (isCancelled)
                cancelable.Cancel();
        });

        var received = ReceiveN(1500, TimeSpan.FromSeconds(30)).Cast<int>().Order();
        Assert.Equal(Enumerable.Range(0, 2000).Where(n => n % 4 != 0), received);
        ExpectNoMsg(Later);
    }

    [Theory]
    [InlineData(400, new[] { 400, 800, 1200, 1600 })]
    [InlineData(500, new[] { 400, 1200, 1600, 2000 })]
    [InlineData(1000, new[] { 1200, 2000, 3200, 4000 })]
    [InlineData(20, new[] { 23, 46, 69, 92 })]
    public void Periodic_work_shares_wakeups_and_keeps_its_average_interval(int interval, int[] expected)
    {
        var (due, now) = (TimeSpan.Zero, TimeSpan.Zero);

        foreach (var run in expected)
        {
            now += TimeSpan.FromMilliseconds(3);
            (due, var delay) = WakeupGrid.GetNext(due, TimeSpan.FromMilliseconds(interval), now);
            Assert.Equal(run, (now += delay).TotalMilliseconds);
        }
    }

    [Fact]
    public void Missed_runs_are_skipped() =>
        Assert.Equal(
            TimeSpan.FromSeconds(2),
            WakeupGrid.GetNext(TimeSpan.Zero, TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(60)).Delay
        );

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
