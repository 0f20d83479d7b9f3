using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Docker;

/// <summary>
/// Replays calls recorded from dockerd 20.10 and 29 against the real plugin and node, repeating each call. Verifies
/// that calls succeed or fail as expected and that no state remains after removal.
/// </summary>
public class CapturedTests
{
    public static TheoryData<string> Scenarios { get; } =
    [
        "01-create-subnet",
        "03-create-gateway-range-aux",
        "04-create-dual-stack",
        "06-create-internal-options-labels",
        "07-run-stop-start-restart-rm",
        "08-run-ip-ip6",
        "10-connect-disconnect",
        "11-ipam-create",
        "12-ipam-run",
        "18-daemon-restart",
        "19-daemon-kill9",
        "20-live-restore",
        "25-two-l3-networks",
        "26-mixed-l2-l3",
        "28-container-net-and-none",
        "31-parallel-run",
        "40-uml-ipvlan-l3-plugin",
        "41-uml-ipvlan-l2-plugin",
        "50-docker-29",
    ];

    [Theory]
    [MemberData(nameof(Scenarios))]
    public async Task Recorded_dockerd_calls_have_the_expected_outcome_and_leak_nothing(string scenario)
    {
        await using var host = new TestHost();
        var node = await host.Start();
        var before = host.Kernel.ToString();
        var dockerd = new Dockerd(host, node);
        foreach (var (command, method, body, recorded) in Dockerd.Read(scenario))
        {
            var response = await dockerd.Replay(method, body, recorded);
            // The IPAM driver used for the recording rejected the requests that dockerd repeats after a restart.
            // ipvland must accept them.
            var isRefused =
                (recorded.ContainsKey("Err") || recorded.ContainsKey("Error"))
                && !command.StartsWith("start dockerd", StringComparison.Ordinal);
            Assert.True(
                response.ContainsKey("Err") == isRefused,
                $"{command}\n{method} {body}\n{response.ToJsonString()}"
            );
        }

        Assert.Empty(node.View.Networks);
        Assert.Empty(node.View.Endpoints);
        await Eventually.True(
            () => StripHeadings(host.Kernel.ToString()) == StripHeadings(before),
            $"before\n{before}\nafter\n{host.Kernel}"
        );
        await node.WaitUntilConsistent();
    }

    /// <summary>
    /// Removes the namespace heading lines from a fake kernel dump, because deleting container namespaces is up to
    /// dockerd. Keeps the lines under each heading.
    /// </summary>
    private static string StripHeadings(string kernel) =>
        string.Join('\n', kernel.Split('\n').Where(l => !l.StartsWith('#')));
}
