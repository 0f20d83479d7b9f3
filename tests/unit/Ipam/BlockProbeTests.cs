using System.Collections.Immutable;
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
    public void Last_address_of_a_subnet_is_not_probed() =>
        Assert.Equal(
            [I("10.1.0.252"), I("10.1.0.253"), I("10.1.0.254")],
            BlockProbe.SelectAddresses(P("10.1.0.252/30"), null, Spec("10.1.0.0/24", "parent=eth0"))
        );

    [Theory]
    [InlineData(3, "aa aa aa", 0)] // a router replies for every address
    [InlineData(3, "aa aa bb", 3)]
    [InlineData(4, "aa aa aa", 3)] // one probe got no reply, so the device is not a router
    [InlineData(2, "aa aa", 2)] // too few probes to identify a router
    public void Device_that_replies_for_every_address_is_ignored(int probeCount, string macs, int inUse)
    {
        var replies = macs.Split(' ')
            .Select((mac, n) => (Ip: I($"10.1.0.{n + 1}"), mac))
            .ToImmutableDictionary(a => a.Ip, a => a.mac);
        Assert.Equal(inUse, BlockProbe.GetAddressesInUse(replies, probeCount).Count);
    }
}
