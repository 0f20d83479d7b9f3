using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Runtime.State;
using IpvlanActors.Tests.Unit.Dns;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

public sealed class WaitUntilTests
{
    [Fact]
    public async Task Wait_for_a_network_ends_when_another_host_publishes_its_name_in_Docker()
    {
        var zone = new TestZone();
        var wait = zone.Models.WaitUntil(
            () => ReferenceResolver.ResolveNetwork("shop_default", zone.Models).Refusal is null,
            Timeout.InfiniteTimeSpan
        );
        Assert.False(wait.IsCompleted);

        zone.Publish(Domains.HostB, DirectoryItems.SetNetworkName(zone.Shop, "shop_default"));

        Assert.True(await wait.WaitAsync(TimeSpan.FromSeconds(30)));
    }
}
