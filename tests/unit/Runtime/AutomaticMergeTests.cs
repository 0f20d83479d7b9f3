using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

[Trait("run", "first")]
[Trait("run", "ci")]
public sealed class AutomaticMergeTests : MergeScenario
{
    [Fact]
    public async Task Network_merged_from_two_clusters_keeps_its_links_and_survives_a_restart_and_data_loss()
    {
        await Task.WhenAll(FormCluster(H1), FormCluster(H2));
        Assert.Equal(await H1.Join("web", "a", "10.1.0.10"), await H2.Join("web", "b", "10.1.0.11"));
        var link = H2.Kernel.Log.Count;
        await Restart(H2, H1);
        await WaitForCluster(H1, H2);
        await WaitForRoutes(H1, H2);
        await Allocate(20);

        await Restart(H2, H1);
        await WaitForCluster(H1, H2);
        await Allocate(30);

        var addresses = Addresses(H2).ToHashSet();
        await H2.Stop();
        H2.LoseJournal();
        await H2.Start();
        await WaitForCluster(H1, H2);
        await Eventually.True(() => addresses.SetEquals(Addresses(H2)), "the containers are adopted");
        await Allocate(40);
        Assert.DoesNotContain(H2.Kernel.Log.Skip(link), l => l.Contains("link del", StringComparison.Ordinal));

        async Task Allocate(int n)
        {
            foreach (var host in new[] { H1, H2 })
            {
                await host.Join("web", $"fixed{n}", $"10.1.0.{n++}");
                await host.Join("web", $"any{n}");
                Assert.Single(host.View.Networks);
            }

            AssertRefused(await H1.TryJoin("web", "duplicate", "10.1.0.11"));
            AssertRefused(await H2.TryJoin("web", "duplicate", "10.1.0.10"));
            Assert.Distinct(Addresses(H1).Concat(Addresses(H2)));
            await WaitForRoutes(H1, H2);
        }
    }

    [Theory]
    [InlineData("123")]
    [InlineData("321")]
    public async Task Standalone_hosts_with_endpoints_merge_into_the_first_seeds_cluster_in_any_order(string order)
    {
        ClusterHost[] hosts = [H1, H2, H3];
        await Task.WhenAll(
            hosts.Select(
                async (host, i) =>
                {
                    await FormCluster(host);
                    await Create(host, $"own{i}", $"10.2{i}.0.0/16");
                    await host.Join("web", "shared", $"10.1.0.1{i}");
                    await host.Join($"own{i}", "own");
                    await host.Stop();
                    host.HasRegistry = true;
                }
            )
        );
        var cluster = H1.View.Host.Cluster!.Id;
        foreach (var number in order)
            await Restart(hosts[number - '1'], hosts);
        await WaitForCluster(hosts);
        await WaitForRoutes(hosts);
        Assert.All(hosts, h =>
            Assert.Equal((cluster, 4, 2), (h.View.Host.Cluster!.Id, h.View.Networks.Count, Addresses(h).Count()))
        );
    }

    [Fact]
    [Trait("run", "full")]
    public async Task Host_without_networks_gives_up_its_registry_when_it_joins_another_cluster()
    {
        await Task.WhenAll(FormCluster(H1), H2.Start());
        await WaitForCluster(H2);
        H2.HasRegistry = true;
        await Restart(H2, H1);
        await WaitForCluster(H1, H2);
    }

    [Fact]
    [Trait("run", "full")]
    public async Task Host_keeps_running_the_registry_after_merging_into_a_cluster_without_one()
    {
        await Task.WhenAll(FormCluster(H1), FormCluster(H2));
        await H1.Join("web", "a", "10.1.0.10");
        await H2.Join("web", "b", "10.1.0.11");
        (H1.HasRegistry, H2.HasRegistry) = (false, true);
        await Restart(H1, H1);
        await Restart(H2, H1);
        await WaitForCluster(H2, H1);
        await H1.Join("web", "c");
        await WaitForRoutes(H1, H2);
    }

    [Fact]
    [Trait("run", "full")]
    public async Task Reinstalled_seed_host_rejoins_its_original_cluster_after_running_standalone()
    {
        await FormCluster(H1, H2, H3);
        await H2.Join("web", "b", "10.1.0.11");
        var (cluster, port) = (H2.View.Host.Cluster!.Id, H1.Port);
        await H1.Kill();
        H1.LoseJournal();
        (H1.Port, H1.Seeds) = (H4.Port, []); // unreachable from the other hosts
        await FormCluster(H1);
        await H1.Join("web", "a", "10.1.0.10");

        H1.Port = port;
        await Restart(H1, H1);
        await WaitForCluster(H1, H2, H3);
        Assert.Equal(cluster, H1.View.Host.Cluster!.Id);
        await H3.Join("web", "c");
        await WaitForRoutes(H1, H2, H3);
    }

    [Fact]
    [Trait("run", "full")]
    public async Task Host_does_not_use_another_clusters_registry_at_the_address_of_its_own()
    {
        await using var reinstalled = new ClusterHost("h1", "10.0.0.1", H4.Port) { Machine = "m1", AutoMerge = false };
        await Task.WhenAll(FormCluster(H1, H2), FormCluster(reinstalled));
        await reinstalled.Stop();

        // H2 has not noticed the failure when the other registry starts.
        await H1.Kill();
        reinstalled.Port = H1.Port;
        await Restart(reinstalled, reinstalled);
        _ = H2.Ask(TestNode.BuildCreate("db", "10.2.0.0/16", ("parent", "eth0"), ("ipvlan_mode", "l3")));
        await WaitForConflict(reinstalled, "are in different clusters");

        var catalogue = reinstalled.ReadModels.Catalogue.Current;
        Assert.Equal((1, 1), (catalogue.Hosts.Count, catalogue.Networks.Count));
    }
}
