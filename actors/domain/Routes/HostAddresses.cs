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
    /// <summary>The latest addresses. A null hop key denotes the host's cluster address.</summary>
    private readonly Dictionary<(HostId Host, HopKey? Hop), Ip> _told = [];

    /// <summary>The owner of each address.</summary>
    public ImmutableDictionary<Ip, HostId> All { get; private set; } = [];

    public void Hear(HostId host, IEnumerable<HopAd> told) =>
        Hear(told.Select(ad => ((host, (HopKey?)ad.Key), ad.NextHop)));

    public void See(IEnumerable<(HostId Host, Ip Address)> members) =>
        Hear(members.Select(m => ((m.Host, (HopKey?)null), m.Address)));

    public void Keep(Func<HostId, bool> isHost)
    {
        var gone = _told.Keys.Where(k => !isHost(k.Host)).ToList();
        gone.ForEach(k => _told.Remove(k));
        if (gone.Count > 0)
            Collect();
    }

    private void Hear(IEnumerable<((HostId Host, HopKey? Hop) Key, Ip Address)> told)
    {
        var isNew = false;
        foreach (var (key, address) in told)
        {
            isNew |= !_told.TryGetValue(key, out var old) || old != address;
            _told[key] = address;
        }

        if (isNew)
            Collect();
    }

    private void Collect() =>
        All = ImmutableDictionary.CreateRange(
            _told.DistinctBy(t => t.Value).Select(t => KeyValuePair.Create(t.Value, t.Key.Host))
        );
}
