using System.Collections.Immutable;
using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Listings;
using IpvlanActors.Domain.Recovery;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Merge;
using IpvlanActors.Runtime.Policy;
using IpvlanActors.Tests.Unit.Clustering;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

[Trait("run", "ci")]
[Trait("run", "first")]
public sealed class MergeCommandTests : MergeScenario
{
    [Fact]
    public async Task Two_clusters_merge_with_one_command_and_stay_merged_after_a_restart()
    {
        ClusterHost[] all = [H1, H2, H3, H4];
        await Task.WhenAll(FormCluster(H1, H2), FormCluster(H3, H4));
        await Create(H3, "db", "10.2.0.0/16");
        foreach (var (i, host) in all.Index())
            await host.Join("web", "a", $"10.1.0.1{i}");

        var before = all.Select(h => h.View.Host).ToList();
        Assert.Equal("h3 h4|db|web", Summary(await Merge(H4, H2, isDryRun: true)));
        Assert.Equal(before, all.Select(h => h.View.Host));
        Assert.All(all, h => Assert.Empty(h.ReadModels.Conflicts));

        Assert.Equal("h3 h4|db|web", Summary(await Merge(H4, H2)));
        Assert.All(all, h => Assert.Equal(before[0].Cluster!.Id, h.ReadModels.Catalogue.Current.Cluster));
        await WaitForCluster(all);
        await WaitForRoutes(all);
        Assert.Equal("||", Summary(await Merge(H4, H2)));
        Assert.Equal("||", Summary(await Merge(H3)));

        await Task.WhenAll(all.Select(h => h.Kill()));
        await Task.WhenAll(all.Select(h => h.Start()));
        await WaitForCluster(all);
        await H1.Join("db", "b");
        await H3.Join("web", "b");
        await WaitForRoutes(all);
    }

    [Fact]
    public async Task Merge_keeps_a_rule_for_a_peers_Docker_network_and_unifies_equal_DHCP_networks()
    {
        await Task.WhenAll(FormCluster(H1), FormCluster(H3, H4));
        await Create(H4, "docker-0123456789ab", "10.2.0.0/16");
        var shop = H4.ReadModels.FindNetworksByName("docker-0123456789ab")[0];
        H4.ReadModels.Writers.DockerNetworkNames.Current = SortedMap<NetworkId, string>.Empty.SetItem(shop, "shop");
        await Eventually.True(() => H3.ReadModels.Directory.Current.FindNetworkName(shop, default) == "shop", "named");
        AssertSuccess<RuleChanges>(await H3.Ask(new ChangePolicyCommand([new("192.0.2.1", "shop", ["80"])], [])));
        foreach (var (host, name) in new[] { (H1, "docker-00000000000a"), (H3, "docker-00000000000b") })
        {
            var options = ImmutableSortedDictionary<string, string>
                .Empty.Add("parent", "eth0.7")
                .Add("addresses", "dhcp");
            AssertSuccess<NetworkReply>(
                await host.Ask(new CreateNetworkCommand(new() { Name = name, Options = options }))
            );
        }

        var reply = await Merge(H3, H1);

        Assert.Equal("h3 h4|docker-0123456789ab|docker-00000000000b web", Summary(reply));
        Assert.Equal("shop", AssertSuccess<MergedReply>(reply).DockerNames["docker-0123456789ab"]);
        Assert.Equal(["192.0.2.1 shop 80/tcp"], H1.ReadModels.Catalogue.Current.Policy.Rules);
    }

    [Fact]
    public async Task Opposite_merges_from_both_registry_hosts_leave_one_cluster_with_a_registry()
    {
        await Task.WhenAll(FormCluster(H1, H2), FormCluster(H3, H4));
        await Create(H3, "db", "10.2.0.0/16");

        var replies = await Task.WhenAll(Merge(H1, H3), Merge(H3, H1));

        var hasMoved = replies.Select(r => r is MergedReply { Hosts.IsEmpty: false }).ToList();
        Assert.True(hasMoved[0] != hasMoved[1], string.Join('\n', replies.OfType<Refused>().Select(r => r.Reasons[0])));
        await WaitForCluster(hasMoved[0] ? [H3, H4, H1, H2] : [H1, H2, H3, H4]);
        await H2.Join("db", "a");
        await H4.Join("web", "a");
        await WaitForRoutes(H1, H2, H3, H4);
    }

    [Fact]
    public async Task Merge_is_refused_if_the_opposite_one_has_finished_since_its_preview()
    {
        await Task.WhenAll(FormCluster(H1, H2), FormCluster(H3, H4));
        var (cluster, timeout) = (H3.Node.System.ActorSelection("/user/node/cluster/live"), TimeSpan.FromSeconds(30));
        var survey = (await cluster.Ask<MergeState>(new GetMergeState(), timeout)).Survey!;
        var check = await survey.AddPeerReports((await survey.QueryContact($"127.0.0.1:{H1.Port}"))!);
        var stamp = H3.Node.Context.Now();
        var start = new StartMerge(check, MergePreview.Compute(stamp, check.Target, check.Joining), stamp);
        Assert.Equal("h1 h2||web", Summary(await Merge(H1, H3)));

        var reply = await cluster.Ask<object>(start, timeout);

        Assert.Equal(check.RefuseOppositeMerge(), reply);
        await WaitForCluster(H3, H4, H1, H2);
    }

    [Fact]
    [Trait("run", "full")]
    public async Task Hosts_that_were_down_or_restored_from_an_older_backup_join_the_merged_cluster()
    {
        H3.AutoMerge = H4.AutoMerge = false;
        await Task.WhenAll(FormCluster(H1), FormCluster(H3, H4));
        await H3.Join("web", "a");
        await H4.Join("web", "a");
        var backup = H3.Backup();
        await H4.Stop();
        await KillSwitch.Systems[H4.Port].WhenTerminated;
        Assert.Equal("h3 h4||web", Summary(await Merge(H3, H1)));
        await H4.Start();
        await WaitForCluster(H1, H3, H4);

        await H3.Stop();
        H3.Restore(backup);
        await H3.Start();
        await WaitForCluster(H1, H3, H4);
        await H1.Join("web", "a");
        await WaitForRoutes(H1, H3, H4);
    }

    [Fact]
    [Trait("run", "full")]
    public async Task Host_without_seeds_stays_merged_after_a_restart_and_can_take_over_the_registry()
    {
        H1.Seeds = [H1.Port];
        await Task.WhenAll(FormCluster(H1), FormCluster(H2));
        await H1.Join("web", "a", "10.1.0.10");
        await H2.Join("web", "b", "10.1.0.11");
        Assert.Equal("h2||web", Summary(await Merge(H2, H1)));
        await Restart(H2);
        await WaitForCluster(H1, H2);

        await PromotionTests.Promote(H2);
        await WaitForCluster(H2, H1);
        await H1.Join("web", "c", "10.1.0.12");
        await H2.Join("web", "d", "10.1.0.13");
        await WaitForRoutes(H1, H2);
    }
}
