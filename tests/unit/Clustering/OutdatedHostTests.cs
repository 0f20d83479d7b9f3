using System.Text.RegularExpressions;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Compatibility;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Tests.Unit.Runtime;
using IpvlanActors.Tests.Unit.Voting;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clustering;

/// <summary>Tests a cluster in which one host advertises an earlier version.</summary>
[Trait("run", "ci")]
public sealed class OutdatedHostTests
{
    [Fact]
    public async Task Registry_refuses_an_outdated_host_until_it_is_upgraded()
    {
        await using var cluster = new VotingCluster(4);
        var leader = await cluster.Start();
        var outdated = cluster.All.Last(h => !leader.View.Host.Voters.Contains(h.View.Host.Id!.Value));

        await Restart(outdated, "1.1.0");

        await WaitForAdvice(outdated, HealthCodes.RegistrationRefused);
        await WaitForAdvice(leader, HealthCodes.HostOutdated);
        var refused = Assert.IsType<Refused>(await outdated.TryJoin("web", "late", ip: "10.1.200.10"));
        Assert.Contains("Upgrade that host to 1.2 first", refused.Reasons[0].Text, StringComparison.Ordinal);
        Assert.False(outdated.ReadModels.IsFenced); // A fence would withdraw the routes to its containers.
        await cluster.Claim(leader);

        await Restart(outdated, "1.2.0");

        await VotingCluster.Settle(cluster.All, voters: 3);
        await cluster.Claim(outdated);
    }

    [Fact]
    public async Task Internal_NAT_network_is_refused_until_an_absent_host_has_been_seen_upgraded()
    {
        await using var cluster = new VotingCluster(4);
        var leader = await cluster.Start();
        var older = cluster.All.Last(h => !leader.View.Host.Voters.Contains(h.View.Host.Id!.Value));
        var id = older.View.Host.Id!.Value;
        var request = TestNode.BuildCreate("back", "10.77.0.0/24", ("parent", "eth0"), ("nat", "on")).Request;
        var create = new CreateNetworkCommand(request with { Internal = true });

        await StopAfterRunning("1.2.0");
        var refused = Assert.IsType<Refused>(await leader.Ask(create));
        Assert.Contains(
            "runs version 1.2, which does not support --internal",
            refused.Reasons[0].Text,
            StringComparison.Ordinal
        );

        await StopAfterRunning("2.0.0");
        Assert.IsType<NetworkReply>(await leader.Ask(create));

        async Task StopAfterRunning(string version)
        {
            await Restart(older, version);
            await Eventually.True(
                () =>
                    leader.View.Host.Cluster!.Members.Any(m =>
                        m.Host == id && m.MajorVersion == Version.Parse(version).Major
                    ),
                "the version is recorded"
            );
            await older.Stop();
            await Eventually.True(
                () => leader.ReadModels.Cluster.Current.Members.All(m => m.Host != id),
                "the host has left"
            );
        }
    }

    [Theory]
    [InlineData("1.1.0", "2.0.0", true, "10.0.0.1:4053 runs ipvland 1.1.0")]
    [InlineData("1.2.0", "1.1.0", true, "10.0.0.2:4053 runs ipvland 1.1.0")]
    [InlineData("1.2.0", "none", true, "10.0.0.2:4053 runs an ipvland older than 1.2")]
    [InlineData("1.2.0", "1.1.0", false, null)]
    [InlineData("1.2.0", "1.2.0", true, null)]
    [InlineData("2.0.0", "1.1.0", true, null)]
    public void Host_stays_out_only_while_the_registry_accepts_a_reachable_outdated_host(
        string registry,
        string other,
        bool isReachable,
        string? reason
    )
    {
        var self = CreatePeer(3, "2.0.0");
        Peer[] peers =
        [
            CreatePeer(1, $"{registry} {MemberRoles.Registry}"),
            CreatePeer(2, other) with
            {
                IsReachable = isReachable,
            },
            self,
        ];

        var mismatch = MemberCompatibility.FindMismatch(self, new Roster(peers, self.Id));

        Assert.Matches(reason is null ? "^$" : $"{reason}.* Upgrade that host to 1.2 first", mismatch ?? "");
    }

    private static Peer CreatePeer(int number, string version) =>
        new(
            new(new("akka.tcp", "ipvland", $"10.0.0.{number}", 4053), number),
            $"{MemberRoles.Host(new(new Guid(number, 0, 0, new byte[8])))} speaks-5-sqlite version-{version}",
            number
        );

    private static async Task Restart(ClusterHost host, string version)
    {
        await host.Stop();
        host.PretendedVersion = version;
        await host.Start();
    }

    private static Task WaitForAdvice(ClusterHost host, string code) =>
        Eventually.NoProblems(() =>
        {
            var conditions = NodeHealth
                .Evaluate(host.ReadModels)
                .Select(c => $"{c.Code}: {c.Text} {c.Advice}")
                .ToList();
            return conditions.Exists(c => Regex.IsMatch(c, $"^{code}: .*to 1.2 first"))
                ? []
                : conditions.Prepend($"{host.Name} does not report {code}");
        });
}
