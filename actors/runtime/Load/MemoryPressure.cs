namespace IpvlanActors.Runtime.Load;

/// <summary>Compares this process's memory use with its limit: physical memory or the cgroup limit.</summary>
internal static class MemoryPressure
{
    /// <summary>The minimum interval between forced garbage collections.</summary>
    private static readonly TimeSpan MinCollectionInterval = TimeSpan.FromSeconds(2);

    private static long _lastCollection = -(long)MinCollectionInterval.TotalMilliseconds;

    public static bool IsAbove(double fraction)
    {
        var limit = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
        if (limit <= 0 || GC.GetTotalMemory(forceFullCollection: false) <= limit * fraction)
            return false;
        Collect();
        return GC.GetTotalMemory(forceFullCollection: false) > limit * fraction;
    }

    /// <summary>Forces a collection, so that uncollected garbage does not cause requests to be rejected.</summary>
    private static void Collect()
    {
        var (last, now) = (Volatile.Read(ref _lastCollection), Environment.TickCount64);
        if (
            now - last >= MinCollectionInterval.TotalMilliseconds
            && Interlocked.CompareExchange(ref _lastCollection, now, last) == last
        )
        {
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: true);
        }
    }
}
