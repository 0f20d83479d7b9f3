using IpvlanActors.Client;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clients;

[Trait("run", "ci")]
public sealed class ClientUpdateTests : ClientClusterTestBase
{
    [Fact]
    public async Task Client_updates_a_network_and_reads_its_state_on_every_host()
    {
        await CreateWebNetwork();
        var update = new UpdateNetwork("web")
        {
            Options = new Dictionary<string, string> { ["mtu"] = "1400" },
            Revision = 0,
        };

        Assert.Equal(0, (await Client.UpdateNetwork(update with { DryRun = true })).Revision);
        var result = await Client.On("h2").UpdateNetwork(update);

        Assert.Equal((1, new("mtu", null, "1400", "immediate")), (result.Revision, Assert.Single(result.Changes)));
        Assert.Equal(new("h2", "ready", "", "eth0", 0, 1), (await Client.NetworkHosts("web"))[1]);
        var stale = await Assert.ThrowsAsync<IpvlanRefusedException>(() => Client.On("h2").UpdateNetwork(update));
        Assert.Equal("network-differs", stale.Code);
        Assert.Empty(result.PendingHosts);

        await HostNamed("h3").Stop();
        var h3 = HostNamed("h3").View.Host.Id!.Value;
        await Eventually.True(() => HostNamed("h1").ReadModels.IsHostStale(h3), "h3 has left");
        var (h1, expected) = (Client.On("h1"), new PendingHostInfo("h3", "unreachable", "is unreachable"));
        var labelled = new UpdateNetwork("web") { Labels = new Dictionary<string, string> { ["tier"] = "front" } };
        Assert.Equal([expected], (await h1.UpdateNetwork(labelled)).PendingHosts);
        Assert.Equal([expected], (await h1.ApplyNetworks(new([]) { External = ["web"] })).PendingHosts);
        Assert.Equal([expected], (await h1.ChangePolicy(new() { Allow = [new("any", "web")] })).PendingHosts);
    }
}
