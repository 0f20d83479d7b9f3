using Xunit;

namespace IpvlanActors.Tests.Lab.Support;

internal static class Lines
{
    /// <summary>
    /// Asserts that the lines are equal, ignoring order. A failure lists the missing and extra lines.
    /// </summary>
    public static void AssertEquivalent(IEnumerable<string> expected, IEnumerable<string> actual)
    {
        var missing = expected.ToList();
        var extra = actual.Where(line => !missing.Remove(line)).ToList();
        var difference = string.Concat(
            missing.Select(l => $"\n  missing: {l}").Concat(extra.Select(l => $"\n  extra:   {l}"))
        );
        Assert.True(difference.Length == 0, $"Lines differ:{difference}");
    }
}
