using IpvlanActors.Domain.Recovery;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Connection;

/// <summary>
/// Delivers each received catalogue (the cluster's networks and block owners) to this host's actors. A catalogue that
/// is missing data known to this host is held back until the registry has recovered that data.
/// </summary>
/// <remarks>
/// <see cref="Replication.FeedsActor"/> and <see cref="ClusterNodeActor"/> share this object under a lock. Making it
/// an actor would delay every route update by one more message.
/// </remarks>
internal sealed class CatalogueGate(NodeContext node, ClusterListeners host)
{
    private readonly Lock _lock = new();
    private Catalogue? _delivered;
    private Catalogue? _pending;

    /// <summary>
    /// The first version of the registry's published state (catalogue) that includes the data recovered from this host.
    /// Null once that version has been delivered to local actors.
    /// </summary>
    private long? _mergedVersion;

    private (Catalogue, HostView, ILookup<NetworkId, Ip>)? _lastCheckInputs;
    private HashSet<NetworkId> _unexplained = [];

    /// <returns>
    /// Whether this update reveals a new mismatch, so the cluster registry must fetch this host's state.
    /// </returns>
    public bool Offer(Catalogue catalogue)
    {
        // Applying this catalogue would disconnect all containers, although the next identity can keep most of them.
        if (catalogue.HasRetired(node.Host))
        {
            node.Ended.TrySetResult(IdentityEnd.Retired);
            return false;
        }

        lock (_lock)
        {
            var (wasPending, conflicts) = (_pending is not null, _delivered?.Conflicts ?? []);
            _pending = catalogue;
            TryDeliver();
            return _pending is not null
                ? !wasPending
                : catalogue.Conflicts.Any(c => c.Hosts.Contains(node.Host) && !conflicts.Contains(c));
        }
    }

    /// <summary>
    /// Returns whether the cluster registry must fetch this host's state because the two disagree. Called once each
    /// time this host is due to register.
    /// </summary>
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
    /// Returns whether a local network differed from the registry's published state in two consecutive checks. A single
    /// mismatch is normal, because a host can receive an address block before its assignment is published.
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
