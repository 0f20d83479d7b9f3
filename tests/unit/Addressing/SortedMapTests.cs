using CsCheck;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Addressing;

/// <summary>
/// Compares the map with a sorted dictionary as the reference model, using keys with many hash collisions.
/// </summary>
public class SortedMapTests
{
    private static readonly Gen<Key> AnyKey = Gen.Int[0, 60].Select(number => new Key(number));
    private static readonly Gen<(Key Key, int Value)[]> AnyChanges = Gen.Select(AnyKey, Gen.Int[-2, 3])
        .Select((k, v) => (k, v))
        .Array[0, 40];

    [Fact]
    public void Contents_and_differences_match_a_dictionary_after_random_changes() =>
        Gen.Select(AnyChanges, AnyChanges, AnyChanges)
            .Seeded()
            .Sample(
                (first, second, third) =>
                {
                    var start = ApplyChanges(new(SortedMap<Key, int>.Empty, []), first);
                    MapAndModel[] all =
                    [
                        start,
                        ApplyChanges(start, second),
                        ApplyChanges(start, third),
                        ApplyChanges(new(SortedMap<Key, int>.Empty, []), third),
                    ];
                    foreach (var (map, model) in all)
                    {
                        Assert.Equal<IEnumerable<KeyValuePair<Key, int>>>(model, map);
                        Assert.Equal((model.Count, model.Count == 0), (map.Count, map.IsEmpty));
                        foreach (var number in Enumerable.Range(-1, 63))
                        {
                            var key = new Key(number);
                            Assert.Equal(
                                model.TryGetValue(key, out var expected),
                                map.TryGetValue(key, out var actual)
                            );
                            Assert.Equal(expected, actual);
                            Assert.Equal(
                                model.Keys.Where(k => k.Number >= number).Take(1),
                                map.FindCeiling(key) is { } next ? [next.Key] : []
                            );
                        }

                        Assert.All(all, old => Assert.Equal(Differences(model, old.Model), map.ChangedSince(old.Map)));
                    }
                },
                iter: 100
            );

    [Fact]
    public void ChangedSince_skips_unchanged_subtrees()
    {
        const int ItemCount = 5_000;
        var map = Enumerable.Range(0, ItemCount).ToSortedMap(n => new Key(n), n => n);
        var next = map.SetItem(new(77), -1).Remove(new(4_000)).Add(new(ItemCount), 1);
        var before = SortedMap.VisitedCount;
        Assert.Equal([77, 4_000, ItemCount], next.ChangedSince(map).Select(k => k.Number));
        Assert.InRange(SortedMap.VisitedCount - before, 3, 300);
        Assert.Same(map, map.Remove(new(-1)));
    }

    private static MapAndModel ApplyChanges(MapAndModel from, (Key Key, int Value)[] changes)
    {
        var (map, model) = (from.Map, new SortedDictionary<Key, int>(from.Model));
        foreach (var (key, value) in changes)
        {
            if (value < 0)
                model.Remove(key);
            else
                model[key] = value;
            map = value < 0 ? map.Remove(key) : map.SetItem(key, value);
        }

        return new(map, model);
    }

    private static IEnumerable<Key> Differences(SortedDictionary<Key, int> current, SortedDictionary<Key, int> old) =>
        current
            .Keys.Union(old.Keys)
            .Order()
            .Where(k =>
                !current.TryGetValue(k, out var newValue)
                || !old.TryGetValue(k, out var oldValue)
                || newValue != oldValue
            );

    private sealed record MapAndModel(SortedMap<Key, int> Map, SortedDictionary<Key, int> Model);

    /// <summary>A key whose hash code collides for all multiples of three.</summary>
    private readonly record struct Key(int Number) : IComparable<Key>
    {
        public int CompareTo(Key other) => Number.CompareTo(other.Number);

        public override int GetHashCode() => Number % 3 == 0 ? 7 : Number;
    }
}
