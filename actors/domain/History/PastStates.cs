using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.History;

/// <summary>The endpoints that existed on one host at a past time.</summary>
public sealed record PastEndpoints(ValueList<DirectoryEntry> Endpoints)
{
    /// <inheritdoc cref="EndpointMatches.CompactedUntil"/>
    public DateTimeOffset? CompactedUntil { get; init; }

    /// <inheritdoc cref="EndpointMatches.RestoredAt"/>
    public DateTimeOffset? RestoredAt { get; init; }

    public bool HasUnreadable { get; init; }

    /// <summary>Whether the clock was set, so that events may be dated on the wrong side of that time.</summary>
    public bool HasClockStep { get; init; }
}

/// <summary>The networks, hosts and rules that the registry had at a past time.</summary>
public sealed record PastRegistry
{
    public SortedMap<NetworkId, NetworkSpec> Networks { get; init; } = SortedMap<NetworkId, NetworkSpec>.Empty;

    /// <summary>The name of each registered host.</summary>
    public SortedMap<HostId, string> Hosts { get; init; } = SortedMap<HostId, string>.Empty;

    public RuleSet Policy { get; init; } = RuleSet.Empty;

    /// <summary>The later time up to which compaction has deleted events, or null.</summary>
    public DateTimeOffset? CompactedUntil { get; init; }

    /// <summary>The later time at which the registry was rebuilt or took in another's state, or null.</summary>
    public DateTimeOffset? Recovered { get; init; }

    public bool HasUnreadable { get; init; }

    /// <inheritdoc cref="PastEndpoints.HasClockStep"/>
    public bool HasClockStep { get; init; }

    /// <summary>Whether a voter's copy goes beyond that time, so that it is complete even if the voter lags.</summary>
    public bool HasLaterEvents { get; init; }

    /// <summary>The time of the last later event that added networks or rules. A merge has one time.</summary>
    private DateTimeOffset? LastAddition { get; init; }

    /// <summary>Applies an event of the registry's own stream, or records what a later one implies.</summary>
    /// <param name="isEarlier">Whether the event occurred at or before the time of the replay.</param>
    public PastRegistry Apply(RegistryEvent @event, bool isEarlier) =>
        (@event, isEarlier) switch
        {
            (HostRegistered e, true) => this with { Hosts = Hosts.SetItem(e.Id, e.Name) },
            (HostForgotten e, true) => this with { Hosts = Hosts.Remove(e.Id) },
            (PolicyChanged e, true) => this with { Policy = PolicyRules.Apply(Policy, e) },
            (RegistryBaseline e, true) => this with
            {
                Hosts = e.State.Hosts.ToSortedMap(h => h.Key, h => h.Value.Name),
                Policy = e.State.Policy,
            },
            (RegistryBaseline e, false) => WithCompacted(e.Stamp.At),
            (RegistryDoubted e, false) when e.FollowsLoss() => this with { Recovered = e.Stamp.At },
            (PolicyChanged or NetworkNameReserved, false) => this with { LastAddition = @event.Stamp.At },
            (TombstoneRecorded { Tombstone: MergedCluster } e, false) when e.Stamp.At == LastAddition => this with
            {
                Recovered = e.Stamp.At,
            },
            _ => this,
        };

    /// <summary>Applies an event of a network's stream, or records what a later one implies.</summary>
    /// <param name="followsGap">Whether compaction has deleted the stream's earlier events.</param>
    public PastRegistry Apply(
        NetworkId network,
        NetworkEvent @event,
        bool isEarlier,
        DateTimeOffset at,
        bool followsGap
    ) =>
        (@event, isEarlier) switch
        {
            (NetworkCreated e, true) => With(network, e.Spec),
            (NetworkUpdated e, true) => With(network, e.Spec),
            (NetworkRemoved, true) => this with { Networks = Networks.Remove(network) },
            (NetworkRemoved e, false) when followsGap => WithCompacted(e.Stamp.At),
            (OwnershipBaseline { State.Spec: { } spec }, true) => With(network, spec),

            // A later baseline proves that the network existed. Its definition is exact unless it has been updated.
            (OwnershipBaseline { State: { Spec: { } spec } state } e, false) when state.Created.At <= at =>
                spec.Revision == 0 ? With(network, spec) : With(network, spec).WithCompacted(e.Stamp.At),
            _ => this,
        };

    public bool Equals(PastRegistry? other) =>
        other is not null
        && (Policy, CompactedUntil, Recovered) == (other.Policy, other.CompactedUntil, other.Recovered)
        && (HasUnreadable, HasLaterEvents) == (other.HasUnreadable, other.HasLaterEvents)
        && HasClockStep == other.HasClockStep
        && Networks.SequenceEqual(other.Networks)
        && Hosts.SequenceEqual(other.Hosts);

    public override int GetHashCode() => Networks.Count;

    private PastRegistry With(NetworkId network, NetworkSpec spec) =>
        this with
        {
            Networks = Networks.SetItem(network, spec),
        };

    private PastRegistry WithCompacted(DateTimeOffset until) =>
        CompactedUntil > until ? this : this with { CompactedUntil = until };
}
