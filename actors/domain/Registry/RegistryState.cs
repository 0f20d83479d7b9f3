using System.Text.Json.Serialization;
using IpvlanActors.Domain.Enrolment;
using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Domain.Registry;

/// <summary>Cluster-wide state that spans networks.</summary>
/// <param name="RetiredEvents">
/// The number of events in removed networks' journals plus the number of lost events.
/// </param>
/// <param name="Adopted">
/// During registry recovery, the version of the cluster state recovered from the hosts so far. Otherwise null.
/// </param>
public sealed record RegistryState(SortedMap<HostId, KnownHost> Hosts, long RetiredEvents, long? Adopted = null)
{
    /// <summary>
    /// The maximum number of network removals that the registry publishes to hosts. An older removal is published again
    /// if a host needs it.
    /// </summary>
    public const int MaxPublishedRemovals = 1_024;

    public SortedMap<NetworkId, NetworkSpec> Networks { get; private init; } = SortedMap<NetworkId, NetworkSpec>.Empty;

    /// <summary>Removed hosts that have not registered again. Their blocks are revoked.</summary>
    public ImmutableSortedSet<HostId> Forgotten { get; init; } = [];

    /// <inheritdoc cref="Catalogue.Revoked"/>
    public ImmutableDictionary<string, Stamp> Revoked { get; init; } = [];

    /// <inheritdoc cref="Catalogue.Credentials"/>
    [JsonIgnore]
    public ImmutableDictionary<string, CredentialIssued> Credentials { get; init; } = [];

    [JsonIgnore]
    public RuleSet Policy { get; init; } = RuleSet.Empty;

    /// <summary>An index of <see cref="Networks"/> by their unique names.</summary>
    [JsonIgnore]
    public ImmutableDictionary<string, NetworkId> Names { get; init; } = [];

    [JsonIgnore]
    public PrefixMap<NetworkId> Subnets { get; init; } = PrefixMap<NetworkId>.Empty;

    private ParentUsageIndex Parents { get; init; } = ParentUsageIndex.None;

    /// <summary>
    /// The machine identity of each host that reported one. See <see cref="HostRegistered.Machine"/>.
    /// </summary>
    public ImmutableDictionary<HostId, string> Machines { get; init; } = [];

    /// <summary>Each host's recent values of <see cref="HostRegistered.InstanceId"/>.</summary>
    [JsonIgnore]
    public ImmutableDictionary<HostId, Clustering.ProcessHistory> Instances { get; init; } = [];

    /// <summary>The cluster ID, or default if the registry has not run since cluster IDs were introduced.</summary>
    public Guid Cluster { get; init; }

    /// <summary>Starts at 1 and increases each time another host takes over the registry.</summary>
    public long Term { get; init; }

    [JsonIgnore]
    public Tombstones Tombstones { get; init; } = Tombstones.Empty;

    /// <summary>Every network ever removed, including removals too old to still be published to hosts.</summary>
    [JsonIgnore]
    public NetworkIdSet RemovedNetworks { get; init; } = NetworkIdSet.Empty;

    /// <summary>Cleared when the registry moves or recovers, because its journal may then lack revocations.</summary>
    [JsonIgnore]
    public EnrolmentState Enrolment { get; init; } = EnrolmentState.Empty;

    public ImmutableArray<Conflict> Conflicts { get; init; } = [];

    [JsonIgnore]
    public RecentRequests Requests { get; init; } = RecentRequests.Empty;

    /// <summary>The published removals, oldest first.</summary>
    [JsonIgnore]
    public ImmutableQueue<RemovedNetwork> RemovalOrder { get; init; } = [];

    public Catalogue ToCatalogue(long version, SortedMap<NetworkId, CatalogueEntry> networks) =>
        new(version, Hosts, networks)
        {
            Cluster = Cluster,
            Term = Term,
            RecordsRemovals = true,
            Revoked = Revoked,
            Credentials = Credentials,
            Policy = Policy,
            Tombstones = Tombstones,
            Conflicts = Conflicts,
        };

    /// <summary>
    /// Whether this registry state is up to date for a host. The host must know either no cluster, or this cluster and
    /// no later registry takeover (term).
    /// </summary>
    public bool IsCurrentFor(Guid cluster, long term) =>
        Cluster != default && (cluster == default || (cluster == Cluster && term <= Term));

    public bool IsInRecovery => Adopted is not null;

    /// <summary>Returns a host's latest recorded start count, or 0 if there is none.</summary>
    public long GetIncarnation(HostId host) => Hosts.GetValueOrDefault(host)?.Incarnation ?? 0;

    /// <summary>
    /// Returns hosts with the same name and machine, which may be this host's identities from before it lost its data
    /// directory. Cloned VMs can also match, so the caller must verify that they are no longer running.
    /// </summary>
    public IEnumerable<HostId> GetEarlierIdentities(HostId host) =>
        Machines.TryGetValue(host, out var machine)
            ? GetHostsWithSameName(host).Where(h => Machines.GetValueOrDefault(h) == machine)
            : [];

    /// <summary>
    /// Returns the hosts that may inherit a lost host's blocks: those with the same name and, if recorded, the same
    /// machine.
    /// </summary>
    public IEnumerable<HostId> GetSuccessors(HostId lost) =>
        Machines.ContainsKey(lost) ? GetEarlierIdentities(lost) : GetHostsWithSameName(lost);

    public NetworkId? FindByName(string name) => Names.TryGetValue(name, out var network) ? network : null;

    /// <summary>Returns a subnet that overlaps the prefix and its network, or null if there is none.</summary>
    public (Prefix Subnet, NetworkSpec Network)? FindOverlappingSubnet(Prefix prefix)
    {
        if (Subnets.FindLongestMatch(prefix) is { } enclosing)
            return (enclosing.Key, Networks[enclosing.Value]);
        foreach (var (subnet, network) in Subnets.GetContained(prefix))
            return (subnet, Networks[network]);
        return null;
    }

    /// <summary>
    /// Finds another network that uses the same parent link with a different ipvlan mode or flag, or returns null.
    /// </summary>
    public NetworkSpec? FindParentConflict(NetworkId network, NetworkSpec spec) =>
        IsOnHostLink(spec) ? Parents.FindConflict(spec.Parents.Name, network, spec) : null;

    /// <summary>Creates a state with stored networks. The caller must also restore their names and subnets.</summary>
    public static RegistryState Restore(IEnumerable<KeyValuePair<NetworkId, NetworkSpec>> networks) =>
        networks.Aggregate(RegistryDecider.Initial, (state, network) => state.With(network.Key, network.Value));

    internal RegistryState With(Tombstone tombstone)
    {
        var next = this with { Tombstones = Tombstones.With(tombstone) };
        if (tombstone is not RemovedNetwork removed || Tombstones.Networks.ContainsKey(removed.Network))
            return next;
        next = next with
        {
            RemovedNetworks = RemovedNetworks.Add(removed.Network),
            RemovalOrder = RemovalOrder.Enqueue(removed),
        };
        if (next.Tombstones.Networks.Count <= MaxPublishedRemovals)
            return next;
        return next with
        {
            RemovalOrder = next.RemovalOrder.Dequeue(out var oldest),
            Tombstones = next.Tombstones.Without(oldest),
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
        var ownedSubnets = spec.Subnets.Select(s => s.Prefix).Where(p => Subnets.GetValueOrDefault(p) == network);
        return this with
        {
            Networks = Networks.Remove(network),
            Names = Names.GetValueOrDefault(spec.Name) == network ? Names.Remove(spec.Name) : Names,
            Subnets = ownedSubnets.Aggregate(Subnets, static (subnets, subnet) => subnets.Remove(subnet)),
            Parents = IsOnHostLink(spec) ? Parents.Without(spec.Parents.Name, network, spec) : Parents,
        };
    }

    private IEnumerable<HostId> GetHostsWithSameName(HostId host) =>
        Hosts.TryGetValue(host, out var self)
            ? Hosts.Where(h => h.Key != host && h.Value.Name == self.Name).Select(h => h.Key)
            : [];

    private static bool IsOnHostLink(NetworkSpec spec) =>
        spec is { IsIsolated: false, Parents: { InContainer: false, Name.Length: > 0 } };
}
