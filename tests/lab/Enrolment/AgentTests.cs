using System.Diagnostics;
using System.Text.RegularExpressions;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Enrolment;

/// <summary>Tests a cluster with agents: h1 to h7 are members, and h8 and h9 are agents.</summary>
[Trait("run", "first")]
public sealed class AgentTests : EnrolmentTestBase
{
    [LabFact]
    public async Task Agents_share_networks_routes_and_container_names_without_connecting_to_each_other()
    {
        await StartCluster(new(9));
        var (h8, h9) = (Hosts[7], Hosts[8]);

        await CreateNetwork(h8, "web");
        await h9.WaitForNetwork("web", 30);
        var client = await h8.RunContainer("web --ip 10.9.8.8");
        await h9.RunContainer("web --ip 10.9.9.9");
        await h8.WaitForRoutesVia("10.0.0.9", 40);
        await h9.WaitForRoutesVia("10.0.0.8", 40);
        await client.AssertCanPing("10.9.9.9");
        await h8.WaitForOutput("endpoint ls --all-hosts", @" h9 .* 10\.9\.9\.9/16 ");
        var connections = (await h9.Namespace.Run("ss", "--tcp", "--numeric")).Out;
        Assert.Matches(@"10\.0\.0\.[1-7]\b", connections);
        Assert.DoesNotMatch(@"10\.0\.0\.8\b", connections);

        var whois = (await h8.Ctl.Run("whois 10.9.9.9")).EnsureSuccess();
        Assert.True(Regex.IsMatch(whois.Out, " h9 +web +active"), $"{whois}\n{h8.Daemon.LogTail()}");
    }

    [LabFact]
    [Trait("run", "full")]
    public async Task Hung_agent_is_unreachable_only_after_a_minute()
    {
        await StartCluster(new(8));
        await Hosts[7]
            .Daemon.WhileSuspended(async () =>
            {
                var clock = Stopwatch.StartNew();
                await H1.WaitForUnreachablePeer(seconds: 90);

                // The minute began at its last heartbeat.
                Assert.True(clock.Elapsed.TotalSeconds > 45, $"It was unreachable after {clock.Elapsed}.");
            });
    }
}
