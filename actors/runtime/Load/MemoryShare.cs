namespace IpvlanActors.Runtime.Load;

/// <summary>Compares this process's memory use with its limit: physical memory or the cgroup limit.</summary>
internal static class MemoryShare
{
    /// <summary>The minimum interval between forced garbage collections.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(2);

    private static long _collected = -(long)Pause.TotalMilliseconds;

    public static bool IsAbove(double share)
    {
        var limit = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
        if (limit <= 0 || GC.GetTotalMemory(forceFullCollection: false) <= limit * share)
            return false;
        Collect();
        return GC.GetTotalMemory(forceFullCollection: false) > limit * share;
    }

    /// <summary>Forces a collection, so that uncollected garbage does not cause requests to be rejected.</summary>
    private static void Collect()
    {
        var (last, now) = (Volatile.Read(ref _collected), Environment.TickCount64);
        if (now - last >= Pause.TotalMilliseconds && Interlocked.CompareExchange(ref _collected, now, last) == last)
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: true);
    }
}
