using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Ipam;

namespace IpvlanActors.Domain.Hosts;

/// <summary>
/// The read model of this host's events, used by the reconciler, queries and the web page. Loaded from the journal at
/// startup and updated by each actor after it persists an event.
/// </summary>
/// <param name="Events">
/// The number of events applied. Excludes those of removed entities, whose replay is skipped at startup.
/// </param>
public sealed record HostView(
    HostState Host,
    SortedMap<NetworkId, HostNetworkState> Networks,
    SortedMap<EndpointId, EndpointState> Endpoints,
    long Events
)
{
    /// <summary>
    /// Networks whose attachment is not yet persisted. A parent is reserved here in the same step that selects it, so
    /// that concurrent attachments cannot both find it free.
    /// </summary>
    public ImmutableDictionary<NetworkId, HostNetworkState> Attaching { get; private init; } = [];

    /// <summary>The parents of <see cref="Networks"/> and <see cref="Attaching"/>.</summary>
    private ParentUsageIndex Parents { get; init; } = ParentUsageIndex.None;

    /// <summary>An index of joined endpoints by namespace inode, so that a join need not scan all endpoints.</summary>
    private ImmutableDictionary<ulong, ImmutableArray<EndpointId>> EndpointsByInode { get; init; } = [];

    public static HostView Empty { get; } =
        new(
            HostDecider.Initial,
            SortedMap<NetworkId, HostNetworkState>.Empty,
            SortedMap<EndpointId, EndpointState>.Empty,
            0
        );

    /// <summary>
    /// Applies an event. Ignores registry and cluster-wide network events, which share the journal file.
    /// </summary>
    public HostView Apply(string persistenceId, object @event) =>
        @event switch
        {
            HostEvent e => With(HostDecider.Evolve(Host, e)),
            HostNetworkEvent e when PersistenceIds.IsHostNetwork(persistenceId, out var network) => With(
                network,
                HostNetworkDecider.Evolve(Networks.GetValueOrDefault(network, HostNetworkDecider.Initial), e)
            ),
            EndpointEvent e when PersistenceIds.IsEndpoint(persistenceId, out var endpoint) => With(
                endpoint,
                EndpointDecider.Evolve(Endpoints.GetValueOrDefault(endpoint, EndpointDecider.Initial), e)
            ),
            _ => this,
        };

    public IEnumerable<EndpointState> GetEndpoints(NetworkId network) =>
        Endpoints.Values.Where(e => e.Network == network);

    /// <summary>
    /// Returns the endpoints in a network namespace, matched by inode instead of path. Omits endpoints whose link was
    /// moved into the namespace by a container runtime.
    /// </summary>
    public IEnumerable<EndpointState> GetEndpointsIn(Sandbox sandbox) =>
        EndpointsByInode
            .GetValueOrDefault(sandbox.Inode, [])
            .Select(id => Endpoints[id])
            .Where(e => e.Sandbox!.BootId == sandbox.BootId);

    /// <summary>Updates the host's state after one event.</summary>
    public HostView With(HostState state) => this with { Host = state, Events = Events + 1 };

    /// <summary>Updates a network's local state.</summary>
    /// <param name="events">
    /// The number of new events, or 0 when only replacing an equal state with the actor's own instance.
    /// </param>
    public HostView With(NetworkId network, HostNetworkState state, int events = 1)
    {
        var (before, attaching) = (Networks.GetValueOrDefault(network), Attaching.GetValueOrDefault(network));
        var sameParent =
            attaching is null
            && ReferenceEquals(before?.Spec, state.Spec)
            && ReferenceEquals(before?.Parent, state.Parent);
        return this with
        {
            Networks = state.IsAttached ? Networks.SetItem(network, state) : Networks.Remove(network),
            Attaching = Attaching.Remove(network),
            Parents = sameParent
                ? Parents
                : With(Without(Without(Parents, network, attaching), network, before), network, state),
            Events = Events + events,
        };
    }

    /// <summary>
    /// Reserves a parent link for a network being set up on this host, until the network's state is next updated.
    /// </summary>
    public HostView WithAttaching(NetworkId network, NetworkSpec spec, ParentLink parent)
    {
        var state = HostNetworkDecider.Initial with { Spec = spec, Parent = parent };
        return this with
        {
            Attaching = Attaching.SetItem(network, state),
            Parents = With(Without(Parents, network, Attaching.GetValueOrDefault(network)), network, state),
        };
    }

    /// <summary>
    /// Returns a network that uses the same parent with a different mode or flag, or null if there is none.
    /// </summary>
    public NetworkSpec? FindParentConflict(ParentLink parent, NetworkId network, NetworkSpec spec) =>
        Parents.FindConflict(parent.Name.Value, network, spec);

    /// <summary>Returns the attached networks whose links have the same parent as a network's, including it.</summary>
    public IEnumerable<HostNetworkState> GetNetworksOnParent(HostNetworkState network) =>
        network switch
        {
            { Spec.HasNat: true } => [network],
            { Spec: { } spec, Parent: { Made: not ParentKind.Container } parent } => Parents
                .GetNetworks(parent.Name.Value, spec)
                .Where(Networks.ContainsKey)
                .Select(id => Networks[id]),
            _ => [],
        };

    /// <summary>Updates an endpoint's state.</summary>
    public HostView With(EndpointId endpoint, EndpointState state, int events = 1)
    {
        var (oldInode, newInode) = (GetInode(Endpoints.GetValueOrDefault(endpoint)), GetInode(state));
        return this with
        {
            Endpoints = state.Exists ? Endpoints.SetItem(endpoint, state) : Endpoints.Remove(endpoint),
            EndpointsByInode =
                oldInode == newInode
                    ? EndpointsByInode
                    : With(Without(EndpointsByInode, oldInode, endpoint), newInode, endpoint),
            Events = Events + events,
        };
    }

    /// <summary>
    /// Returns the namespace inode, or 0 if the endpoint is not joined or the inode is not yet known.
    /// </summary>
    private static ulong GetInode(EndpointState? endpoint) =>
        endpoint is { IsJoined: true, Sandbox: { } sandbox } ? sandbox.Inode : 0;

    private static ParentUsageIndex With(ParentUsageIndex parents, NetworkId network, HostNetworkState? state) =>
        state is { Spec: { } spec, Parent: { Made: not ParentKind.Container } parent }
            ? parents.With(parent.Name.Value, network, spec)
            : parents;

    private static ParentUsageIndex Without(ParentUsageIndex parents, NetworkId network, HostNetworkState? state) =>
        state is { Spec: { } spec, Parent: { Made: not ParentKind.Container } parent }
            ? parents.Without(parent.Name.Value, network, spec)
            : parents;

    private static ImmutableDictionary<ulong, ImmutableArray<EndpointId>> With(
        ImmutableDictionary<ulong, ImmutableArray<EndpointId>> joined,
        ulong inode,
        EndpointId endpoint
    ) => inode == 0 ? joined : joined.SetItem(inode, joined.GetValueOrDefault(inode, []).Add(endpoint));

    private static ImmutableDictionary<ulong, ImmutableArray<EndpointId>> Without(
        ImmutableDictionary<ulong, ImmutableArray<EndpointId>> joined,
        ulong inode,
        EndpointId endpoint
    )
    {
        var remaining = joined.GetValueOrDefault(inode, []).Remove(endpoint);
        return remaining.IsEmpty ? joined.Remove(inode) : joined.SetItem(inode, remaining);
    }
}
