using System.Collections.Immutable;
using System.Text.Json.Serialization;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Domain.Registry;

/// <summary>The cluster as a whole: what no single network can know.</summary>
/// <param name="RetiredEvents">
/// How many events the journals of removed networks hold in all, and how many are lost.
/// </param>
/// <param name="Adopted">
/// While the registry is doubted: up to which version what hosts have seen is in it. None: it is not.
/// </param>
public sealed record RegistryState(SortedMap<HostId, KnownHost> Hosts, long RetiredEvents, long? Adopted = null)
{
    /// <summary>Bounds the catalogue's size. An older removal is published again if a host needs it.</summary>
    public const int MaxPublishedRemovals = 4_096;

    public SortedMap<NetworkId, NetworkSpec> Networks { get; private init; } = SortedMap<NetworkId, NetworkSpec>.Empty;

    /// <summary>Hosts that were given up, and have not registered since: their blocks are taken from them.</summary>
    public ImmutableSortedSet<HostId> Forgotten { get; init; } = [];

    /// <inheritdoc cref="Catalogue.Revoked"/>
    public ImmutableDictionary<string, Stamp> Revoked { get; init; } = [];

    /// <summary>
    /// What <see cref="Networks"/> have, to be found without a look at each: names are theirs alone, and subnets never
    /// overlap.
    /// </summary>
    private ImmutableDictionary<string, NetworkId> Names { get; init; } = [];

    private PrefixMap<NetworkId> Subnets { get; init; } = PrefixMap<NetworkId>.Empty;

    private ParentUses Parents { get; init; } = ParentUses.None;

    /// <summary>
    /// On which machine each host runs, of those that said so: see <see cref="HostRegistered.Machine"/>.
    /// </summary>
    public ImmutableDictionary<HostId, string> Machines { get; init; } = [];

    /// <summary>Default: the registry has not started since there are such ids.</summary>
    public Guid Cluster { get; init; }

    /// <summary>Counts the hosts that took the registry over, from 1.</summary>
    public long Term { get; init; }

    [JsonIgnore]
    public Tombstones Tombstones { get; private init; } = Tombstones.Empty;

    /// <summary>Every network ever removed, with its definition if the removal is recent and was made here.</summary>
    [JsonIgnore]
    public ImmutableDictionary<NetworkId, NetworkSpec?> RemovedNetworks { get; private init; } = [];

    public ImmutableArray<Conflict> Conflicts { get; init; } = [];

    private ImmutableQueue<RemovedNetwork> RemovalOrder { get; init; } = [];

    public Catalogue ToCatalogue(long version, SortedMap<NetworkId, CatalogueEntry> networks) =>
        new(version, Hosts, networks)
        {
            Cluster = Cluster,
            RecordsRemovals = true,
            Revoked = Revoked,
            Tombstones = Tombstones,
            Conflicts = Conflicts,
        };

    /// <summary>Whether what a host remembers is no later than this.</summary>
    public bool IsOf(Guid cluster, long term) =>
        Cluster != default && (cluster == default || (cluster == Cluster && term <= Term));

    public bool IsDoubted => Adopted is not null;

    /// <summary>The last start of a host that is on record; 0: none.</summary>
    public long IncarnationOf(HostId host) => Hosts.GetValueOrDefault(host)?.Incarnation ?? 0;

    /// <summary>
    /// Those that were this host before its data directory was lost, if they are gone: they have its name and its
    /// machine. Virtual machines that were cloned may share both, so whoever asks must know that none of them is there
    /// any more.
    /// </summary>
    public IEnumerable<HostId> EarlierIdentities(HostId host) =>
        Machines.TryGetValue(host, out var machine)
            ? Namesakes(host).Where(h => Machines.GetValueOrDefault(h) == machine)
            : [];

    /// <summary>
    /// Those that what a lost host had may go to: of its name, and of its machine unless it never said which that is.
    /// </summary>
    public IEnumerable<HostId> Heirs(HostId lost) =>
        Machines.ContainsKey(lost) ? EarlierIdentities(lost) : Namesakes(lost);

    public NetworkId? Named(string name) => Names.TryGetValue(name, out var network) ? network : null;

    /// <summary>
    /// A subnet that has an address in common with this prefix, and whose it is; none: there is none.
    /// </summary>
    public (Prefix Subnet, NetworkSpec Network)? SubnetAt(Prefix prefix)
    {
        if (Subnets.Around(prefix) is { } around)
            return (around.Key, Networks[around.Value]);
        foreach (var (subnet, network) in Subnets.Inside(prefix))
            return (subnet, Networks[network]);
        return null;
    }

    /// <summary>
    /// A network on the same link of the hosts, in another mode or with another flag; null: there is none.
    /// </summary>
    public NetworkSpec? AgainstParentOf(NetworkId network, NetworkSpec spec) =>
        IsOnHostLink(spec) ? Parents.Against(spec.Parents.Name, network, spec) : null;

    internal RegistryState With(Tombstone tombstone)
    {
        var next = this with { Tombstones = Tombstones.With(tombstone) };
        if (tombstone is not RemovedNetwork removed || Tombstones.Networks.ContainsKey(removed.Network))
            return next;
        next = next with
        {
            RemovedNetworks = RemovedNetworks.SetItem(removed.Network, Networks.GetValueOrDefault(removed.Network)),
            RemovalOrder = RemovalOrder.Enqueue(removed),
        };
        if (next.Tombstones.Networks.Count <= MaxPublishedRemovals)
            return next;
        return next with
        {
            RemovalOrder = next.RemovalOrder.Dequeue(out var oldest),
            Tombstones = next.Tombstones.Without(oldest),
            RemovedNetworks = next.RemovedNetworks.SetItem(oldest.Network, null),
        };
    }

    internal RegistryState With(NetworkId network, NetworkSpec spec)
    {
        var others = Without(network);
        return others with
        {
            Networks = others.Networks.SetItem(network, spec),
            RemovedNetworks = RemovedNetworks.Remove(network),
            Tombstones = Tombstones.Networks.TryGetValue(network, out var removed)
                ? Tombstones.Without(removed)
                : Tombstones,
            Names = others.Names.SetItem(spec.Name, network),
            Subnets = others.Subnets.SetItems(spec.Subnets.Select(s => KeyValuePair.Create(s.Prefix, network))),
            Parents = IsOnHostLink(spec) ? others.Parents.With(spec.Parents.Name, network, spec) : others.Parents,
        };
    }

    internal RegistryState Without(NetworkId network)
    {
        if (!Networks.TryGetValue(network, out var spec))
            return this;
        var its = spec.Subnets.Select(s => s.Prefix).Where(p => Subnets.GetValueOrDefault(p) == network);
        return this with
        {
            Networks = Networks.Remove(network),
            Names = Names.GetValueOrDefault(spec.Name) == network ? Names.Remove(spec.Name) : Names,
            Subnets = its.Aggregate(Subnets, static (subnets, subnet) => subnets.Remove(subnet)),
            Parents = IsOnHostLink(spec) ? Parents.Without(spec.Parents.Name, network, spec) : Parents,
        };
    }

    private IEnumerable<HostId> Namesakes(HostId host) =>
        Hosts.TryGetValue(host, out var self)
            ? Hosts.Where(h => h.Key != host && h.Value.Name == self.Name).Select(h => h.Key)
            : [];

    private static bool IsOnHostLink(NetworkSpec spec) =>
        spec is { IsIsolated: false, Parents: { InContainer: false, Name.Length: > 0 } };
}
