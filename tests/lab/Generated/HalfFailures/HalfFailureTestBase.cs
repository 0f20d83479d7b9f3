using IpvlanActors.Tests.Lab.Generated.Plan;
using Xunit;

namespace IpvlanActors.Tests.Lab.Generated.HalfFailures;

/// <summary>Fixed schedules in which hosts half fail.</summary>
public abstract class HalfFailureTestBase
{
    protected static async Task Run(string name, string text)
    {
        var schedule = Schedule.Parse(text);

        var run = await GeneratedTests.Run(schedule, name, new());

        Assert.True(run.Violations.Count == 0, GeneratedTests.Describe(schedule, run));
        Assert.True(run.Counts.ContainsKey("claims"), $"{name} checked nothing.");
    }
}
