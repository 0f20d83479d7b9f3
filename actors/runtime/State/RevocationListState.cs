namespace IpvlanActors.Runtime.State;

/// <summary>
/// Tracks whether this host has received its cluster's credential revocation list from the registry. Without the list,
/// a revoked credential looks valid, so the host must reject all remote API callers.
/// </summary>
public sealed class RevocationListState(ReadModels models)
{
    private volatile bool _isKnown;
    private volatile bool _isJoining;

    /// <summary>
    /// Whether this host has the revocation list. Stays true until shutdown, even if the registry becomes unreachable.
    /// </summary>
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
    public Task<bool> Wait(TimeSpan timeout, CancellationToken cancel) =>
        models.WaitUntil(() => IsKnown, Task.Delay(timeout, cancel));

    /// <summary>Stops or resumes trusting the list of a standalone host, which is about to join a cluster.</summary>
    public void SetJoining(bool isJoining) => (_isJoining, _isKnown) = (isJoining, false);

    private bool HasClusterCatalogue()
    {
        // A journal restored from a backup lacks the revocations made after that backup.
        if (models.View.Current.Host.MustConfirm)
            return false;

        // The host is joining another cluster and still has the revocation list of its old one.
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

        // Registry state that lists only one host may be left over from standalone use or follow data loss. Trust it
        // only if a running registry sent it and the cluster has no other host.
        return !_isJoining
            && models.Compared.Current.Version > 0
            && models.Cluster.Current.Members.All(m => m.IsSelf || m.Host is null);
    }
}
