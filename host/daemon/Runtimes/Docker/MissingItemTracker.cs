namespace IpvlanActors.Daemon.Runtimes.Docker;

/// <summary>
/// Reports items that stay missing for a grace period. One miss is not enough, because dockerd lists an endpoint only
/// shortly after creating it.
/// </summary>
internal sealed class MissingItemTracker<T>(TimeSpan gracePeriod)
    where T : notnull
{
    private Dictionary<T, DateTimeOffset> _missingSince = [];

    public bool IsEmpty => _missingSince.Count == 0;

    /// <param name="missing">All items that are currently missing.</param>
    /// <returns>The items that have been missing for the whole grace period.</returns>
    public IReadOnlyList<T> Update(IEnumerable<T> missing, DateTimeOffset now)
    {
        _missingSince = missing
            .Distinct()
            .ToDictionary(m => m, m => _missingSince.TryGetValue(m, out var since) && since < now ? since : now);
        return [.. _missingSince.Where(s => now - s.Value >= gracePeriod).Select(s => s.Key)];
    }

    public void Clear() => _missingSince.Clear();
}
