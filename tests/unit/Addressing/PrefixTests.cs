using CsCheck;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Tests.Unit.Support;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Addressing;

public class PrefixTests
{
    [Theory]
    [InlineData("172.16.50.0/22", "172.16.48.0/22")]
    [InlineData("10.1.100.0/16", "10.1.0.0/16")]
    [InlineData("10.1.2.3/0", "0.0.0.0/0")]
    [InlineData("10.1.2.3/32", "10.1.2.3/32")]
    [InlineData("2001:db8::ffff/64", "2001:db8::/64")]
    [InlineData("2001:db8::ffff/128", "2001:db8::ffff/128")]
    [InlineData("ffff::1/0", "::/0")]
    public void Host_bits_are_masked_by_Parse_and_rejected_by_TryParseExact(string text, string masked)
    {
        var prefix = Prefix.Parse(text);
        Assert.Equal(masked, prefix.ToString());
        Assert.True(Prefix.TryParseExact(masked, out var exact));
        Assert.Equal(prefix, exact);
        Assert.Equal(text == masked, Prefix.TryParseExact(text, out _));
    }

    [Theory]
    [InlineData(null)]
    [InlineData("")]
    [InlineData("10.1.0.0")]
    [InlineData("10.1.0.0/")]
    [InlineData("/16")]
    [InlineData("10.1.0.0/33")]
    [InlineData("10.1.0.0/-1")]
    [InlineData("10.1.0.0/+1")]
    [InlineData("10.1.0.0/ 1")]
    [InlineData("10.1.0.0/1 ")]
    [InlineData("10.1.0.0/255.255.0.0")]
    [InlineData("10.1/16")]
    [InlineData("2001:db8::/129")]
    [InlineData("2001:db8::/4294967296")]
    [InlineData("2001:db8::/64/64")]
    public void Malformed_prefix_is_rejected(string? text)
    {
        Assert.False(Prefix.TryParse(text, out _));
        Assert.False(Prefix.TryParseExact(text, out _));
        if (text is not null)
            Assert.Throws<FormatException>(() => Prefix.Parse(text));
    }

    [Theory]
    [InlineData("0.0.0.0/0", "0.0.0.0", "255.255.255.255", 32)]
    [InlineData("10.1.0.0/16", "10.1.0.0", "10.1.255.255", 16)]
    [InlineData("10.1.0.0/31", "10.1.0.0", "10.1.0.1", 1)]
    [InlineData("10.1.0.1/32", "10.1.0.1", "10.1.0.1", 0)]
    [InlineData("255.255.255.255/32", "255.255.255.255", "255.255.255.255", 0)]
    [InlineData("::/0", "::", "ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff", 128)]
    [InlineData("2001:db8::/64", "2001:db8::", "2001:db8::ffff:ffff:ffff:ffff", 64)]
    [InlineData("2001:db8::/127", "2001:db8::", "2001:db8::1", 1)]
    [InlineData("2001:db8::1/128", "2001:db8::1", "2001:db8::1", 0)]
    public void A_prefix_has_a_first_and_a_last_address(string text, string first, string last, int hostBits)
    {
        var prefix = Prefix.Parse(text);
        Assert.Equal((first, last, hostBits), (prefix.First.ToString(), prefix.Last.ToString(), prefix.HostBits));
        Assert.Equal(hostBits == 0, prefix.IsSingle);
        Assert.Equal(prefix.Length == 0, prefix.IsDefault);
        Assert.True(prefix.Contains(prefix.First) && prefix.Contains(prefix.Last) && prefix.Contains(prefix));
    }

    [Theory]
    [InlineData("10.1.0.0/16", "10.1.2.0/24", true, true)]
    [InlineData("10.1.2.0/24", "10.1.0.0/16", false, true)]
    [InlineData("10.1.0.0/16", "10.1.0.0/16", true, true)]
    [InlineData("10.1.0.0/24", "10.1.1.0/24", false, false)]
    [InlineData("0.0.0.0/0", "255.255.255.255/32", true, true)]
    [InlineData("0.0.0.0/0", "::/0", false, false)]
    [InlineData("::/0", "2001:db8::1/128", true, true)]
    [InlineData("2001:db8::/127", "2001:db8::2/127", false, false)]
    public void Contains_and_Overlaps_distinguish_nested_from_disjoint_prefixes(
        string left,
        string right,
        bool contains,
        bool overlaps
    )
    {
        var (a, b) = (Prefix.Parse(left), Prefix.Parse(right));
        Assert.Equal((contains, overlaps, overlaps), (a.Contains(b), a.Overlaps(b), b.Overlaps(a)));
    }

    [Fact]
    public void CountSubnets_and_GetSubnet_count_and_index_subprefixes()
    {
        Assert.Equal(1024UL, Prefix.Parse("10.1.0.0/16").CountSubnets(26));
        Assert.Equal(1UL, Prefix.Parse("10.1.0.0/16").CountSubnets(16));
        Assert.Equal(1UL << 58, Prefix.Parse("2001:db8::/64").CountSubnets(122));
        Assert.Equal(1UL << 63, Prefix.Parse("2001:db8::/64").CountSubnets(127));
        Assert.Equal(ulong.MaxValue, Prefix.Parse("2001:db8::/64").CountSubnets(128));
        Assert.Equal(ulong.MaxValue, Prefix.Parse("::/0").CountSubnets(128));
        Assert.Equal("10.1.0.64/26", Prefix.Parse("10.1.0.0/16").GetSubnet(26, 1).ToString());
        Assert.Equal("10.1.255.192/26", Prefix.Parse("10.1.0.0/16").GetSubnet(26, 1023).ToString());
        Assert.Equal("255.255.255.255/32", Prefix.Parse("0.0.0.0/0").GetSubnet(32, uint.MaxValue).ToString());
        Assert.Equal("0.0.0.0/0", Prefix.Parse("0.0.0.0/0").GetSubnet(0, 0).ToString());
        Assert.Equal("::/0", Prefix.Parse("::/0").GetSubnet(0, 0).ToString());
        Assert.Equal("2001:db8::40/122", Prefix.Parse("2001:db8::/64").GetSubnet(122, 1).ToString());
    }

    [Fact]
    public void Prefix_length_out_of_range_for_the_family_throws()
    {
        Assert.Throws<ArgumentOutOfRangeException>(() => Prefix.Create(Ip.Parse("10.0.0.0"), 33));
        Assert.Throws<ArgumentOutOfRangeException>(() => Prefix.Create(Ip.Parse("::"), 129));
        Assert.Throws<ArgumentOutOfRangeException>(() => Prefix.Create(Ip.Parse("10.0.0.0"), -1));
    }

    [Fact]
    public void Prefix_sorts_before_the_prefixes_it_contains()
    {
        string[] ordered = ["9.0.0.0/8", "10.0.0.0/8", "10.0.0.0/16", "10.0.0.0/32", "10.0.1.0/24", "::/0", "::/128"];
        Assert.Equal(ordered, ordered.Reverse().Select(t => Prefix.Parse(t)).Order().Select(p => p.ToString()));
        Assert.True(Prefix.Parse("10.0.0.0/8") < Prefix.Parse("10.0.0.0/9"));
        Assert.True(Prefix.Parse("10.0.0.0/9") > Prefix.Parse("10.0.0.0/8"));
        Assert.True(Prefix.Parse("10.0.0.0/8") <= Prefix.Parse("10.0.0.0/8"));
        Assert.True(Prefix.Parse("10.0.0.0/8") >= Prefix.Parse("10.0.0.0/8"));
    }

    [Fact]
    public void Prefix_round_trips_through_text() =>
        AnyPrefix
            .Seeded()
            .Sample(prefix =>
            {
                Assert.Equal(prefix, Prefix.Parse(prefix.ToString()));
                Assert.True(Prefix.TryParseExact(prefix.ToString(), out _));
            });

    [Fact]
    public void Prefix_contains_exactly_the_addresses_that_mask_to_it() =>
        Gen.Select(AnyPrefix, AnyIp)
            .Seeded()
            .Sample(
                (prefix, ip) =>
                    Assert.Equal(
                        ip.Family == prefix.Family && Prefix.Create(ip, prefix.Length) == prefix,
                        prefix.Contains(ip)
                    )
            );

    [Fact]
    public void Two_prefixes_overlap_exactly_when_one_contains_the_other() =>
        Gen.Select(AnyPrefix, AnyPrefix)
            .Seeded()
            .Sample((a, b) => Assert.Equal(a.Contains(b) || b.Contains(a), a.Overlaps(b)));

    [Fact]
    public void Wider_prefix_contains_a_narrower_one_but_not_the_reverse() =>
        Gen.Select(AnyIp, Gen.Int[0, 128], Gen.Int[0, 128])
            .Seeded()
            .Sample(
                (ip, a, b) =>
                {
                    var (wide, narrow) = (Math.Min(a, b) % (ip.BitWidth + 1), Math.Max(a, b) % (ip.BitWidth + 1));
                    (wide, narrow) = (Math.Min(wide, narrow), Math.Max(wide, narrow));
                    Assert.True(Prefix.Create(ip, wide).Contains(Prefix.Create(ip, narrow)));
                    Assert.Equal(wide == narrow, Prefix.Create(ip, narrow).Contains(Prefix.Create(ip, wide)));
                }
            );

    [Fact]
    public void Subprefixes_are_contiguous_and_cover_the_prefix() =>
        Gen.Select(AnyPrefix, Gen.Int[0, 12], Gen.ULong)
            .Seeded()
            .Sample(
                (prefix, bits, any) =>
                {
                    var length = Math.Min(prefix.Length + bits, prefix.First.BitWidth);
                    var n = any % prefix.CountSubnets(length);
                    var part = prefix.GetSubnet(length, n);
                    Assert.True(prefix.Contains(part));
                    Assert.Equal(part, Prefix.Create(part.Last, length));
                    if (n + 1 < prefix.CountSubnets(length))
                        Assert.Equal(part.Last.Offset(1), prefix.GetSubnet(length, n + 1).First);
                    else
                        Assert.Equal(prefix.Last, part.Last);
                }
            );
}
