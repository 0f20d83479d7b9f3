using IpvlanActors.Tests.Lab.Generated.Plan;
using Xunit;

namespace IpvlanActors.Tests.Unit.Cluster;

/// <summary>Tests the text, the generator and the shrinker of the generated test's schedules.</summary>
public class ScheduleTests
{
    private static readonly List<Schedule> Generated =
    [
        .. Enumerable
            .Range(0, 400)
            .Select(seed => ScheduleGenerator.Generate(seed, new(HasTraffic: seed % 2 == 0) { IsLong = true })),
    ];

    [Fact]
    public void Generated_schedules_are_repeatable_and_round_trip_through_text()
    {
        Assert.Equal($"{Generated[7]}", $"{ScheduleGenerator.Generate(7, new(HasTraffic: false) { IsLong = true })}");
        Assert.All(Generated, schedule => Assert.Equal($"{schedule}", $"{Schedule.Parse($"{schedule}")}"));
    }

    [Fact]
    public void Generated_schedules_cover_every_trait_and_action()
    {
        var acts = Generated.SelectMany(s => s.Rounds).SelectMany(round => round).Select(step => step.Act);

        Assert.Equal([Act.Serve], Enum.GetValues<Act>().Except(acts));
        Assert.All(Enum.GetValues<Traits>()[1..], trait => Assert.Contains(Generated, s => s.Has(trait)));
    }

    [Fact]
    public async Task Shrinker_keeps_only_the_steps_that_cause_the_failure()
    {
        var schedule = Schedule.Parse(
            "3 Load: Create L; Join L / Kill F1; Check / Join F2; Cut L; Pause F1; Heal; Stop L; Flap L; Check"
        );

        var shrunk = await Shrinker.Shrink(schedule, candidate =>
            Task.FromResult(new[] { "Create L", "Cut L", "Stop L" }.All($"{candidate}".Contains))
        );

        Assert.Equal("3: Create L / Cut L; Stop L", $"{shrunk}");
    }

    [Theory]
    [InlineData("Join h1", "Schedule 'Join h1': start with two or more hosts, any of Traffic, Racks,")]
    [InlineData("3 Rack: Join h1", "Schedule '3 Rack: Join h1': start with")]
    [InlineData("3: Split h2 h2", "Step 'Split h2 h2': Split takes two different hosts.")]
    [InlineData("3: Join h1 / Join h0", "Step 'Join h0': Join takes a host, such as h1, L or F1.")]
    [InlineData("3: Kill h7", "Schedule '3: Kill h7': 3 hosts and 2 spares have no h7.")]
    [InlineData("3: FailOver h1 3", "Step 'FailOver h1 3': FailOver takes no host.")]
    [InlineData("3: Join h1 -9", "Step 'Join h1 -9': expected at most one number after the hosts, not '-9'.")]
    [InlineData("3: Jion h1", "Step 'Jion h1': unknown action 'Jion'; expected one of Create, Update,")]
    [InlineData("3: 7 h1", "Step '7 h1': unknown action '7'; expected one of")]
    public void Invalid_schedule_is_rejected_with_a_reason(string text, string expected) =>
        Assert.StartsWith(
            expected,
            Assert.Throws<FormatException>(() => Schedule.Parse(text)).Message,
            StringComparison.Ordinal
        );
}
