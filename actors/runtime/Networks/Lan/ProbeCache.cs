namespace IpvlanActors.Runtime.Networks.Lan;

/// <summary>
/// The latest probe result for each address of a network. Results are dated by the start of their probe, on a monotonic
/// clock, and are not journaled.
/// </summary>
internal sealed class ProbeCache
{
    private readonly Dictionary<Ip, TimeSpan> _probedAt = [];

    /// <summary>The addresses whose last probe got a reply, each with a description of the device.</summary>
    public ImmutableDictionary<Ip, string> Occupied { get; private set; } = [];

    public bool WasProbedSince(Ip address, TimeSpan time) => _probedAt.TryGetValue(address, out var at) && at >= time;

    public void Record(IEnumerable<Ip> probed, ImmutableDictionary<Ip, ProbeReply> replies, TimeSpan startedAt)
    {
        foreach (var address in probed.Where(a => !_probedAt.TryGetValue(a, out var at) || at <= startedAt))
        {
            _probedAt[address] = startedAt;
            Occupied = replies.TryGetValue(address, out var reply)
                ? Occupied.SetItem(address, reply.Device)
                : Occupied.Remove(address);
        }
    }

    /// <summary>Removes the results that are older than the given times.</summary>
    public void Expire(TimeSpan freeBefore, TimeSpan occupiedBefore)
    {
        foreach (var (address, at) in _probedAt)
        {
            if (at >= (Occupied.ContainsKey(address) ? occupiedBefore : freeBefore))
                continue;
            _probedAt.Remove(address);
            Occupied = Occupied.Remove(address);
        }
    }
}
