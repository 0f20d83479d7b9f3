using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

[Trait("run", "first")]
[Trait("run", "ci")]
public sealed class RefusedMergeTests : MergeScenario
{
    [Fact]
    public async Task Host_can_neither_merge_nor_allocate_until_its_duplicate_address_is_removed()
    {
        await Task.WhenAll(FormCluster(H1), FormCluster(H2));
        await H1.Join("web", "a", "10.1.0.10");
        await H2.Join("web", "b", "10.1.0.10");
        await Restart(H2, H1);
        await WaitForConflict(H2, "10.1.0.10 is in use on h1 and h2");
        Assert.Equal(RefusalCodes.MergeConflict, AssertRefused(await Merge(H2)).Code);
        Assert.Equal(RefusalCodes.Fenced, AssertRefused(await H2.TryJoin("web", "c")).Code);
        await H1.Join("web", "d");
        await WaitForCluster(H1);

        Assert.IsNotType<Refused>(await H2.Ask(new RemoveEndpointCommand("b")));
        await WaitForCluster(H1, H2);
        await H2.Join("web", "c");
        await WaitForRoutes(H1, H2);
    }

    [Fact]
    [Trait("run", "full")]
    public async Task Unused_network_can_be_removed_while_the_host_waits_to_merge_into_another_cluster()
    {
        await Task.WhenAll(FormCluster(H1), FormCluster(H2));
        await Create(H1, "db", "10.2.0.0/16");
        await Create(H2, "trial", "10.2.0.0/24");
        await H2.Join("trial", "b");
        H2.AutoMerge = false;
        await Restart(H2, H1);
        await WaitForConflict(H2, "ipvlanctl cluster merge");
        var conflict = AssertRefused(await Merge(H2)).Text;
        Assert.Contains("overlapping subnets but differ in --subnet.", conflict, StringComparison.Ordinal);
        Assert.Equal(RefusalCodes.NetworkInUse, AssertRefused(await H2.Ask(new RemoveNetworkCommand("trial"))).Code);
        await H2.Ask(new RemoveEndpointCommand("b"));
        AssertSuccess<NetworkReply>(await H2.Ask(new RemoveNetworkCommand("trial")));

        await Restart(H2, H1);
        Assert.Equal("trial", Assert.Single(H2.ReadModels.Catalogue.Current.Tombstones.Networks).Value.Name);
        await WaitForConflict(H2, "here to join that cluster");
        Assert.Equal("h2||web", Summary(await Merge(H2)));
        await WaitForCluster(H1, H2);
    }

    [Fact]
    public async Task Clusters_that_discover_each_other_stop_allocating_in_shared_subnets_until_separated()
    {
        await Task.WhenAll(FormCluster(H1, H2), FormCluster(H3, H4));
        await Create(H1, "db", "10.2.0.0/16");
        await Restart(H4, H3, H1);
        foreach (var host in new[] { H1, H2, H3, H4 })
        {
            await WaitForConflict(host, "are in different clusters, and both use 10.1.0.0/16.");
            Assert.Equal(RefusalCodes.Fenced, AssertRefused(await host.TryJoin("web", "a")).Code);
        }

        await H2.Join("db", "b");
        await Restart(H4, H3);
        await Task.WhenAll(WaitForCluster(H1, H2), WaitForCluster(H3, H4));
        await H2.Join("web", "a");
    }

    [Fact]
    public async Task Merge_is_refused_when_the_target_address_is_missing_invalid_local_or_unreachable()
    {
        await FormCluster(H1);
        Assert.Equal(RefusalCodes.RequestInvalid, AssertRefused(await Merge(H1)).Code);
        foreach (var address in new[] { "", "h2", "127.1", "127.0.0.1:0", "127.0.0.1:70000", $"127.0.0.1:{H1.Port}" })
        {
            Assert.Equal(
                RefusalCodes.AddressInvalid,
                AssertRefused(await H1.Ask(new MergeClusterCommand(address))).Code
            );
        }
        Assert.Equal(RefusalCodes.HostUnreachable, AssertRefused(await Merge(H1, H2)).Code);
        await WaitForCluster(H1);
    }
}
