using CsCheck;
using IpvlanActors.Domain.Routes;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Routes;

/// <summary>Compares the map with a standard dictionary, using keys with many hash collisions.</summary>
public class HashMapTests
{
    private static readonly Gen<Key> AnyKey = Gen.Select(Gen.Int[0, 40], Gen.Int[0, 4])
        .Select(
            (number, spread) =>
                new Key(
                    number,
                    spread switch
                    {
                        0 => 0,
                        1 => number & 1,
                        2 => (number & 3) << 30,
                        3 => (number << 5) | 7,
                        _ => number * 0x2545F491,
                    }
                )
        );

    private static readonly Gen<(Key Key, int Value)[]> AnyChanges = Gen.Select(AnyKey, Gen.Int[-2, 3])
        .Select((k, v) => (k, v))
        .Array[0, 60];

    [Fact]
    public void Changes_match_a_dictionary_and_leave_earlier_versions_intact() =>
        AnyChanges
            .Array[0, 4]
            .Seeded()
            .Sample(
                steps =>
                {
                    var (map, model) = (HashMap<Key, int>.Empty, new Dictionary<Key, int>());
                    var snapshots = new List<(HashMap<Key, int> Map, Dictionary<Key, int> Plain)>();
                    foreach (var changes in steps)
                    {
                        var builder = map.ToBuilder();
                        foreach (var (index, (key, value)) in changes.Index())
                        {
                            if (value < 0)
                                Assert.Equal(model.Remove(key), builder.Remove(key));
                            else
                                builder[key] = model[key] = value;
                            Assert.True(
                                model.TryGetValue(key, out var expected) == builder.TryGetValue(key, out var actual)
                                    && expected == actual
                                    && model.Count == builder.Count
                            );
                            if (index == 20)
                                snapshots.Add((builder.ToImmutable(), [with(model)])); // the builder remains in use
                        }

                        map = builder.ToImmutable();
                        snapshots.Add((map, [with(model)]));
                    }

                    Assert.All(snapshots, e => AssertEquivalent(e.Plain, e.Map));
                },
                iter: 300
            );

    private static void AssertEquivalent(Dictionary<Key, int> model, HashMap<Key, int> map)
    {
        Assert.Equal((model.Count, model.Count == 0), (map.Count, map.IsEmpty));
        Assert.True(map.ToHashSet().SetEquals(model));
        Assert.True(model.All(p => map[p.Key] == p.Value));
        Assert.False(map.ContainsKey(new(-1, 0)));
    }

    private readonly record struct Key(int Number, int Hash)
    {
        public override int GetHashCode() => Hash;
    }
}
