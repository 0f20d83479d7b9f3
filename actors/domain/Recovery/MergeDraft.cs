using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Recovery;

/// <summary>
/// Accumulates events and the resulting state while the registry merges the hosts' reported state into its own.
/// </summary>
internal sealed class MergeDraft
{
    private readonly List<RegistryEvent> _registryEvents = [];
    private readonly List<(NetworkId Network, NetworkEvent Event)> _networkEvents = [];
    private readonly HashSet<HostId> _foreign;

    public MergeDraft(Stamp now, RegistrySnapshot registry, IEnumerable<HostReport> reports)
    {
        (Now, Registry) = (now, registry);
        Reports = reports.ToSortedMap(r => r.Host, r => r);
        _foreign = [.. Reports.Values.Where(r => !BelongsTo(r, registry.State)).Select(r => r.Host)];
    }

    public Stamp Now { get; }

    public RegistrySnapshot Registry { get; private set; }

    public RegistryState State => Registry.State;

    public SortedMap<HostId, HostReport> Reports { get; private set; }

    public IEnumerable<Catalogue> Catalogues => Reports.Values.Select(r => r.Catalogue);

    /// <summary>For each host that lost its data and rejoined with a new ID, maps the old ID to the new one.</summary>
    public SortedDictionary<HostId, HostId> Successors { get; } = [];

    public List<Conflict> Conflicts { get; } = [];

    /// <summary>
    /// Returns whether the report is from another cluster, whose sequence numbers are not comparable.
    /// </summary>
    public bool IsForeign(HostReport report) => _foreign.Contains(report.Host);

    public NetworkId Resolve(NetworkId network) => State.Tombstones.Resolve(network);

    public string GetHostName(HostId host) => State.Hosts.GetValueOrDefault(host)?.Name ?? host.ToString();

    public void DiscardReport(HostId host) => Reports = Reports.Remove(host);

    public void Emit(RegistryEvent @event)
    {
        _registryEvents.Add(@event);
        Registry = Registry.Apply(@event);
    }

    public void Emit(NetworkId network, NetworkEvent @event)
    {
        _networkEvents.Add((network, @event));
        Registry = Registry.Apply(network, @event);
    }

    /// <summary>Emits an event that records a removal, unless the registry already knows of it.</summary>
    public void Record(Tombstone tombstone)
    {
        if (!ReferenceEquals(State.Tombstones.With(tombstone), State.Tombstones))
            Emit(new TombstoneRecorded(Now, tombstone));
    }

    public MergeResult ToResult(ImmutableArray<HostId> missing) =>
        new(_networkEvents.ToLookup(e => e.Network, e => e.Event), [.. _registryEvents], missing, Registry);

    /// <summary>
    /// Returns whether a host's state report comes from this cluster. A report without a cluster ID qualifies if it
    /// names a network or another host that the registry knows.
    /// </summary>
    private static bool BelongsTo(HostReport report, RegistryState state) =>
        report.Catalogue.Cluster != default
            ? report.Catalogue.Cluster == state.Cluster
            : report.Catalogue.Hosts.Keys.Any(h => h != report.Host && state.Hosts.ContainsKey(h))
                || report.Holdings.Keys.Any(state.Networks.ContainsKey);
}
