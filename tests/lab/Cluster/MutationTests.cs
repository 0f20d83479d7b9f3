using IpvlanActors.Tests.Lab.Cluster.Checking;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Cluster;

/// <summary>Verifies that the checker detects bugs deliberately injected into the daemons.</summary>
[Trait("run", "full")]
public class MutationTests
{
    [LabFact]
    public async Task Checker_detects_injected_kernel_faults()
    {
        var injectedBugs = new Dictionary<string, string>
        {
            ["h1"] = "sweep,touch-others",
            ["h2"] = "keep-routes,restless",
            ["h3"] = "astray",
        };
        var schedule = Schedule.Parse(3, "Create h1; Join h1; Join h2; Restart h1; Remove h1");

        var (violations, report, _) = await ScheduleRunner.Run(
            schedule,
            "injected kernel faults",
            injectedBugs,
            timeoutSeconds: 4
        );

        AssertViolations(
            violations,
            report,
            ("I3", "h3", "h2 has never owned the prefix"),
            ("I5", "h2", "which is a stale route"),
            ("I6", "h1", "added: unreachable 198.51.101.0/24"),
            ("I7", "h1", "deleted valid route"),
            ("I8", "h2", "wrote to its kernel")
        );
    }

    /// <summary>
    /// Disables the check that a host still owns its address blocks (fencing). A host with a cloned disk then uses
    /// those of the original.
    /// </summary>
    [LabFact]
    public async Task Checker_detects_hosts_that_allocate_from_blocks_they_do_not_own()
    {
        var injectedBugs = new Dictionary<string, string> { ["h3"] = "skip-fence" };
        var schedule = Schedule.Parse(3, "Create h1; Join h1; Join h2; Clone h1 h3; Join h1; Join h3");

        var (violations, report, _) = await ScheduleRunner.Run(
            schedule,
            "fencing disabled",
            injectedBugs,
            timeoutSeconds: 4
        );

        AssertViolations(violations, report, ("I1", "h3", "h1"));
    }

    private static void AssertViolations(
        IReadOnlyList<Violation> violations,
        string report,
        params (string Invariant, string Host, string Words)[] expected
    )
    {
        foreach (var (invariant, host, text) in expected)
        {
            Assert.True(
                violations.Any(v =>
                    v.Invariant == invariant
                    && v.Evidence.Contains(host, StringComparison.Ordinal)
                    && v.Evidence.Contains(text, StringComparison.Ordinal)
                ),
                $"Expected violation not found: {invariant} on {host} ({text})\n{report}"
            );
        }
    }
}
