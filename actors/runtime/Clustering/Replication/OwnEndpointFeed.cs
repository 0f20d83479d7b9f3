using IpvlanActors.Domain.Discovery;
using IpvlanActors.Domain.Feeds;

namespace IpvlanActors.Runtime.Clustering.Replication;

/// <summary>Builds the feed of this host's endpoints. Runs inside <see cref="DirectoryActor"/>.</summary>
internal sealed class OwnEndpointFeed(HostId self, string bootId)
{
    /// <summary>The endpoints that have an item for discovery.</summary>
    private readonly HashSet<EndpointId> _listed = [];

    private SortedMap<EndpointId, EndpointState>? _endpoints;
    private SortedMap<NetworkId, string> _networkNames = SortedMap<NetworkId, string>.Empty;
    private ImmutableHashSet<EndpointId> _degraded = [];
    private SortedMap<EndpointId, string> _health = SortedMap<EndpointId, string>.Empty;
    private SortedMap<NetworkId, HostNetworkState> _networks = SortedMap<NetworkId, HostNetworkState>.Empty;
    private ImmutableHashSet<(EndpointId Endpoint, Ip Address)> _ready = [];
    private SortedMap<EndpointId, DiscoveredContainer> _discovered = SortedMap<EndpointId, DiscoveredContainer>.Empty;
    private ImmutableHashSet<EndpointId> _withoutIpv6 = [];

    /// <inheritdoc cref="ReadModels.ServiceNetworks"/>
    public ImmutableHashSet<NetworkId> ServiceNetworks { get; private set; } = [];

    /// <inheritdoc cref="ReadModels.DiscoveryNetworks"/>
    public ImmutableHashSet<NetworkId> DiscoveryNetworks { get; private set; } = [];

    /// <summary>
    /// Returns the next version of the feed, or the current one if nothing that it carries has changed.
    /// </summary>
    /// <param name="degraded">The endpoints whose link is missing or unusable, or null if there are none.</param>
    /// <param name="intermediary">The only other voter that this voter reaches, or null.</param>
    public Feed Update(
        Feed current,
        HostView view,
        SortedMap<NetworkId, string> networkNames,
        ImmutableHashSet<EndpointId>? degraded = null,
        AppliedConfiguration? applied = null,
        DiskState disk = DiskState.Normal,
        HostId? intermediary = null,
        SortedMap<EndpointId, string>? health = null,
        ImmutableHashSet<(EndpointId Endpoint, Ip Address)>? ready = null,
        SortedMap<EndpointId, DiscoveredContainer>? discovered = null,
        ImmutableHashSet<EndpointId>? withoutIpv6 = null
    )
    {
        degraded ??= [];
        health ??= SortedMap<EndpointId, string>.Empty;
        var affected = FollowServices(view, ready ?? [], discovered ?? _discovered);
        affected.UnionWith(_withoutIpv6.SymmetricExcept(withoutIpv6 ?? []));
        _withoutIpv6 = withoutIpv6 ?? [];
        var changes = GetChanges(view.Endpoints, affected, networkNames, degraded, health)
            .Append((applied ?? AppliedConfiguration.None).ToFeedChange())
            .Append(DiskItem.ToFeedChange(disk))
            .Append(IntermediaryItem.ToFeedChange(intermediary))
            .Where(c => _endpoints is null || current.Content.Find(c.Key) != c.Value)
            .ToImmutableArray();

        // After a restart of the actor, the first changes describe everything, but the feed already has content.
        if (_endpoints is null)
            changes = current.Content.DiffTo(FeedContent.Empty.With(changes));
        (_endpoints, _networkNames, _degraded, _health) = (view.Endpoints, networkNames, degraded, health);

        if (current.Mark.Incarnation == view.Host.Incarnation)
            return changes.IsEmpty ? current : current.Advance(current.Mark.Version + 1, changes).Next;
        var content = current.Content.With(changes);
        return new(new(view.Host.Incarnation, content.Count == 0 ? 0 : 1), content, []);
    }

    /// <summary>Returns the endpoints whose roles in service addresses or whose discovery may have changed.</summary>
    private HashSet<EndpointId> FollowServices(
        HostView view,
        ImmutableHashSet<(EndpointId Endpoint, Ip Address)> ready,
        SortedMap<EndpointId, DiscoveredContainer> discovered
    )
    {
        HashSet<EndpointId> affected =
        [
            .. ready.SymmetricExcept(_ready).Select(member => member.Endpoint),
            .. discovered.ChangedSince(_discovered),
        ];
        var updated = new HashSet<NetworkId>();
        foreach (var id in view.Networks.ChangedSince(_networks))
        {
            var spec = view.Networks.GetValueOrDefault(id)?.Spec;
            if (ReferenceEquals(spec, _networks.GetValueOrDefault(id)?.Spec))
                continue;
            var wasUsed = ServiceNetworks.Contains(id) || DiscoveryNetworks.Contains(id);
            ServiceNetworks = spec?.HasServiceAddresses == true ? ServiceNetworks.Add(id) : ServiceNetworks.Remove(id);
            DiscoveryNetworks = spec?.HasDiscovery == true ? DiscoveryNetworks.Add(id) : DiscoveryNetworks.Remove(id);
            if (wasUsed || ServiceNetworks.Contains(id) || DiscoveryNetworks.Contains(id))
                updated.Add(id);
        }

        if (updated.Count > 0)
            affected.UnionWith(view.Endpoints.Values.Where(e => updated.Contains(e.Network)).Select(e => e.Endpoint));
        (_networks, _ready, _discovered) = (view.Networks, ready, discovered);
        return affected;
    }

    private IEnumerable<FeedChange> GetChanges(
        SortedMap<EndpointId, EndpointState> endpoints,
        HashSet<EndpointId> affected,
        SortedMap<NetworkId, string> networkNames,
        ImmutableHashSet<EndpointId> degraded,
        SortedMap<EndpointId, string> health
    )
    {
        var changed = endpoints.ChangedSince(_endpoints ?? SortedMap<EndpointId, EndpointState>.Empty).Union(affected);
        foreach (var id in changed.Union(degraded.SymmetricExcept(_degraded)).Union(health.ChangedSince(_health)))
        {
            var entry = endpoints.TryGetValue(id, out var endpoint) ? Describe(endpoint) : null;
            entry = _withoutIpv6.Contains(id) ? entry?.WithUnusedIpv6() : entry;
            yield return entry is null
                ? DirectoryItems.Drop(id)
                : DirectoryItems.Put(
                    entry with
                    {
                        IsDegraded = degraded.Contains(id),
                        Health = health.GetValueOrDefault(id) ?? "",
                    }
                );
            var container =
                entry is { IsJoined: true } && DiscoveryNetworks.Contains(entry.Network)
                    ? _discovered.GetValueOrDefault(id)
                    : null;
            if (container is { IsTooLarge: false })
            {
                _listed.Add(id);
                yield return new(DiscoveredContainer.GetKey(id), container.Encode());
            }
            else if (_listed.Remove(id))
            {
                yield return new(DiscoveredContainer.GetKey(id), null);
            }
        }

        foreach (var network in networkNames.ChangedSince(_networkNames))
            yield return DirectoryItems.SetNetworkName(network, networkNames.GetValueOrDefault(network));
    }

    private DirectoryEntry Describe(EndpointState endpoint) =>
        DirectoryEntry
            .From(self, endpoint, bootId)
            .WithServices(endpoint, _networks.GetValueOrDefault(endpoint.Network)?.Spec, address =>
                _ready.Contains((endpoint.Endpoint, address))
            )
            .WithPorts(endpoint);
}
