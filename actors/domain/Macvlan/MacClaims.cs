namespace IpvlanActors.Domain.Macvlan;

/// <summary>
/// Lists the hosts that have recently set out to use each MAC address, and that the directory may not show yet. The
/// registry's host keeps it in memory. Not thread-safe.
/// </summary>
public sealed class MacClaims
{
    /// <summary>Longer than a join, including the wait for a DHCP lease, and its way into every directory.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(2);

    private readonly Queue<(string Mac, TimeSpan At)> _order = [];
    private readonly Dictionary<string, List<HostId>> _hosts = [];

    /// <summary>Records a claim, and returns the other hosts that have made one before.</summary>
    /// <param name="now">A monotonic time.</param>
    public ImmutableArray<HostId> Add(string mac, HostId host, TimeSpan now)
    {
        while (_order.TryPeek(out var oldest) && now - oldest.At > Lifetime)
        {
            _hosts[_order.Dequeue().Mac].RemoveAt(0);
            if (_hosts[oldest.Mac].Count == 0)
                _hosts.Remove(oldest.Mac);
        }

        _order.Enqueue((mac, now));
        _hosts.TryAdd(mac, []);
        _hosts[mac].Add(host);
        return [.. _hosts[mac].Distinct().Where(other => other != host)];
    }
}
