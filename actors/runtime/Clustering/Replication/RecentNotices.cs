namespace IpvlanActors.Runtime.Clustering.Replication;

/// <summary>Suppresses repeated failure notices. Several hosts detect each failure, and each has two uplinks.</summary>
internal sealed class RecentNotices(TimeProvider clock)
{
    private static readonly TimeSpan Window = TimeSpan.FromSeconds(1);

    private readonly Queue<(HostId Host, long At)> _recent = [];

    /// <returns>False if the host was reported within the last second.</returns>
    public bool TryAdd(HostId host)
    {
        while (_recent.TryPeek(out var oldest) && clock.GetElapsedTime(oldest.At) >= Window)
            _recent.Dequeue();
        if (_recent.Any(r => r.Host == host))
            return false;
        _recent.Enqueue((host, clock.GetTimestamp()));
        return true;
    }
}
