using System.Text.RegularExpressions;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Tests.Unit.Runtime;
using IpvlanActors.Tests.Unit.Voting;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clustering;

/// <summary>Tests a cluster in which one host advertises a version before 1.2.</summary>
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

    [Theory]
    [InlineData("1.1.0", null)]
    [InlineData("1.2.0", "1.1.0")]
    public async Task Host_stays_out_of_a_cluster_whose_registry_accepts_an_outdated_host(string first, string? second)
    {
        await using var cluster = new VotingCluster(3);
        foreach (var host in cluster.All)
            host.KeepsOneVoter = true;
        cluster.All[0].PretendedVersion = first;
        cluster.All[1].PretendedVersion = second;

        await Task.WhenAll(cluster.All.Select(h => h.Start()));

        await WaitForAdvice(cluster.All[2], HealthCodes.Cluster);
    }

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
