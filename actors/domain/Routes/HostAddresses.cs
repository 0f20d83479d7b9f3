namespace IpvlanActors.Domain.Routes;

/// <summary>
/// Tracks other hosts' addresses so that they are never assigned to containers, which would make those hosts
/// unreachable. An address is kept until it is replaced or its host is removed, because the machine may be up while its
/// daemon is stopped.
/// </summary>
public sealed class HostAddresses
{
    /// <summary>Each host's next hops and tunnel endpoints. The entry with a null Hop is its cluster address.</summary>
    private readonly Dictionary<(HostId Host, HopKey? Hop, bool IsTunnel), Ip> _addresses = [];

    /// <summary>The cached value of <see cref="All"/>, or null after an address was replaced or removed.</summary>
    private ImmutableDictionary<Ip, HostId>? _index;

    /// <summary>The owner of each address.</summary>
    public ImmutableDictionary<Ip, HostId> All =>
        _index ??= _addresses.DistinctBy(t => t.Value).ToImmutableDictionary(t => t.Value, t => t.Key.Host);

    public void Update(HostId host, IEnumerable<HopAdvertisement> advertised)
    {
        foreach (var ad in advertised)
        {
            Set((host, ad.Key, false), ad.NextHop);
            if (ad.Tunnel is { } tunnel)
                Set((host, ad.Key, true), tunnel);
        }
    }

    public void UpdateMembers(IEnumerable<(HostId Host, Ip Address)> members)
    {
        foreach (var (host, address) in members)
            Set((host, null, false), address);
    }

    public void Retain(Func<HostId, bool> isRegistered)
    {
        var removed = _addresses.Keys.Where(k => !isRegistered(k.Host)).ToList();
        removed.ForEach(k => _addresses.Remove(k));
        if (removed.Count > 0)
            _index = null;
    }

    private void Set((HostId Host, HopKey? Hop, bool IsTunnel) key, Ip address)
    {
        if (_addresses.TryGetValue(key, out var old) && old != address)
            _index = null;
        else if (_index?.ContainsKey(address) == false)
            _index = _index.Add(address, key.Host);
        _addresses[key] = address;
    }
}
