using CsCheck;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Tests.Unit.Support;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Networks;

/// <summary>Verifies that indexed prefix lookups return the same results as a linear scan.</summary>
public class DisjointPrefixSetTests
{
    /// <summary>Generates prefixes in a narrow range so that overlaps are likely.</summary>
    private static readonly Gen<Prefix> NearbyPrefix = Gen.OneOf(
        Gen.Select(Gen.UInt[0, 255], Gen.Int[20, 32])
            .Select((bits, length) => Prefix.Create(Ip.FromBits(0, 0x0A010000 | (bits << 4), IpFamily.V4), length)),
        Gen.Select(Gen.ULong[0, 63], Gen.Int[118, 128])
            .Select((bits, length) => Prefix.Create(Ip.FromBits(0x20010DB8_00000000, bits << 2, IpFamily.V6), length))
    );

    [Fact]
    public void Lookups_match_a_linear_scan() =>
        Gen.Select(NearbyPrefix.Array[0, 30], NearbyPrefix.Array[0, 10], AnyIp).Seeded().Sample(Compare, iter: 3000);

    private static void Compare(Prefix[] prefixes, Prefix[] others, Ip ip)
    {
        var (prefixSet, model) = (new DisjointPrefixSet(), new List<Prefix>());
        foreach (var prefix in prefixes)
        {
            var overlapping = model.FindIndex(prefix.Overlaps);
            Assert.Equal(overlapping < 0 ? null : model[overlapping], prefixSet.FindOverlapping(prefix));
            if (overlapping >= 0)
                continue;
            model.Add(prefix);
            prefixSet.Add(prefix);
        }

        Assert.Equal(model, prefixSet.All);
        foreach (var other in others)
        {
            Assert.Equal(First(model, other.Contains), prefixSet.FindFirstWithin(other));
            Assert.Equal(First(model, p => p.Contains(other.Last)), prefixSet.FindContaining(other.Last));
        }

        Assert.Equal(First(model, p => p.Contains(ip)), prefixSet.FindContaining(ip));
    }

    /// <summary>Regression test: a quadratic overlap check took a minute and blocked all other requests.</summary>
    [Fact]
    public void Fifty_thousand_subnets_are_parsed_within_ten_seconds()
    {
        var started = ThreadCpuTime.GetSeconds();
        var refusals = new List<Refusal>();
        var texts = Enumerable.Range(0, 50_000).Select(n => $"10.{n / 250}.{n % 250}.0/24");
        var subnets = SubnetReader.ReadPrefixes([.. texts], refusals);
        Assert.Equal((50_000, 0), (subnets.All.Count, refusals.Count));
        Assert.InRange(ThreadCpuTime.GetSeconds() - started, 0, 10);
    }

    private static Prefix? First(List<Prefix> prefixes, Predicate<Prefix> predicate) =>
        prefixes.FindIndex(predicate) is var at and >= 0 ? prefixes[at] : null;
}
