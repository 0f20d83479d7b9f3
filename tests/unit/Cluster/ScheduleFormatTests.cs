using IpvlanActors.Tests.Lab.Cluster;
using Xunit;

namespace IpvlanActors.Tests.Unit.Cluster;

/// <summary>
/// Tests the text format of schedules (the steps of a cluster test): printed schedules parse again, and invalid text is
/// rejected before a cluster is created.
/// </summary>
public class ScheduleFormatTests
{
    [Fact]
    public void Random_schedules_round_trip_through_text()
    {
        for (var seed = 0; seed < 50; seed++)
        {
            var schedule = Schedule.Random(seed, hosts: 5, length: 60);
            Assert.Equal<Step>([.. schedule.Steps], [.. Schedule.Parse(5, schedule.ToString()).Steps]);
        }
    }

    [Fact]
    public void Random_schedules_cover_every_action() =>
        Assert.Empty(
            Enum.GetValues<Act>()
                .Except(
                    Enumerable.Range(0, 200).SelectMany(seed => Schedule.Random(seed, 5, 60).Steps).Select(s => s.Act)
                )
        );

    [Fact]
    public void Predefined_cluster_test_steps_include_every_kind_of_action() =>
        Assert.Empty(Enum.GetValues<Act>().Except(Schedule.AllActions.Steps.Select(s => s.Act)));

    [Theory]
    [InlineData("Clone h1", "Step 'Clone h1': Clone needs two hosts, as in 'Clone h1 h2', but got 1.")]
    [InlineData("Join h1; Forget", "Step 'Forget': Forget needs two hosts, as in 'Forget h1 h2', but got 0.")]
    [InlineData("Part h2 h2", "Step 'Part h2 h2': the two hosts must be different.")]
    [InlineData("Join", "Step 'Join': Join needs one host, as in 'Join h1', but got 0.")]
    [InlineData("Join h1 h2", "Step 'Join h1 h2': Join needs one host, as in 'Join h1', but got 2.")]
    [InlineData("Join h4", "Step 'Join h4': invalid host 'h4'; expected h1 to h3.")]
    [InlineData("Join h0", "Step 'Join h0': invalid host 'h0'; expected h1 to h3.")]
    [InlineData("Join h1 9 9", "Step 'Join h1 9 9': expected at most one number after the hosts, not '9 9'.")]
    [InlineData("Join h1 -9", "Step 'Join h1 -9': expected at most one number after the hosts, not '-9'.")]
    [InlineData("Jion h1", "Step 'Jion h1': unknown action 'Jion'; expected one of Create, RemoveNetwork,")]
    [InlineData("7 h1", "Step '7 h1': unknown action '7'; expected one of")]
    public void Invalid_step_is_rejected_with_a_reason(string text, string expected) =>
        Assert.StartsWith(
            expected,
            Assert.Throws<FormatException>(() => Schedule.Parse(3, text)).Message,
            StringComparison.Ordinal
        );
}
