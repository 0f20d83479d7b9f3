using CsCheck;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Tests.Unit.Support;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Ipam;

public class DefaultPoolsTests
{
    /// <summary>Address ranges that other software uses by default.</summary>
    private static readonly Prefix[] ThirdPartyRanges =
    [
        .. Enumerable.Range(17, 15).Select(n => P($"172.{n}.0.0/16")), // Docker bridge networks
        P("192.168.0.0/16"),
        P("10.0.0.0/16"), // the first 256 networks of a swarm
        P("10.88.0.0/15"), // Podman's first networks
        P("10.96.0.0/12"), // Kubernetes services and pods
        P("10.244.0.0/16"),
        P("10.42.0.0/15"),
        P("100.64.0.0/10"), // carrier-grade NAT and VPNs
    ];

    [Fact]
    public void Search_for_a_small_subnet_skips_a_large_network_in_one_step()
    {
        var pools = new DefaultPools([new(P("fd00::/48"), 64)]).WithSize(126);
        Assert.Equal(
            P("fd00:0:0:1::4/126"),
            pools.FindFirstFree(IpFamily.V6, [P("fd00::/64"), P("fd00:0:0:1::1/128")])
        );
        Assert.Null(pools.FindFirstFree(IpFamily.V6, [P("fd00::/49"), P("fd00:0:0:8000::/49")]));
    }

    [Fact]
    public void Default_pools_avoid_ranges_used_by_other_software()
    {
        var taken = new List<Prefix>();
        while (DefaultPools.Standard.FindFirstFree(IpFamily.V4, taken) is { } pool)
            taken.Add(pool);
        Assert.Equal(64 + 16, taken.Count);
        Assert.Equal(
            ["10.64.0.0/18", "10.64.64.0/18", "172.16.0.0/20", "172.16.240.0/20"],
            new[] { taken[0], taken[1], taken[64], taken[^1] }.Select(p => p.ToString())
        );
        Assert.All(taken, pool => Assert.DoesNotContain(ThirdPartyRanges, pool.Overlaps));
    }

    [Theory]
    [InlineData("10.64.63.255/32", "10.64.64.0/18")]
    [InlineData("10.0.0.0/8", "172.16.0.0/20")]
    [InlineData("192.168.1.0/24", "10.64.0.0/18")]
    [InlineData("0.0.0.0/0", null)]
    [InlineData("::/0", "10.64.0.0/18")]
    public void Overlapping_pool_is_skipped(string taken, string? free) =>
        Assert.Equal(free, DefaultPools.Standard.FindFirstFree(IpFamily.V4, [P(taken)])?.ToString());

    [Fact]
    public void Selected_pool_never_overlaps_a_prefix_in_use() =>
        AnyPrefix
            .Array[0, 30]
            .Seeded()
            .Sample(taken =>
                Assert.True(
                    DefaultPools.Standard.FindFirstFree(IpFamily.V4, taken) is not { } pool || !taken.Any(pool.Overlaps)
                )
            );

    [Fact]
    public void IPv6_pools_come_from_a_host_specific_prefix()
    {
        var (a, b) = (DefaultPools.Create(HostA, []), DefaultPools.Create(HostB, []));
        var first = a.FindFirstFree(IpFamily.V6, [])!.Value;
        Assert.Equal((true, 64), (P("fd00::/8").Contains(first), first.Length));
        Assert.Equal(first, DefaultPools.Create(HostA, []).FindFirstFree(IpFamily.V6, []));
        Assert.NotEqual(
            Prefix.Create(first.First, 48),
            Prefix.Create(b.FindFirstFree(IpFamily.V6, [])!.Value.First, 48)
        );
        var second = a.FindFirstFree(IpFamily.V6, [first])!.Value;
        Assert.Equal((Prefix.Create(first.First, 48), false), (Prefix.Create(second.First, 48), second == first));
    }

    [Fact]
    public void Configured_pools_replace_the_defaults_of_their_family()
    {
        var pools = DefaultPools.Create(HostA, [Pool("10.9.0.0/16 size 24")]);
        Assert.Equal("10.9.0.0/24", pools.FindFirstFree(IpFamily.V4, []).ToString());
        Assert.Null(pools.FindFirstFree(IpFamily.V4, [P("10.9.0.0/16")]));
        Assert.NotNull(pools.FindFirstFree(IpFamily.V6, []));
        Assert.Equal(
            "fd12:3456:789a::/64",
            DefaultPools.Create(HostA, [Pool("fd12:3456:789a::/48 size 64")]).FindFirstFree(IpFamily.V6, []).ToString()
        );
    }

    [Theory]
    [InlineData("")]
    [InlineData("10.64.0.0/12")]
    [InlineData("10.64.0.0/12 18")]
    [InlineData("10.64.0.0/12 size 11")]
    [InlineData("10.64.0.0/12 size 31")]
    [InlineData("10.64.0.1/12 size 18")]
    [InlineData("fd00::/48 size 127")]
    public void Malformed_pool_is_rejected(string text) => Assert.False(SubnetPool.TryParse(text, out _));

    private static SubnetPool Pool(string text) => SubnetPool.TryParse(text, out var pool) ? pool.Value : default;
}
