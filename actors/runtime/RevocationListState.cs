namespace IpvlanActors.Runtime;

/// <summary>
/// Tracks whether this host has its cluster's revocation list, which is part of the catalogue. Without the list, a
/// revoked credential looks valid, so the host must reject all remote API callers.
/// </summary>
public sealed class RevocationListState(ReadModels models)
{
    private volatile bool _isKnown;

    /// <summary>Once true, stays true until the node stops, even if the registry becomes unreachable.</summary>
    public bool IsKnown
    {
        get
        {
            if (!_isKnown && HasClusterCatalogue())
                _isKnown = true;
            return _isKnown;
        }
    }

    /// <summary>Waits until the list is known. Returns false on timeout or cancellation.</summary>
    public async Task<bool> Wait(TimeSpan timeout, CancellationToken cancel)
    {
        var deadline = Task.Delay(timeout, cancel);
        while (true)
        {
            Task[] changes = [models.View.NextChange, models.Compared.NextChange, models.Cluster.NextChange, deadline];
            if (IsKnown || deadline.IsCompleted)
                return IsKnown;
            await Task.WhenAny(changes);
        }
    }

    private bool HasClusterCatalogue()
    {
        // A restored journal lacks the revocations since its backup.
        if (models.View.Current.Host.MustConfirm)
            return false;

        // The host is joining another cluster and still has the catalogue of its old one.
        var cluster = models.Catalogue.Current.Cluster;
        if (
            cluster != default
            && models.View.Current.Host.Cluster is { } joined
            && joined.Id != default
            && joined.Id != cluster
        )
        {
            return false;
        }

        if (models.Catalogue.Current.Hosts.Count > 1)
            return true;

        // A single-host catalogue may be left over from standalone use, or come from a registry that lost its data.
        // Accept it only from a running registry, and only if no other host could know more.
        return models.Compared.Current.Version > 0
            && models.Cluster.Current.Members.All(m => m.IsSelf || m.Host is null);
    }
}
