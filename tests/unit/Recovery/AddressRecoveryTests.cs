using IpvlanActors.Runtime;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Recovery;

/// <summary>Recovery prevents duplicate addresses, or reports those that it cannot prevent.</summary>
[Trait("run", "first")]
[Trait("run", "ci")]
public sealed class AddressRecoveryTests : ClusterRecoveryTestBase
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Host_that_lost_data_keeps_its_containers_and_skips_an_address_used_elsewhere(bool hasBackup)
    {
        await StartBoth();
        var block = await H2.Join("web", "first");
        var backup = H2.Backup();
        await H1.Join("web", "fixed", "10.1.0.4");
        await H2.Stop();

        if (hasBackup)
            H2.Restore(backup);
        else
            H2.LoseJournal();
        await H2.Start();

        await Eventually.True(() => !H2.ReadModels.IsFenced && H2.View.Endpoints.Count == 1, "h2 has recovered");
        for (var n = 0; n < 4; n++)
            Assert.Equal(block, await H2.Join("web", $"c{n}"));
        await WaitUntilAllRouted(6);
    }

    [Fact]
    public async Task Duplicate_address_is_reported_on_every_host_and_stops_allocation_only_in_its_block()
    {
        var web = await Create(H1, "web");
        await WaitForStoredCatalogue(H1);
        var beforeSecondHost = H1.Backup();
        await H2.Start();
        await WaitUntilAttached(H2, web);
        var block = await H2.Join("web", "duplicate");
        await H2.Join("web", "bystander");
        await H2.Stop();
        await H1.Stop();
        H1.Restore(beforeSecondHost);
        await H1.Start();
        await Eventually.True(() => !H1.ReadModels.IsFenced, "h1 has recovered without knowing of h2");
        Assert.Equal(block, await H1.Join("web", "original"));

        await H2.Start();

        await WaitForProblemOnAllHosts("10.1.0.2 is in use on h1 and h2");
        Assert.All(H1.View.Endpoints.Values.Concat(H2.View.Endpoints.Values), e => Assert.True(e.IsJoined));
        var refused = Assert.IsType<Refused>(await H1.TryJoin("web", "inside", "10.1.0.9"));
        Assert.Contains("ipvlanctl endpoint rm", refused.Reasons[0].Text, StringComparison.Ordinal);
        Assert.NotEqual(block, await H2.Join("web", "outside"));

        Assert.IsType<EndpointReply>(await H2.Ask(new RemoveEndpointCommand("duplicate")));
        await WaitUntilAllRouted(3);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Restore_does_not_revive_a_removed_endpoint_whose_address_was_reused(bool onSameHost)
    {
        await StartBoth();
        await H2.Join("web", "bystander");
        await H2.Join("web", "old", "10.1.0.9");
        var backup = H2.Backup();
        Assert.IsType<EndpointReply>(await H2.Ask(new RemoveEndpointCommand("old")));
        await (onSameHost ? H2 : H1).Join("web", "new", "10.1.0.9");
        await H2.Stop();

        H2.Restore(backup);
        await H2.Start();

        Assert.Empty(
            H2.Kernel.Observe([H2.Kernel.ResolveSandbox("/run/netns/old").Sandbox!]).Sandboxes.Single().Slaves
        );
        await Eventually.True(
            () => !H2.ReadModels.IsFenced && H2.View.Endpoints.Values.All(e => e.Name != "old"),
            "the stale endpoint is removed"
        );
        await WaitUntilAllRouted(2);
    }
}
