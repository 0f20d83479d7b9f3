using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Domain.Registry;

/// <summary>The registry state published to every host: networks, block owners and hosts.</summary>
/// <param name="Version">The total event count of the registry and its networks. Never decreases.</param>
public sealed record Catalogue(
    long Version,
    SortedMap<HostId, KnownHost> Hosts,
    SortedMap<NetworkId, CatalogueEntry> Networks
)
{
    public static Catalogue Empty { get; } =
        new(0, SortedMap<HostId, KnownHost>.Empty, SortedMap<NetworkId, CatalogueEntry>.Empty);

    /// <summary>Revoked credentials and when they were revoked. See <see cref="AccessRevoked"/>.</summary>
    public ImmutableDictionary<string, Stamp> Revoked { get; init; } = [];

    /// <summary>The cluster that issued this state and its sequence numbers, or default if it is unknown.</summary>
    public Guid Cluster { get; init; }

    /// <summary>Whether removals are recorded as tombstones. False if the registry runs version 0.9 or older.</summary>
    public bool RecordsRemovals { get; init; }

    public Tombstones Tombstones { get; init; } = Tombstones.Empty;

    public ImmutableArray<Conflict> Conflicts { get; init; } = [];

    /// <summary>Compares versions. Catalogues of different clusters have no order.</summary>
    public bool IsOlderThan(Catalogue other) => Cluster == other.Cluster && Version < other.Version;

    /// <summary>Returns whether the network was removed from the cluster, so that a host may tear it down.</summary>
    public bool HasRemoved(NetworkId network) =>
        !Networks.ContainsKey(network) && (!RecordsRemovals || Tombstones.IsRemoved(network));

    /// <summary>
    /// Returns the key in <see cref="Networks"/> for a network that may have several IDs after a merge.
    /// </summary>
    public NetworkId GetKey(NetworkId network) =>
        Tombstones.Aliases.IsEmpty ? network : GetIds(network).FirstOrDefault(Networks.ContainsKey, network);

    /// <summary>Returns the registry's ID of the network, followed by its aliases.</summary>
    public IEnumerable<NetworkId> GetIds(NetworkId network)
    {
        var id = Tombstones.Resolve(network);
        return Tombstones.Aliases.Keys.Where(alias => Tombstones.Resolve(alias) == id).Order().Prepend(id);
    }

    public string HostName(HostId host) => Hosts.GetValueOrDefault(host)?.Name ?? host.ToString();

    public bool Equals(Catalogue? other) =>
        other is not null
        && (Cluster, Version, RecordsRemovals) == (other.Cluster, other.Version, other.RecordsRemovals)
        && Tombstones.Equals(other.Tombstones)
        && Conflicts.SequenceEqual(other.Conflicts)
        && Revoked.Count == other.Revoked.Count
        && Revoked.All(r => other.Revoked.TryGetValue(r.Key, out var since) && since == r.Value)
        && Hosts.ChangedSince(other.Hosts).IsEmpty
        && Networks.ChangedSince(other.Networks).IsEmpty;

    public override int GetHashCode() => Version.GetHashCode();
}

/// <summary>A host as the registry knows it.</summary>
/// <param name="Incarnation">The host's latest start count reported to the registry, or 0 if none was.</param>
public sealed record KnownHost(string Name, long Incarnation)
{
    /// <inheritdoc cref="HostRegistered.Machine"/>
    public string Machine { get; init; } = "";
}

/// <param name="Blocks">
/// The owner of each block. An address lent to another host appears as a /32 or /128 inside the lender's block.
/// </param>
/// <param name="LastEpoch">The latest block assignment number that this entry reflects, or 0 if unknown.</param>
public sealed record CatalogueEntry(
    NetworkSpec Spec,
    DateTimeOffset Created,
    PrefixMap<BlockOwner> Blocks,
    long LastEpoch = 0
)
{
    /// <summary>See <see cref="NetworkState.Granted"/>. Null if the registry is of version 0.9 or older.</summary>
    public SortedMap<HostId, long>? Granted { get; init; }

    public PrefixMap<Contest> Contested { get; init; } = PrefixMap<Contest>.Empty;

    /// <summary>
    /// Returns whether this entry already reflects the host's block assignment with this number (epoch). If so, and the
    /// block is not listed, the assignment has ended.
    /// </summary>
    public bool CoversEpoch(HostId host, long epoch) => epoch <= (Granted?.GetValueOrDefault(host) ?? LastEpoch);

    /// <summary>The owner of the smallest block that holds this prefix.</summary>
    public BlockOwner? FindOwner(Prefix prefix) => Blocks.FindLongestMatch(prefix)?.Value;

    /// <summary>
    /// Compares only the changed blocks of related entries, because dictionaries call this on every update.
    /// </summary>
    public bool Equals(CatalogueEntry? other) =>
        other is not null
        && Created == other.Created
        && LastEpoch == other.LastEpoch
        && Blocks.Count == other.Blocks.Count
        && Spec.Equals(other.Spec)
        && (
            Granted is null || other.Granted is null
                ? Granted == other.Granted
                : Granted.ChangedSince(other.Granted).IsEmpty
        )
        && Contested.SequenceEqual(other.Contested)
        && !Blocks.ChangedSince(other.Blocks).Any();

    public override int GetHashCode() => Spec.GetHashCode();
}
