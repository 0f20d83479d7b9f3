using System.Diagnostics;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

/// <summary>Tests the alert rules against the time series in <c>alerts.test.yml</c>, using promtool.</summary>
[Trait("run", "ci")]
public class AlertTests
{
    private const string Tool = "/usr/bin/promtool";

    [NeedsPromtoolFact]
    public void Alerts_fire_only_when_expected()
    {
        using var tool = Process.Start(
            new ProcessStartInfo(
                Tool,
                ["test", "rules", Path.Combine(Repository.Root, "tests/unit/Daemon/alerts.test.yml")]
            )
            {
                RedirectStandardOutput = true,
            }
        )!;
        var output = tool.StandardOutput.ReadToEnd();
        tool.WaitForExit();
        Assert.True(tool.ExitCode == 0, output);
    }

    [AttributeUsage(AttributeTargets.Method)]
    private sealed class NeedsPromtoolFactAttribute : FactAttribute
    {
        public NeedsPromtoolFactAttribute() =>
            Skip = File.Exists(Tool) ? null : "requires promtool from the Debian package 'prometheus'";
    }
}
