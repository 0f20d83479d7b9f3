using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Commands on a second host while the registry's daemon is down.</summary>
[Trait("run", "ci")]
public sealed class RegistryRestartTests
{
    private readonly int[] _ports = FreePort.Take(2);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Join_that_needs_a_block_and_a_revocation_succeed_across_a_registry_restart(bool isKilled)
    {
        await using var one = new ClusterHost("h1", "10.0.0.1", _ports[0], _ports);
        await using var two = new ClusterHost("h2", "10.0.0.2", _ports[1], _ports);
        await Task.WhenAll(one.Start(), two.Start());
        await Eventually.True(() => two.View.Host.Cluster?.Members.Count == 2, "both hosts are registered");
        Assert.IsType<NetworkReply>(
            await one.Ask(TestNode.BuildCreate("web", "10.1.0.0/16", ("parent", "eth0"), ("ipvlan_mode", "l3")))
        );
        await Eventually.True(() => two.View.Networks.Count == 1, "the network is attached");

        await (isKilled ? one.Kill() : one.Stop());
        Assert.Empty(two.View.Networks.Values.Single().Blocks);
        var revocation = two.Ask(new ChangeAccessCommand("ops", IsRevoked: true));
        await Task.WhenAll(two.Join("web", "c1"), one.Start());
        Assert.Equal("ops", Assert.IsType<AccessReply>(await revocation).Holder);
    }

    [Fact]
    public async Task Connecting_a_container_reports_registry_unreachable_until_a_new_host_has_the_network_list()
    {
        await using var one = new ClusterHost("h1", "10.0.0.1", _ports[0], _ports);
        await using var two = new ClusterHost("h2", "10.0.0.2", _ports[1], _ports);
        await two.Start();
        await Eventually.True(() => two.ReadModels.Cluster.Current.Problem is not null, "the cluster search starts");
        Assert.Equal(RefusalCodes.RegistryUnreachable, await JoinError());

        await one.Start();
        await Eventually.True(() => two.ReadModels.Catalogue.Current.Hosts.Count == 2, "h2 has the catalogue");
        Assert.Equal(RefusalCodes.NetworkUnknown, await JoinError());

        async Task<string> JoinError() => Assert.IsType<Refused>(await two.TryJoin("web", "c1")).Reasons[0].Code;
    }
}
