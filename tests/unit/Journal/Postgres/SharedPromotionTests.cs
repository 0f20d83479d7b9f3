using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Journal.Postgres;

[Collection(PostgresCollection.Name)]
[Trait("run", "ci")]
public sealed class SharedPromotionTests(TestPostgres postgres)
{
    [PostgresFact]
    [Trait("run", "full")]
    public async Task Registry_moves_to_the_promoted_host_and_all_hosts_stay_eligible_to_run_it()
    {
        var (database, ports) = (postgres.CreateDatabase(), FreePort.Take(3));
        await using ClusterHost one = Host(0),
            two = Host(1),
            three = Host(2);
        ClusterHost[] all = [one, two, three];
        await Task.WhenAll(all.Select(h => h.Start()));
        await PromotionTests.WaitUntilHealthy(one, all);
        await Eventually.True(() => all.All(h => h.View.Host.Cluster?.Members.Count == 3), "all hosts registered");

        foreach (var host in new[] { three, one })
        {
            Assert.Empty((await PromotionTests.Promote(host)).WaitingFor);
            await PromotionTests.WaitUntilHealthy(host, all);
            Assert.All(host.ReadModels.Cluster.Current.Members, m => Assert.True(m.CanRunRegistry));
        }

        Assert.IsType<NetworkReply>(await two.Ask(TestNode.BuildCreate("web", "10.1.0.0/16", ("parent", "eth0"))));

        ClusterHost Host(int n) =>
            new($"h{n + 1}", $"10.0.0.{n + 1}", ports[n], ports) { Database = database, IsCandidate = true };
    }
}
