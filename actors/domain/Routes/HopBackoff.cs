using IpvlanActors.Domain.Kernel;

namespace IpvlanActors.Domain.Routes;

/// <summary>Schedules repeated checks of next hops with exponential backoff. Times are in probe ticks.</summary>
internal sealed class HopBackoff(int initialDelay, int maxDelay)
{
    private readonly PriorityQueue<(Hop Hop, int Delay), long> _queue = new();

    public int Count => _queue.Count;

    /// <summary>Replaces the set of next hops, keeping the schedule of those that remain.</summary>
    public void SetHops(IEnumerable<Hop> hops, long firstDue)
    {
        var added = hops.ToHashSet();
        var kept = _queue.UnorderedItems.Where(item => added.Remove(item.Element.Hop)).ToList();
        _queue.Clear();
        _queue.EnqueueRange(kept);
        _queue.EnqueueRange(added.Select(hop => (hop, initialDelay)), firstDue);
    }

    public void Clear() => _queue.Clear();

    /// <summary>Returns the most overdue next hop and reschedules it, or returns null if none is due.</summary>
    public Hop? TakeDue(long tick)
    {
        if (!_queue.TryPeek(out var next, out var due) || due > tick)
            return null;
        _queue.DequeueEnqueue((next.Hop, Math.Min(next.Delay * 2, maxDelay)), tick + next.Delay);
        return next.Hop;
    }
}
