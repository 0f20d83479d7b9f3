using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Recovery;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>
/// Passes catalogues from the feed to the host. A catalogue that lacks state known to this host is held back until
/// the registry has merged the host's report.
/// </summary>
/// <remarks>
/// <see cref="FeedsActor"/> and <see cref="ClusterNodeActor"/> share it under a lock. An actor would add a hop to the
/// path of every route.
/// </remarks>
internal sealed class CatalogueGate(NodeContext node, ClusterListeners host)
{
    private readonly Lock _lock = new();
    private Catalogue? _delivered;
    private Catalogue? _held;

    /// <summary>The first catalogue version that includes this host's report, until it has been delivered.</summary>
    private long? _merged;

    private (Catalogue, HostView, ILookup<NetworkId, Ip>)? _checked;
    private HashSet<NetworkId> _unexplained = [];

    /// <returns>Whether the registry now needs this host's report.</returns>
    public bool Offer(Catalogue catalogue)
    {
        lock (_lock)
        {
            var (wasHolding, conflicts) = (_held is not null, _delivered?.Conflicts ?? []);

            // A registry of version 0.9 or older does not name its cluster in the catalogue.
            _held =
                catalogue.Cluster != default
                    ? catalogue
                    : catalogue with
                    {
                        Cluster = node.View.Current.Host.Cluster?.Id ?? default,
                    };
            TryDeliver();
            return _held is not null
                ? !wasHolding
                : catalogue.Conflicts.Any(c => c.Hosts.Contains(node.Host) && !conflicts.Contains(c));
        }
    }

    /// <summary>Returns whether the registry must merge this host's report. Called once per registration.</summary>
    public bool NeedsMerge()
    {
        lock (_lock)
            return _held is not null || HasUnexplainedState();
    }

    public void OnRegistered(RegisterHostRequest request, HostKnown reply)
    {
        lock (_lock)
        {
            var isForeign = request.Cluster != default && request.Cluster != reply.Cluster;
            if ((request.NeedsMerge || isForeign) && !(_held is null && _delivered?.Version >= reply.Version))
                _merged = reply.Version;
            TryDeliver();
        }
    }

    private void TryDeliver()
    {
        var (view, kernel) = (node.View.Current, node.ReadModels.Kernel.Current);
        if (_held is null || (!kernel.IsSurveyed && !_held.Tombstones.Aliases.IsEmpty))
            return;
        var current = _delivered ?? node.ReadModels.Catalogue.Current;
        if (_held.IsOlderThan(current))
        {
            _held = null;
            return;
        }

        var next = CatalogueCheck.Localize(_held, view, kernel.Strays.ByNetwork);
        if (next.Version >= _merged)
            _merged = null;
        else if (!CatalogueCheck.CanReplace(current, next, view))
            return;

        (_delivered, _held) = (next, null);
        var update = new CatalogueUpdate(next);
        host.Networks.Tell(update);
        host.Routes.Tell(update);
    }

    /// <summary>Requires a mismatch in two consecutive checks, as a grant can arrive before its catalogue.</summary>
    private bool HasUnexplainedState()
    {
        if (_delivered is null)
            return false;
        var (view, strays, before) = (node.View.Current, node.ReadModels.Kernel.Current.Strays.ByNetwork, _unexplained);
        if (_checked != (_delivered, view, strays))
            _unexplained = [.. CatalogueCheck.Unexplained(_delivered, view, strays)];
        _checked = (_delivered, view, strays);
        return _unexplained.Overlaps(before);
    }
}
