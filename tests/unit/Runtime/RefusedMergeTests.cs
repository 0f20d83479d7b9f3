using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

public sealed class RefusedMergeTests : MergeScenario
{
    [Fact]
    public async Task Duplicate_address_blocks_only_the_joiner_until_one_endpoint_is_removed()
    {
        await Task.WhenAll(Found(H1), Found(H2));
        await H1.Join("web", "a", "10.1.0.10");
        await H2.Join("web", "b", "10.1.0.10");
        await Restart(H2, H1);
        await Reports(H2, "10.1.0.10 is in use on h1 and h2");
        Assert.Equal(RefusalCodes.MergeConflict, Denied(await Merge(H2)).Code);
        Assert.Equal(RefusalCodes.Fenced, Denied(await H2.TryJoin("web", "c")).Code);
        await H1.Join("web", "d");
        await AreOneCluster(H1);

        Assert.IsNotType<Refused>(await H2.Ask(new RemoveEndpointCommand("b")));
        await AreOneCluster(H1, H2);
        await H2.Join("web", "c");
        await AreRouted(H1, H2);
    }

    [Fact]
    public async Task Waiting_host_removes_an_unused_network_without_a_registry()
    {
        await Task.WhenAll(Found(H1), Found(H2));
        await Create(H1, "db", "10.2.0.0/16");
        await Create(H2, "trial", "10.2.0.0/24");
        await H2.Join("trial", "b");
        H2.AutoMerge = false;
        await Restart(H2, H1);
        await Reports(H2, "ipvlanctl cluster merge");
        Assert.Contains("overlapping subnets", Denied(await Merge(H2)).Text, StringComparison.Ordinal);
        Assert.Equal(RefusalCodes.NetworkInUse, Denied(await H2.Ask(new RemoveNetworkCommand("trial"))).Code);
        await H2.Ask(new RemoveEndpointCommand("b"));
        Granted<NetworkReply>(await H2.Ask(new RemoveNetworkCommand("trial")));

        await Restart(H2, H1);
        Assert.Equal("trial", Assert.Single(H2.ReadModels.Catalogue.Current.Tombstones.Networks).Value.Name);
        await Reports(H2, "here to join that cluster");
        Assert.Equal("h2||web", Summary(await Merge(H2)));
        await AreOneCluster(H1, H2);
    }

    [Fact]
    public async Task Clusters_that_have_met_stop_allocating_in_shared_subnets_until_they_are_separated()
    {
        await Task.WhenAll(Found(H1, H2), Found(H3, H4));
        await Create(H1, "db", "10.2.0.0/16");
        await Restart(H4, H3, H1);
        foreach (var host in new[] { H1, H2, H3, H4 })
        {
            await Reports(host, "are in different clusters, and both use 10.1.0.0/16.");
            Assert.Equal(RefusalCodes.Fenced, Denied(await host.TryJoin("web", "a")).Code);
        }

        await H2.Join("db", "b");
        await Restart(H4, H3);
        await Task.WhenAll(AreOneCluster(H1, H2), AreOneCluster(H3, H4));
        await H2.Join("web", "a");
    }

    [Fact]
    public async Task Missing_invalid_own_and_unreachable_addresses_are_refused()
    {
        await Found(H1);
        Assert.Equal(RefusalCodes.RequestInvalid, Denied(await Merge(H1)).Code);
        foreach (var address in new[] { "", "h2", "127.1", "127.0.0.1:0", "127.0.0.1:70000", $"127.0.0.1:{H1.Port}" })
            Assert.Equal(RefusalCodes.AddressInvalid, Denied(await H1.Ask(new MergeClusterCommand(address))).Code);
        Assert.Equal(RefusalCodes.HostUnreachable, Denied(await Merge(H1, H2)).Code);
        await AreOneCluster(H1);
    }
}
