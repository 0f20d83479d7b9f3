using IpvlanActors.Domain.Policy;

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

    /// <summary>The issued client certificates by fingerprint, including recently expired ones.</summary>
    public ImmutableDictionary<string, CredentialIssued> Credentials { get; init; } = [];

    public RuleSet Policy { get; init; } = RuleSet.Empty;

    /// <summary>The ID of the cluster whose registry published this state, or default if it is unknown.</summary>
    public Guid Cluster { get; init; }

    /// <summary>The term of the registry that published this state, or 0 if it is unknown.</summary>
    public long Term { get; init; }

    /// <summary>False only for an empty catalogue, and for one that was cached in journal format 1 or 2.</summary>
    public bool RecordsRemovals { get; init; }

    public Tombstones Tombstones { get; init; } = Tombstones.Empty;

    public ImmutableArray<Conflict> Conflicts { get; init; } = [];

    /// <summary>Returns whether a merge has combined several networks into this one.</summary>
    public bool IsUnified(NetworkId network) => GetIds(network).Count(id => !Tombstones.Networks.ContainsKey(id)) > 1;

    /// <summary>Compares versions. Catalogues of different clusters have no order.</summary>
    public bool IsOlderThan(Catalogue other) => Cluster == other.Cluster && Version < other.Version;

    /// <summary>Hides networks whose removal this catalogue does not show yet.</summary>
    public Catalogue Without(IReadOnlyCollection<NetworkId> removed) =>
        removed.Any(Networks.ContainsKey)
            ? this with
            {
                Networks = removed.Aggregate(Networks, (networks, id) => networks.Remove(id)),
            }
            : this;

    /// <summary>Returns whether the network was removed from the cluster. If so, hosts may tear it down.</summary>
    public bool HasRemoved(NetworkId network) =>
        !Networks.ContainsKey(network) && (!RecordsRemovals || Tombstones.IsRemoved(network));

    /// <summary>
    /// Returns the ID under which <see cref="Networks"/> lists a network. A network can have several IDs after two
    /// clusters merge.
    /// </summary>
    public NetworkId GetKey(NetworkId network) =>
        Tombstones.Aliases.IsEmpty ? network : GetIds(network).FirstOrDefault(Networks.ContainsKey, network);

    /// <summary>Returns the registry's ID of the network, followed by its aliases.</summary>
    public IEnumerable<NetworkId> GetIds(NetworkId network)
    {
        var id = Tombstones.Resolve(network);
        return Tombstones.Aliases.Keys.Where(alias => Tombstones.Resolve(alias) == id).Order().Prepend(id);
    }

    /// <inheritdoc cref="RemovedHost.IsRetired"/>
    public bool HasRetired(HostId host) => Tombstones.IsRetired(host) && !Hosts.ContainsKey(host);

    public string HostName(HostId host) => Hosts.GetValueOrDefault(host)?.Name ?? host.ToString();

    public bool Equals(Catalogue? other) =>
        other is not null
        && (Cluster, Term, Version, RecordsRemovals)
            == (other.Cluster, other.Term, other.Version, other.RecordsRemovals)
        && Tombstones.Equals(other.Tombstones)
        && Conflicts.SequenceEqual(other.Conflicts)
        && Revoked.Count == other.Revoked.Count
        && Revoked.All(r => other.Revoked.TryGetValue(r.Key, out var since) && since == r.Value)
        && Credentials.Count == other.Credentials.Count
        && Credentials.All(other.Credentials.Contains)
        && Policy.Equals(other.Policy)
        && Hosts.ChangedSince(other.Hosts).IsEmpty
        && Networks.ChangedSince(other.Networks).IsEmpty;

    public override int GetHashCode() => Version.GetHashCode();
}

/// <summary>A host as the registry knows it.</summary>
/// <param name="Incarnation">How many times the host's daemon has started, or 0 if it has not reported that.</param>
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
    /// <summary>
    /// The sequence number of each host's latest block assignment (<see cref="NetworkState.Granted"/>), or null if the
    /// entry was cached in journal format 1 or 2.
    /// </summary>
    public SortedMap<HostId, long>? Granted { get; init; }

    public PrefixMap<Contest> Contested { get; init; } = PrefixMap<Contest>.Empty;

    /// <summary>The cooldowns of free blocks and revoked loans. Hosts keep them for the registry's recovery.</summary>
    public PrefixMap<BlockCooldown> Cooldowns { get; init; } = PrefixMap<BlockCooldown>.Empty;

    /// <summary>
    /// Returns whether this entry is recent enough to know of a block assignment, given its sequence number (epoch). A
    /// known assignment whose block is not listed has ended.
    /// </summary>
    public bool CoversEpoch(HostId host, long epoch) => epoch <= (Granted?.GetValueOrDefault(host) ?? LastEpoch);

    /// <summary>The owner of the smallest block that holds this prefix.</summary>
    public BlockOwner? FindOwner(Prefix prefix) => Blocks.FindLongestMatch(prefix)?.Value;

    /// <summary>
    /// Compares by value. Dictionaries call this on every update, so it skips data that both entries share in memory.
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
        && !Blocks.ChangedSince(other.Blocks).Any()
        && !Cooldowns.ChangedSince(other.Cooldowns).Any();

    public override int GetHashCode() => Spec.GetHashCode();
}
