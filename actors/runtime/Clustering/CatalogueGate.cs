using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Recovery;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime.Protocol;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>
/// Delivers each received catalogue (the cluster's networks and block owners) to this host's actors. If it lacks
/// something that this host knows, it is held back until the registry has merged in this host's state.
/// </summary>
/// <remarks>
/// <see cref="Runtime.Feeds.FeedsActor"/> and <see cref="ClusterNodeActor"/> share it under a lock. An actor would add
/// a hop to the path of every route.
/// </remarks>
internal sealed class CatalogueGate(NodeContext node, ClusterListeners host)
{
    private readonly Lock _lock = new();
    private Catalogue? _delivered;
    private Catalogue? _pending;

    /// <summary>
    /// The first catalogue version that includes the state reported by this host. Null once it has been delivered.
    /// </summary>
    private long? _mergedVersion;

    private (Catalogue, HostView, ILookup<NetworkId, Ip>)? _lastCheckInputs;
    private HashSet<NetworkId> _unexplained = [];

    /// <returns>Whether the registry now needs to fetch this host's state.</returns>
    public bool Offer(Catalogue catalogue)
    {
        lock (_lock)
        {
            var (wasPending, conflicts) = (_pending is not null, _delivered?.Conflicts ?? []);

            // A registry of version 0.9 or older does not name its cluster in the catalogue.
            _pending =
                catalogue.Cluster != default
                    ? catalogue
                    : catalogue with
                    {
                        Cluster = node.View.Current.Host.Cluster?.Id ?? default,
                    };
            TryDeliver();
            return _pending is not null
                ? !wasPending
                : catalogue.Conflicts.Any(c => c.Hosts.Contains(node.Host) && !conflicts.Contains(c));
        }
    }

    /// <summary>Returns whether the registry must merge in this host's state. Called once per registration.</summary>
    public bool NeedsMerge()
    {
        lock (_lock)
            return _pending is not null || HasUnexplainedState();
    }

    public void OnRegistered(RegisterHostRequest request, HostKnown reply)
    {
        lock (_lock)
        {
            var isForeign = request.Cluster != default && request.Cluster != reply.Cluster;
            if ((request.NeedsMerge || isForeign) && !(_pending is null && _delivered?.Version >= reply.Version))
                _mergedVersion = reply.Version;
            TryDeliver();
        }
    }

    private void TryDeliver()
    {
        var (view, kernel) = (node.View.Current, node.ReadModels.Kernel.Current);
        if (_pending is null || (!kernel.IsScanComplete && !_pending.Tombstones.Aliases.IsEmpty))
            return;
        var current = _delivered ?? node.ReadModels.Catalogue.Current;
        if (_pending.IsOlderThan(current))
        {
            _pending = null;
            return;
        }

        var next = CatalogueCheck.Localize(_pending, view, kernel.Orphans.ByNetwork);
        if (next.Version >= _mergedVersion)
            _mergedVersion = null;
        else if (!CatalogueCheck.CanReplace(current, next, view))
            return;

        (_delivered, _pending) = (next, null);
        var update = new CatalogueUpdate(next);
        host.Networks.Tell(update);
        host.Routes.Tell(update);
    }

    /// <summary>
    /// Returns whether a local network disagreed with the catalogue in two consecutive checks. One is not enough,
    /// because a host can receive a block before the catalogue that lists it.
    /// </summary>
    private bool HasUnexplainedState()
    {
        if (_delivered is null)
            return false;
        var (view, orphans, previous) = (
            node.View.Current,
            node.ReadModels.Kernel.Current.Orphans.ByNetwork,
            _unexplained
        );
        if (_lastCheckInputs != (_delivered, view, orphans))
            _unexplained = [.. CatalogueCheck.FindInconsistentNetworks(_delivered, view, orphans)];
        _lastCheckInputs = (_delivered, view, orphans);
        return _unexplained.Overlaps(previous);
    }
}
