using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Document;

/// <summary>
/// Verifies that packets to unallocated addresses of an L3 network are not sent to the host's default gateway.
/// </summary>
public class UnownedAddressTests(OneHost fixture) : OnOneHost(fixture)
{
    [LabFact]
    public async Task Unallocated_address_triggers_neighbour_lookup_on_the_parent_only_for_IPv4()
    {
        await Host.Create("--subnet=10.9.0.0/24 --subnet=2001:db8:9::/64 -o parent=eth0 -o ipvlan_mode=l3 routed");
        var container = await Host.Run("routed");
        await container.CannotPing("10.9.0.99", "2001:db8:9::99");
        var neighbours = (await Host.Space.Run("ip", "neigh", "show", "dev", "eth0")).Must().Out;
        Assert.Contains("10.9.0.99", neighbours, StringComparison.Ordinal);
        Assert.DoesNotContain("2001:db8:9::99", neighbours, StringComparison.Ordinal);
    }
}
