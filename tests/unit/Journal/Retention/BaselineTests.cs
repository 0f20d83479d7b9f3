using System.Collections;
using System.Reflection;
using CsCheck;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Journal;
using IpvlanActors.Tests.Unit.Deciding;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Journal.Retention;

/// <summary>
/// A baseline discards its events, so it must store every field. These tests find the fields by reflection, and
/// fail if a new one is not stored, or if no generated history sets it.
/// </summary>
public sealed class BaselineTests
{
    private const BindingFlags Fields = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    [Fact]
    public void Registry_baseline_stores_every_field() =>
        AssertExact<RegistryDecider, RegistryCommand, RegistryEvent, RegistryState>(Any.RegistryEvent, state =>
            ((RegistryBaseline)RoundTrip(new RegistryBaseline(EventSamples.At, state))).State
        );

    [Fact]
    public void Network_baseline_stores_every_field() =>
        AssertExact<NetworkDecider, NetworkCommand, NetworkEvent, NetworkState>(Any.NetworkEvent, state =>
            ((OwnershipBaseline)RoundTrip(new OwnershipBaseline(EventSamples.At, state))).State
        );

    [Fact]
    public void Stored_network_IDs_can_be_found_added_and_removed()
    {
        NetworkId[] ids = [.. "f0a3".Select(digit => NetworkId.Parse(new(digit, 32)))];
        var stored = NetworkIdSet.FromBytes(NetworkIdSet.Empty.Add(ids[0]).Add(ids[1]).Add(ids[2]).ToBytes());

        var changed = stored.Add(ids[3]).Add(ids[1]).Remove(ids[0]);

        Assert.Equal([true, true, true, false], ids.Select(stored.Contains));
        Assert.Equal(ids[1..].Order(), changed.Order());
        Assert.Throws<FormatException>(() => NetworkIdSet.FromBytes(new byte[32]));
    }

    /// <summary>Returns a registry's state in which most fields are set. Its stored form is pinned.</summary>
    internal static RegistryState CreateRegistry(Stamp at, NetworkId network, NetworkSpec spec)
    {
        var (other, removed) = (new HostId(new(2, 0, 0, new byte[8])), NetworkId.Parse(new('d', 32)));
        RegistryEvent[] events =
        [
            new ClusterFounded(at, other.Value, 2),
            new RegistryDoubted(at, "restored", 5),
            new HostRegistered(at, at.Host, "h1", 3)
            {
                Machine = "m",
                FollowsUpdates = true,
                CanVote = true,
                InstanceId = other.Value,
            },
            new HostRegistered(at, other, "h2"),
            new JoinTokenCreated(at, "ab", at.At, ""),
            new HostEnrolled(at, "h1", "key1", "ab"),
            new HostEnrolled(at, "h2", "key2", "ab"),
            new HostForgotten(at, other),
            new TombstoneRecorded(at, new RemovedNetwork(removed, "old", at.At)),
            new NetworkNameReserved(at, network, spec),
            new AccessRevoked(at with { RequestId = 7 }, "ci"),
            new VersionsSkipped(at, 4),
        ];
        return events.Aggregate(RegistryDecider.Initial, RegistryDecider.Evolve);
    }

    /// <summary>Returns a network's state in which most fields are set. Its stored form is pinned.</summary>
    internal static NetworkState CreateNetwork(Stamp at, NetworkId network, NetworkSpec spec)
    {
        var (other, first) = (new HostId(new(2, 0, 0, new byte[8])), spec.Subnets[0].Prefix.First);
        var (block, free) = (Prefix.Create(first, 28), Prefix.Create(first.Offset(16), 28));
        NetworkEvent[] events =
        [
            new NetworkCreated(at, network, spec),
            new NetworkUpdated(at with { RequestId = 7 }, spec),
            new BlockClaimed(at, block, other, 1),
            new BlockClaimed(at, free, other, 2),
            new BlockFenced(at, block, other, 3),
            new BlockReleased(at, free, 2),
            new BlockClaimed(at, block, at.Host, 4),
            new AddressLent(at, first.Offset(2), at.Host, other, 5),
            new AddressLent(at, first.Offset(3), at.Host, other, 6),
            new AddressReturned(at, first.Offset(3), 6) { ByForce = true },
            new BlockContested(at, block, new([new(block, other, 1)])),
        ];
        return events.Aggregate(NetworkDecider.Initial, NetworkDecider.Evolve);
    }

    /// <summary>Lists all fields recursively. Sorts the collections whose order is not defined.</summary>
    internal static string Describe(object? value)
    {
        if (value is IEnumerable items and not string)
        {
            var isHashed =
                value.GetType().Name is "ImmutableDictionary`2" or "ImmutableHashSet`1" or nameof(NetworkIdSet);
            var texts = items.Cast<object>().Select(Describe);
            return $"[{string.Join(',', isHashed ? texts.Order(StringComparer.Ordinal) : texts)}]";
        }

        if (value is null or string or Enum or IFormattable or bool)
            return value is DateTimeOffset time ? $"{time.UtcTicks}" : $"{value}";
        var fields = GetFields(value.GetType()).Select(f => $"{f.Name}={Describe(f.GetValue(value))}");
        return $"{{{string.Join(',', fields)}}}";
    }

    private static IEnumerable<FieldInfo> GetFields(Type? type) =>
        type is null ? [] : type.GetFields(Fields | BindingFlags.DeclaredOnly).Concat(GetFields(type.BaseType));

    private static object RoundTrip(object @event) =>
        JournalEvents.Read(JournalEvents.Manifest(@event), JournalEvents.Write(@event));

    private static void AssertExact<TDecider, TCommand, TEvent, TState>(Gen<TEvent> any, Func<TState, TState> store)
        where TDecider : IDecider<TCommand, TEvent, TState>
        where TEvent : class
    {
        var unset = GetFields(typeof(TState)).ToList();
        var samples = EventSamples.All.OfType<TEvent>().ToList();
        Gen.OneOf(any, any, Gen.Int[0, samples.Count - 1].Select(i => samples[i]))
            .Array[1, 60]
            .Seeded()
            .Sample(
                events =>
                {
                    var state = events.Select(e => (TEvent)RoundTrip(e)).Aggregate(TDecider.Initial, TDecider.Evolve);
                    Assert.Equal(Describe(state), Describe(store(state)));
                    lock (unset)
                        unset.RemoveAll(f => Describe(f.GetValue(state)) != Describe(f.GetValue(TDecider.Initial)));
                },
                iter: 200
            );
        Assert.Empty(unset.Select(f => f.Name));
    }
}
