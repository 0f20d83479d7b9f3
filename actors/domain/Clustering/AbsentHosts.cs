namespace IpvlanActors.Domain.Clustering;

/// <summary>
/// Selects the absent hosts that a member asks whether they have formed a separate cluster. In a large cluster, a
/// restarted host finds its own way back, and each query would cost it two more handshakes.
/// </summary>
public sealed class AbsentHosts
{
    /// <summary>How long a host of a large cluster must be absent, unless it is a seed or a voter.</summary>
    public static readonly TimeSpan GracePeriod = TimeSpan.FromMinutes(1);

    private Dictionary<string, TimeSpan> _since = [];
    private int _turn;

    /// <summary>Returns the hosts for a member of a large cluster that looks for them.</summary>
    /// <param name="urgent">The seeds and voters, around which a separate cluster would form.</param>
    /// <param name="isBlocked">The registry is missing or waits for hosts, so there is no grace period.</param>
    public IEnumerable<string> Select(
        ImmutableArray<string> missing,
        IEnumerable<string> urgent,
        bool isBlocked,
        TimeSpan now
    )
    {
        _since = missing.ToDictionary(host => host, host => _since.GetValueOrDefault(host, now));
        var overdue = missing.RemoveAll(host => !isBlocked && now - _since[host] < GracePeriod);
        _turn = (_turn + 1) % Math.Max(overdue.Length, 1);
        return urgent.Intersect(missing).Union(overdue.Skip(_turn).Take(1));
    }
}
