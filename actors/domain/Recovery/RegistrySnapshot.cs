using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Recovery;

/// <param name="Events">The length of the network's journal.</param>
public sealed record NetworkJournal(NetworkState State, long Events)
{
    public static NetworkJournal Empty { get; } = new(NetworkDecider.Initial, 0);

    public NetworkJournal Apply(NetworkEvent @event) => new(NetworkDecider.Evolve(State, @event), Events + 1);
}

/// <summary>The state of the registry and of every network at one moment, as rebuilt from their events.</summary>
/// <param name="Events">The number of events in the registry's own journal.</param>
/// <param name="Networks">Includes networks that are not published to hosts because of a conflict.</param>
public sealed record RegistrySnapshot(RegistryState State, long Events, SortedMap<NetworkId, NetworkJournal> Networks)
{
    public static RegistrySnapshot Empty { get; } =
        new(RegistryDecider.Initial, 0, SortedMap<NetworkId, NetworkJournal>.Empty);

    public long Version => Events + State.RetiredEvents + Networks.Values.Sum(n => n.Events);

    public NetworkJournal Journal(NetworkId network) => Networks.GetValueOrDefault(network) ?? NetworkJournal.Empty;

    /// <summary>
    /// Returns the network that the event removes, or null. A removed network's own journal no longer counts towards
    /// the registry's version, which is a sum of event counts.
    /// </summary>
    public static NetworkId? GetRetiredNetwork(RegistryEvent @event) =>
        @event switch
        {
            NetworkNameFreed e => e.Network,
            TombstoneRecorded { Tombstone: RemovedNetwork removed } => removed.Network,
            _ => null,
        };

    public RegistrySnapshot Apply(RegistryEvent @event) =>
        new(
            RegistryDecider.Evolve(State, @event),
            Events + 1,
            GetRetiredNetwork(@event) is { } id ? Networks.Remove(id) : Networks
        );

    public RegistrySnapshot Apply(NetworkId network, NetworkEvent @event) =>
        this with
        {
            Networks = Networks.SetItem(network, Journal(network).Apply(@event)),
        };
}

/// <summary>The cluster membership facts needed to rebuild the registry from the state that hosts report.</summary>
/// <param name="Reachable">
/// Current members. Their address blocks never pass to a new host ID, and a full recovery waits for all of them.
/// </param>
public sealed record MergeContext(ImmutableHashSet<HostId> Reachable)
{
    /// <summary>
    /// Hosts that an operator has declared lost. A host of the same name may inherit their address blocks.
    /// </summary>
    public ImmutableHashSet<HostId> DeclaredLost { get; init; } = [];
}

/// <summary>
/// The events that update the registry with the state that hosts reported (<see cref="RegistryMerge.Run"/>). Persist
/// the network events before the registry events. If that is interrupted, run the merge again.
/// </summary>
/// <param name="Missing">Hosts whose reports a full recovery is still waiting for.</param>
/// <param name="After">The state after all events.</param>
public sealed record MergeResult(
    ILookup<NetworkId, NetworkEvent> NetworkEvents,
    ImmutableArray<RegistryEvent> RegistryEvents,
    ImmutableArray<HostId> Missing,
    RegistrySnapshot After
)
{
    public ImmutableArray<Conflict> Conflicts => After.State.Conflicts;
}
