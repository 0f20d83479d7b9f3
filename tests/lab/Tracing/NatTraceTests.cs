using System.Text.RegularExpressions;
using IpvlanActors.Tests.Lab.Nat;
using IpvlanActors.Tests.Lab.Support;
using Xunit;
using static IpvlanActors.Tests.Lab.Tracing.TraceFixture;

namespace IpvlanActors.Tests.Lab.Tracing;

/// <summary>Blocks the traffic of NAT networks, and follows the advice of <c>trace</c> and <c>doctor</c>.</summary>
public sealed partial class NatTraceTests : OwnClusterTestBase
{
    private const string Web = "10.8.0.9";
    private const string Db = "10.9.0.9";

    [NatFact(needsIpvlan: false)]
    public async Task Advice_opens_an_isolated_network_and_a_forward_chain()
    {
        await Start();
        var isolated = AssertBroken(await Trace(Web, Db), "isolation", "back is isolated from network front");
        await H2.WaitForDoctor("network back are closed to other machines, and to network front");
        await H1.Ctl.RunChecked(Command().Match(isolated.Fix).Groups[1].Value["ipvlanctl ".Length..]);
        await WaitUntilHealthy(Web, Db, "reach h2 through next hop");

        await Run(H2, "nft 'table inet own { chain transit { type filter hook forward priority 0; policy drop; }; }'");
        AssertBroken(await Trace(Web, Db), "firewall", "the policy of chain inet own transit drops the packets on h2");
        await FollowDoctor(H2);
        await WaitUntilHealthy(Web, Db, "reach h2 through next hop");
    }

    [NatFact(needsIpvlan: false)]
    [Trait("run", "full")]
    public async Task Trace_follows_each_path_and_names_the_rule_that_drops_it()
    {
        await Start();
        await H1.Ctl.RunChecked("network update -o nat_allow=front back");
        await H1.RunContainer("front --ip 10.8.0.10");
        await H1.RunContainer("back --ip 10.9.0.10");
        await AddRouter("10.0.0.50/24");
        await WaitUntilHealthy(Web, "10.8.0.10", "macvlan delivers the packets within h1");
        await WaitUntilHealthy(Web, "10.9.0.10", "h1 forwards the requests to ipvnat-");
        await WaitUntilHealthy("fd08::9", "fd09::9", "reach h2 through next hop");
        await WaitUntilHealthy(Web, "10.0.0.50", "leave h1 through next hop 10.0.0.50");
        await WaitUntilHealthy(Web, H1.Address, "pass the input chain of h1");

        await Run(H1, "iptables -A INPUT -i ipvnat-+ -j DROP");
        AssertBroken(await Trace(Web, H1.Address), "firewall", "in chain ip filter INPUT drops .* -I INPUT");
        await H1.WaitForDoctor("chain ip filter INPUT keeps the containers of NAT networks back, front from this host");

        // Concurrent traces must not report each other's drops.
        await Run(H1, "iptables -N DOCKER-USER; iptables -I FORWARD -j DOCKER-USER");
        await Run(H1, "iptables -A DOCKER-USER -p tcp --dport 81 -j REJECT --reject-with tcp-reset");
        var traces = await Task.WhenAll(Trace(Web, Db, 81), Trace(Web, Db, 82), Trace(Web, "10.0.0.51"));
        AssertBroken(traces[0], "firewall", "in chain ip filter DOCKER-USER drops the packets on h1");
        AssertBroken(traces[1], "port", "refuses connections");
        AssertBroken(traces[2], "next-hop", "10.0.0.51 does not respond to ARP");

        await Run(H1, "iptables -A DOCKER-USER -j DROP");
        await FollowDoctor(H1);
        await WaitUntilHealthy(Web, Db, "reach h2 through next hop");
        AssertBroken(await Trace(Web, Db, 81), "firewall", "DOCKER-USER");

        await H2.Namespace.Tc("qdisc replace dev eth0 clsact");
        await H2.Namespace.Tc($"filter add dev eth0 egress pref 5 protocol ip flower dst_ip {Web} action drop");
        AssertBroken(await Trace(Web, Db), "return-path", "replies, but they do not leave h2");
    }

    private static async Task Run(LabHost host, string script) =>
        (await host.Namespace.Run("sh", "-ec", script)).EnsureSuccess();

    private static async Task FollowDoctor(LabHost host)
    {
        var finding = Assert.Single(await GetWarnings());
        foreach (Match command in Command().Matches(finding))
            await Run(host, command.Groups[1].Value);
        Assert.Empty(await GetWarnings());

        async Task<IEnumerable<string>> GetWarnings() =>
            (await host.Ctl.Doctor())
                .Findings.Where(f => f.Text.StartsWith("the host's firewall (", StringComparison.Ordinal))
                .Select(f => f.Advice);
    }

    [GeneratedRegex("'([^']+)'")]
    private static partial Regex Command();

    private async Task Start()
    {
        await StartCluster(new(2));
        await CreateNetwork("--subnet 10.8.0.0/24 --subnet fd08::/64 -o parent=eth0 -o nat=on front");
        await CreateNetwork("--subnet 10.9.0.0/24 --subnet fd09::/64 -o parent=eth0 -o nat=on back");
        await H1.RunContainer($"front --ip {Web} --ip6 fd08::9");
        await H2.RunContainer($"back --ip {Db} --ip6 fd09::9");
        await Eventually.Holds(async () => Assert.Equal("h2", (await Trace(Web, Db)).To.Host), 20, H1);
    }

    private Task<TraceReply> Trace(string from, string to, int? port = null) =>
        H1.Ctl.Post<TraceReply>("v1/trace", new TraceRequest(from, to, port));

    private Task WaitUntilHealthy(string from, string to, string nextHop) =>
        Eventually.Holds(
            async () =>
            {
                var trace = await Trace(from, to);
                Assert.True(trace.Steps.All(s => s.Status is "ok" or "skipped"), Describe(trace));
                Assert.Contains(nextHop, trace.Steps.Single(s => s.Name == "next-hop").Text, StringComparison.Ordinal);
            },
            20,
            H1
        );
}
