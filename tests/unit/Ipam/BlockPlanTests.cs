using CsCheck;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Tests.Unit.Support;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Ipam;

public class BlockPlanTests
{
    [Theory]
    [InlineData("10.1.0.0/16", "", 26)]
    [InlineData("10.1.0.0/22", "", 26)]
    [InlineData("10.1.0.0/24", "", 28)]
    [InlineData("10.1.0.0/29", "", 32)]
    [InlineData("10.1.0.0/31", "", 32)]
    [InlineData("10.1.0.1/32", "", 32)]
    [InlineData("2001:db8::/64", "", 122)]
    [InlineData("2001:db8::/120", "", 124)]
    [InlineData("2001:db8::/127", "", 128)]
    [InlineData("10.1.0.0/16", "block_size=20", 20)]
    [InlineData("10.1.0.0/16", "block_size=16", 16)]
    [InlineData("10.1.0.0/16", "block_size6=100", 26)]
    [InlineData("2001:db8::/64", "block_size6=100 block_size=20", 100)]
    public void Block_length_is_the_configured_one_or_derived_from_the_subnet(string subnet, string options, int length)
    {
        var spec = Spec(subnet, options);
        Assert.Equal(length, BlockPlan.GetPrefixLength(spec.Subnets[0], spec.Settings));
    }

    [Fact]
    public void Block_size_is_capped_at_the_size_of_an_automatically_chosen_subnet()
    {
        var spec = Spec("", "block_size=8").WithDefaultSubnet(P("172.18.0.0/16"));
        Assert.Equal(P("172.18.0.0/16"), BlockPlan.FindFirstFree(spec.Subnets[0], spec.Settings, _ => false));
    }

    [Fact]
    public void GetBlock_returns_the_block_containing_the_address()
    {
        var spec = Spec("10.1.0.0/16");
        Assert.Equal(P("10.1.7.64/26"), BlockPlan.GetBlock(I("10.1.7.99"), spec.Subnets[0], spec.Settings));
    }

    [Theory]
    [InlineData("10.1.0.0/30", "10.1.0.2/32", 1)]
    [InlineData("10.1.0.0/29", "10.1.0.2/32 10.1.0.3/32 10.1.0.4/32 10.1.0.5/32 10.1.0.6/32", 5)]
    [InlineData("10.1.0.0/31", "10.1.0.0/32 10.1.0.1/32", 2)]
    [InlineData("10.1.0.0/32", "10.1.0.0/32", 1)]
    [InlineData("2001:db8::/127", "2001:db8::/128 2001:db8::1/128", 2)]
    [InlineData("2001:db8::/126", "2001:db8::2/128 2001:db8::3/128", 2)]
    public void Blocks_without_allocatable_addresses_are_skipped(string subnet, string blocks, int count)
    {
        var all = ClaimAllBlocks(Request(subnet));
        Assert.Equal(blocks, string.Join(' ', all));
        Assert.Equal(count, all.Count);
    }

    [Fact]
    public void IP_range_restricts_the_available_blocks()
    {
        Assert.Equal(
            "10.1.0.64/28 10.1.0.80/28",
            string.Join(' ', ClaimAllBlocks(Request("10.1.0.0/24") with { Ranges = ["10.1.0.64/27"] }))
        );
        Assert.Equal(
            "10.1.0.64/28",
            string.Join(' ', ClaimAllBlocks(Request("10.1.0.0/24") with { Ranges = ["10.1.0.68/30"] }))
        );
        Assert.Equal("", string.Join(' ', ClaimAllBlocks(Request("10.1.0.0/24") with { Ranges = ["10.1.0.255/32"] })));
        Assert.Equal(
            "",
            string.Join(
                ' ',
                ClaimAllBlocks(Request("10.1.0.0/24", gateways: "10.1.0.9") with { Ranges = ["10.1.0.9/32"] })
            )
        );
    }

    [Fact]
    public void Search_for_a_free_block_skips_consecutive_owned_blocks_in_one_step()
    {
        var (spec, lookups) = (Spec("10.0.0.0/8"), 0);
        var owned = Enumerable.Range(0, 90_000).ToPrefixMap(n => P("10.0.0.0/8").GetSubnet(26, (ulong)n), n => n);
        var free = BlockPlan.FindFirstFree(
            spec.Subnets[0],
            spec.Settings,
            b => ++lookups > 0 && owned.ContainsKey(b),
            owned.FindEndOfRun
        );
        Assert.Equal((P("10.0.0.0/8").GetSubnet(26, 90_000), 2), (free!.Value, lookups));
    }

    [Fact]
    public void Subnet_of_256_addresses_is_split_into_16_blocks() =>
        Assert.Equal(16, ClaimAllBlocks(Request("10.1.0.0/24")).Count);

    [Fact]
    public void Blocks_at_the_end_of_the_address_space_do_not_overflow()
    {
        var last = new SubnetSpec(P("255.255.255.252/30"), null, null, Spec("10.1.0.0/24").Subnets[0].Reserved, false);
        Assert.Equal(2, ClaimAllBlocks(last, NetworkSettings.Default).Count);
        var last6 = last with { Prefix = P("ffff:ffff:ffff:ffff:ffff:ffff:ffff:fffc/126") };
        Assert.Equal(3, ClaimAllBlocks(last6, NetworkSettings.Default).Count);
    }

    [Fact]
    public void Blocks_are_distinct_inside_their_subnet_and_have_allocatable_addresses() =>
        Gen.Select(Gen.Int[20, 32], Gen.Int[0, 8], Gen.Int[20, 32], Gen.UInt)
            .Seeded()
            .Sample(
                (length, bits, range, any) =>
                {
                    var subnet = Prefix.Create(Ip.FromBits(0, 0x0A000000u | (any & 0xFFFFFF), IpFamily.V4), length);
                    var within = Prefix.Create(subnet.First, Math.Max(range, length));
                    var request = Request(subnet.ToString(), $"block_size={Math.Min(length + bits, 32)}") with
                    {
                        Ranges = [within.ToString()],
                    };
                    var spec = Spec(request);
                    var blocks = ClaimAllBlocks(request);
                    Assert.Equal(blocks.Order().Distinct(), blocks);
                    foreach (var block in blocks)
                    {
                        Assert.True(subnet.Contains(block) && block.Overlaps(within));
                        var scene = new Networks.HostNetworkScene(spec).WithBlocks(block.ToString());
                        Assert.Single(scene.Allocate('1'));
                    }
                },
                iter: 200
            );

    private static List<Prefix> ClaimAllBlocks(NetworkRequest request)
    {
        var spec = Spec(request);
        return ClaimAllBlocks(spec.Subnets[0], spec.Settings);
    }

    private static List<Prefix> ClaimAllBlocks(SubnetSpec subnet, NetworkSettings settings)
    {
        var owned = new List<Prefix>();
        while (BlockPlan.FindFirstFree(subnet, settings, owned.Contains) is { } block && owned.Count < 300)
            owned.Add(block);
        return owned;
    }
}
