using IpvlanActors.Domain.Hosts;

namespace IpvlanActors.Domain.Reconciling;

/// <summary>
/// The MTU and routes that each container's link was last given. They distinguish a change of the desired state, which
/// must be applied, from a change inside the container, which must be left alone. The record is kept in memory only,
/// and starts from the journal's state.
/// </summary>
public sealed record ConfiguredLinks
{
    public static ConfiguredLinks None { get; } = new();

    private ImmutableDictionary<EndpointId, Entry> Links { get; init; } = [];

    /// <summary>The MTUs of the host's links at the last scan of the containers.</summary>
    private ImmutableDictionary<LinkName, int> ParentMtus { get; init; } = [];

    /// <summary>Assumes that every link was given the configuration that the journal describes.</summary>
    public static ConfiguredLinks From(HostView view) =>
        new()
        {
            Links = view
                .Endpoints.Values.Select(e => DesiredKernel.GetSlave(e, view))
                .OfType<Slave>()
                .ToImmutableDictionary(s => s.Endpoint, Entry.Create),
        };

    public bool Contains(EndpointId endpoint) => Links.ContainsKey(endpoint);

    /// <summary>Returns whether the link was last given its present desired state.</summary>
    public bool Matches(Slave slave) =>
        Links.TryGetValue(slave.Endpoint, out var last)
        && last.Mtu == slave.Mtu
        && last.Routes.SequenceEqual(Entry.Create(slave).Routes);

    /// <summary>
    /// Records a link's configuration. The default routes that it displaces are forgotten, so that they are added again
    /// when it leaves.
    /// </summary>
    public ConfiguredLinks With(Slave slave, HostView view)
    {
        var links = Links;
        foreach (var sibling in slave.DisplacedRoutes.IsEmpty ? [] : view.GetEndpointsIn(slave.Sandbox))
        {
            if (links.TryGetValue(sibling.Endpoint, out var entry))
            {
                links = links.SetItem(
                    sibling.Endpoint,
                    entry with
                    {
                        Routes = entry.Routes.RemoveRange(slave.DisplacedRoutes),
                    }
                );
            }
        }

        return this with
        {
            Links = links.SetItem(slave.Endpoint, Entry.Create(slave)),
        };
    }

    /// <summary>Records the result of a scan of all containers, and forgets endpoints that are not joined.</summary>
    /// <param name="handled">The links that have no update left to apply.</param>
    /// <param name="hostLinks">The host's links before the scan, or null if it covered only some containers.</param>
    public ConfiguredLinks AfterScan(IEnumerable<Slave> handled, HostView view, IEnumerable<ObservedLink>? hostLinks) =>
        new()
        {
            Links = Links
                .RemoveRange(Links.Keys.Where(e => view.Endpoints.GetValueOrDefault(e) is not { IsJoined: true }))
                .SetItems(handled.Select(s => KeyValuePair.Create(s.Endpoint, Entry.Create(s)))),
            ParentMtus = hostLinks is null
                ? ParentMtus
                : ImmutableDictionary<LinkName, int>.Empty.SetItems(
                    hostLinks.Select(l => KeyValuePair.Create(l.Name, l.Mtu))
                ),
        };

    /// <summary>
    /// Returns the operation that applies what has changed since the link was last configured, or null if there is
    /// nothing to apply. An MTU or a route that the container has set takes precedence.
    /// </summary>
    /// <param name="parentMtu">The parent's current MTU, or null if the parent is missing.</param>
    public UpdateSlave? GetUpdate(Slave slave, ObservedSlave actual, int? parentMtu)
    {
        if (!Links.TryGetValue(slave.Endpoint, out var last))
            return null;
        var isMtuUpdated = last.Mtu != slave.Mtu && actual.Link.Mtu == (last.Mtu ?? parentMtu);
        // The kernel copies a parent's new MTU to all its ipvlan links, including those with an MTU of their own.
        var isMtuOverwritten =
            !slave.IsParentInSandbox
            && actual.Link.Mtu == parentMtu
            && ParentMtus.TryGetValue(slave.Parent, out var previous)
            && previous != parentMtu;
        var wanted = slave.Mtu ?? parentMtu;
        var mtu = (isMtuUpdated || isMtuOverwritten) && wanted != actual.Link.Mtu ? wanted : null;
        ImmutableArray<Route> routes =
        [
            .. slave.Routes.Except(last.Routes).Where(added => !actual.Routes.Any(r => r.Key == added.Key)),
        ];
        return mtu is null && routes.IsEmpty ? null : new(slave, mtu, routes);
    }

    private sealed record Entry(int? Mtu, ImmutableArray<Route> Routes)
    {
        public static Entry Create(Slave slave) => new(slave.Mtu, slave.Routes.AddRange(slave.InheritedRoutes));
    }
}
