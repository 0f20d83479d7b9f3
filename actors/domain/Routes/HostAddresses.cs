using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;

namespace IpvlanActors.Domain.Routes;

/// <summary>
/// Tracks other hosts' addresses so that they are never assigned to containers, which would make those hosts
/// unreachable. An address is kept until it is replaced or its host is removed, because the machine may be up while its
/// daemon is stopped.
/// </summary>
public sealed class HostAddresses
{
    /// <summary>The latest next-hop addresses of each host. The entry with a null Hop is its cluster address.</summary>
    private readonly Dictionary<(HostId Host, HopKey? Hop), Ip> _addresses = [];

    /// <summary>The owner of each address.</summary>
    public ImmutableDictionary<Ip, HostId> All { get; private set; } = [];

    public void Update(HostId host, IEnumerable<HopAdvertisement> advertised) =>
        Update(advertised.Select(ad => ((host, (HopKey?)ad.Key), ad.NextHop)));

    public void UpdateMembers(IEnumerable<(HostId Host, Ip Address)> members) =>
        Update(members.Select(m => ((m.Host, (HopKey?)null), m.Address)));

    public void Retain(Func<HostId, bool> isRegistered)
    {
        var removed = _addresses.Keys.Where(k => !isRegistered(k.Host)).ToList();
        removed.ForEach(k => _addresses.Remove(k));
        if (removed.Count > 0)
            RebuildIndex();
    }

    private void Update(IEnumerable<((HostId Host, HopKey? Hop) Key, Ip Address)> advertised)
    {
        var changed = false;
        foreach (var (key, address) in advertised)
        {
            changed |= !_addresses.TryGetValue(key, out var old) || old != address;
            _addresses[key] = address;
        }

        if (changed)
            RebuildIndex();
    }

    private void RebuildIndex() =>
        All = ImmutableDictionary.CreateRange(
            _addresses.DistinctBy(t => t.Value).Select(t => KeyValuePair.Create(t.Value, t.Key.Host))
        );
}
