using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Document;

/// <summary>
/// Verifies that packets to unallocated addresses of an L3 network are not sent to the host's default gateway.
/// </summary>
public class UnownedAddressTests(SingleHostFixture fixture) : SingleHostTestBase(fixture)
{
    [LabFact]
    public async Task Unallocated_address_triggers_neighbour_lookup_on_the_parent_only_for_IPv4()
    {
        await Host.CreateNetwork(
            "--subnet=10.9.0.0/24 --subnet=2001:db8:9::/64 -o parent=eth0 -o ipvlan_mode=l3 routed"
        );
        var container = await Host.RunContainer("routed");
        await container.AssertCannotPing("10.9.0.99", "2001:db8:9::99");
        var neighbours = (await Host.Namespace.Run("ip", "neigh", "show", "dev", "eth0")).EnsureSuccess().Out;
        Assert.Contains("10.9.0.99", neighbours, StringComparison.Ordinal);
        Assert.DoesNotContain("2001:db8:9::99", neighbours, StringComparison.Ordinal);
    }
}
