using CsCheck;
using IpvlanActors.Domain.Addressing;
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
            .Sample(
                (first, second, third) =>
                {
                    var start = Change(new(SortedMap<Key, int>.Empty, []), first);
                    Both[] all =
                    [
                        start,
                        Change(start, second),
                        Change(start, third),
                        Change(new(SortedMap<Key, int>.Empty, []), third),
                    ];
                    foreach (var (map, plain) in all)
                    {
                        Assert.Equal<IEnumerable<KeyValuePair<Key, int>>>(plain, map);
                        Assert.Equal((plain.Count, plain.Count == 0), (map.Count, map.IsEmpty));
                        foreach (var number in Enumerable.Range(-1, 63))
                        {
                            var key = new Key(number);
                            Assert.Equal(plain.TryGetValue(key, out var right), map.TryGetValue(key, out var found));
                            Assert.Equal(right, found);
                            Assert.Equal(
                                plain.Keys.Where(k => k.Number >= number).Take(1),
                                map.FindCeiling(key) is { } next ? [next.Key] : []
                            );
                        }

                        Assert.All(all, old => Assert.Equal(Differences(plain, old.Plain), map.ChangedSince(old.Map)));
                    }
                },
                iter: 500
            );

    [Fact]
    public void ChangedSince_skips_unchanged_subtrees()
    {
        const int Many = 5_000;
        var map = Enumerable.Range(0, Many).ToSortedMap(n => new Key(n), n => n);
        var next = map.SetItem(new(77), -1).Remove(new(4_000)).Add(new(Many), 1);
        var before = SortedMap.VisitedCount;
        Assert.Equal([77, 4_000, Many], next.ChangedSince(map).Select(k => k.Number));
        Assert.InRange(SortedMap.VisitedCount - before, 3, 300);
        Assert.Same(map, map.Remove(new(-1)));
    }

    private static Both Change(Both from, (Key Key, int Value)[] changes)
    {
        var (map, plain) = (from.Map, new SortedDictionary<Key, int>(from.Plain));
        foreach (var (key, value) in changes)
        {
            if (value < 0)
                plain.Remove(key);
            else
                plain[key] = value;
            map = value < 0 ? map.Remove(key) : map.SetItem(key, value);
        }

        return new(map, plain);
    }

    private static IEnumerable<Key> Differences(SortedDictionary<Key, int> now, SortedDictionary<Key, int> old) =>
        now
            .Keys.Union(old.Keys)
            .Order()
            .Where(k => !now.TryGetValue(k, out var one) || !old.TryGetValue(k, out var other) || one != other);

    private sealed record Both(SortedMap<Key, int> Map, SortedDictionary<Key, int> Plain);

    /// <summary>A key whose hash code collides for all multiples of three.</summary>
    private readonly record struct Key(int Number) : IComparable<Key>
    {
        public int CompareTo(Key other) => Number.CompareTo(other.Number);

        public override int GetHashCode() => Number % 3 == 0 ? 7 : Number;
    }
}
