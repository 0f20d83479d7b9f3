using IpvlanActors.Domain.Ipam;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Ipam;

public class BlockProbeTests
{
    [Fact]
    public void Conflict_probe_targets_the_first_addresses_of_a_block_and_the_requested_address_once_each()
    {
        var spec = Spec("10.1.0.0/16", "parent=eth0");
        Assert.Equal(
            [I("10.1.0.1"), I("10.1.0.2"), I("10.1.0.3")],
            BlockProbe.SelectAddresses(P("10.1.0.0/30"), I("10.1.0.2"), spec)
        );

        var large = BlockProbe.SelectAddresses(P("10.1.128.0/17"), I("10.1.200.1"), spec).ToList();
        Assert.Equal(BlockProbe.MaxAddresses + 1, large.Count);
        Assert.Equal((I("10.1.128.0"), I("10.1.200.1")), (large[0], large[^1]));
    }

    [Fact]
    public void Gateway_of_a_NAT_network_is_not_probed()
    {
        var spec = Spec("10.1.0.0/24", "parent=eth0 nat=on");
        spec = spec with { Subnets = [spec.Subnets[0] with { Gateway = I("10.1.0.1") }] };
        Assert.Equal([I("10.1.0.2"), I("10.1.0.3")], BlockProbe.SelectAddresses(P("10.1.0.0/30"), null, spec));
    }

    [Fact]
    public void Last_address_of_a_subnet_is_not_probed() =>
        Assert.Equal(
            [I("10.1.0.252"), I("10.1.0.253"), I("10.1.0.254")],
            BlockProbe.SelectAddresses(P("10.1.0.252/30"), null, Spec("10.1.0.0/24", "parent=eth0"))
        );
}
