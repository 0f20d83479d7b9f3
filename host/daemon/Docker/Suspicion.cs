namespace IpvlanActors.Daemon.Docker;

/// <summary>
/// Reports items that stay missing for a grace period. One miss is not enough, because dockerd lists an endpoint only
/// shortly after creating it.
/// </summary>
internal sealed class Suspicion<T>(TimeSpan patience)
    where T : notnull
{
    private Dictionary<T, DateTimeOffset> _since = [];

    public bool IsEmpty => _since.Count == 0;

    /// <param name="missing">All items that are currently missing.</param>
    /// <returns>The items that have been missing for the whole grace period.</returns>
    public IReadOnlyList<T> Look(IEnumerable<T> missing, DateTimeOffset now)
    {
        _since = missing.Distinct().ToDictionary(m => m, m => _since.GetValueOrDefault(m, now));
        return [.. _since.Where(s => now - s.Value >= patience).Select(s => s.Key)];
    }

    public void Clear() => _since.Clear();
}
