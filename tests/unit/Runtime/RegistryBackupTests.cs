using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

[Trait("run", "ci")]
public sealed class RegistryBackupTests
{
    /// <summary>A restored registry must wait for a host's newer state, even if the backup lacks that host.</summary>
    [Fact]
    public async Task Restored_registry_recovers_state_from_a_host_that_joined_after_the_backup()
    {
        var ports = FreePort.Take(2);
        await using var one = new ClusterHost("h1", "10.0.0.1", ports[0], ports);
        await using var two = new ClusterHost("h2", "10.0.0.2", ports[1], ports);
        await one.Start();
        await Eventually.True(() => one.ReadModels.Catalogue.Current.Hosts.Count == 1, "h1 is registered");
        var backup = one.Backup();
        await two.Start();
        await Eventually.True(() => two.ReadModels.Catalogue.Current.Hosts.Count == 2, "both hosts are registered");
        var network = Assert
            .IsType<NetworkReply>(
                await one.Ask(TestNode.BuildCreate("later", "10.1.0.0/16", ("parent", "eth0"), ("ipvlan_mode", "l3")))
            )
            .Network;
        await Eventually.True(() => two.View.Networks.ContainsKey(network), "h2 has attached the network");
        var there = await two.Join("later", "c2");

        await one.Stop();
        one.Restore(backup);
        await one.Start();

        await Eventually.True(
            () => one.View.Networks.ContainsKey(network) && !one.View.Host.MustConfirm,
            "the restored host has the network again and is confirmed"
        );
        Assert.True(two.View.Networks[network].Blocks.ContainsKey(there));
        Assert.False((await one.Join("later", "c1")).Overlaps(there));
    }
}
