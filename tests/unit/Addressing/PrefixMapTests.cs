using CsCheck;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Tests.Unit.Support;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Addressing;

/// <summary>Compares the map with a plain dictionary as the reference model.</summary>
public class PrefixMapTests
{
    private static readonly Gen<Prefix> AnyPrefix = Gen.Select(
        Gen.Byte[0, 15],
        Gen.Int[26, 32],
        Gen.Bool,
        (n, length, v6) =>
            v6
                ? Prefix.Create(Ip.Parse($"2001:db8::{n:x}"), length + 96)
                : Prefix.Create(Ip.Parse($"10.0.0.{n}"), length)
    );

    private static readonly Gen<(Prefix Key, int? Value)> AnyChange = Gen.Select(AnyPrefix, Gen.Int[0, 3])
        .Select((p, v) => (p, v == 0 ? null : (int?)v));

    [Fact]
    public void Map_matches_a_sorted_dictionary_after_random_changes() =>
        AnyChange
            .Array[0, 60]
            .Seeded()
            .Sample(changes =>
            {
                var (map, model) = BuildMapAndModel(changes);
                Assert.Equal(model.OrderBy(e => e.Key), map);
                Assert.Equal((model.Count, model.Count == 0), (map.Count, map.IsEmpty));
                Assert.All(model, e => Assert.Equal(e.Value, map[e.Key]));
            });

    [Fact]
    public void Lookups_find_the_enclosing_prefix_and_the_nested_prefixes() =>
        Gen.Select(AnyChange.Array[0, 60], AnyPrefix)
            .Seeded()
            .Sample(
                (changes, prefix) =>
                {
                    var (map, model) = BuildMapAndModel(changes);
                    var enclosing = model
                        .Where(e => e.Key.Contains(prefix))
                        .OrderByDescending(e => e.Key.Length)
                        .Cast<KeyValuePair<Prefix, int>?>()
                        .FirstOrDefault();
                    Assert.Equal(enclosing, map.FindLongestMatch(prefix));
                    Assert.Equal(
                        model.Where(e => prefix.Contains(e.Key) && e.Key != prefix).OrderBy(e => e.Key),
                        map.GetContained(prefix)
                    );
                }
            );

    [Fact]
    public void FindEndOfRun_returns_the_last_prefix_before_the_first_gap() =>
        Gen.Select(Gen.Int[0, 63].Array[0, 200], Gen.Int[0, 63])
            .Seeded()
            .Sample(
                (numbers, first) =>
                {
                    // Prefix number 63 ends at 255.255.255.255, the very end of the address space.
                    static Prefix Nth(int n) => P("255.255.255.0/24").GetSubnet(30, (ulong)n);
                    var map = numbers.Distinct().ToPrefixMap(Nth, n => n).Add(P("10.0.0.0/30"), 0);
                    var last = first;
                    while (numbers.Contains(first) && numbers.Contains(last + 1))
                        last++;
                    Assert.Equal(Nth(last), map.FindEndOfRun(Nth(first)));
                }
            );

    /// <summary>Compares a map with its ancestor, with a sibling version, and with an unrelated map.</summary>
    [Fact]
    public void ChangedSince_returns_exactly_the_keys_that_differ() =>
        Gen.Select(AnyChange.Array[0, 20], AnyChange.Array[0, 400], AnyChange.Array[0, 20])
            .Seeded()
            .Sample(
                (common, leftChanges, rightChanges) =>
                {
                    var root = BuildMapAndModel(common).Map;
                    var (left, right) = (ApplyChanges(root, leftChanges), ApplyChanges(root, rightChanges));
                    AssertChangedKeys(left, root);
                    AssertChangedKeys(root, left);
                    AssertChangedKeys(left, right);
                    AssertChangedKeys(right, BuildMapAndModel(rightChanges).Map); // no common ancestor
                },
                iter: 300
            );

    [Fact]
    public void ChangedSince_avoids_a_full_scan_for_closely_related_maps()
    {
        var large = Enumerable.Range(0, 100_000).ToPrefixMap(n => P("10.0.0.0/8").GetSubnet(30, (ulong)n), n => n);
        var next = large.SetItem(P("10.0.0.4/30"), -1).Remove(P("10.0.0.8/30"));
        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Equal([P("10.0.0.4/30"), P("10.0.0.8/30")], next.ChangedSince(large));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 100_000);
    }

    [Fact]
    public void Adding_a_duplicate_key_or_reading_a_missing_key_throws()
    {
        var map = PrefixMap<int>.Empty.Add(P("10.0.0.0/24"), 1);
        Assert.Throws<ArgumentException>(() => map.Add(P("10.0.0.0/24"), 2));
        Assert.Throws<KeyNotFoundException>(() => map[P("10.0.0.0/25")]);
        Assert.Same(map, map.Remove(P("10.0.0.0/25")));
    }

    private static void AssertChangedKeys(PrefixMap<int> current, PrefixMap<int> old)
    {
        var expected = current
            .Keys.Union(old.Keys)
            .Where(k => current.ContainsKey(k) != old.ContainsKey(k) || current[k] != old[k]);
        Assert.Equal(expected.Order(), current.ChangedSince(old).Order());
    }

    private static PrefixMap<int> ApplyChanges(PrefixMap<int> map, IEnumerable<(Prefix Key, int? Value)> changes) =>
        changes.Aggregate(map, (m, c) => c.Value is { } value ? m.SetItem(c.Key, value) : m.Remove(c.Key));

    private static (PrefixMap<int> Map, Dictionary<Prefix, int> Plain) BuildMapAndModel(
        (Prefix Key, int? Value)[] changes
    )
    {
        var model = new Dictionary<Prefix, int>();
        foreach (var (key, value) in changes)
        {
            if (value is { } v)
                model[key] = v;
            else
                model.Remove(key);
        }

        return (ApplyChanges(PrefixMap<int>.Empty, changes), model);
    }
}
