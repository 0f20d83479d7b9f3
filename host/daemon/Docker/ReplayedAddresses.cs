using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Endpoints;

namespace IpvlanActors.Daemon.Docker;

/// <summary>
/// Tracks the address requests that a restarted dockerd replays, once per endpoint, after requesting each network's
/// pool. They change nothing. If a new container requests such an address meanwhile, its endpoint is refused.
/// </summary>
internal sealed class ReplayedAddresses
{
    private readonly Lock _lock = new();
    private readonly HashSet<Ip> _expected = [];

    public void Expect(IEnumerable<EndpointState> endpoints)
    {
        lock (_lock)
            _expected.UnionWith(endpoints.SelectMany(e => e.Addresses).Select(a => a.Address));
    }

    public bool TryConsume(Ip address)
    {
        lock (_lock)
            return _expected.Remove(address);
    }
}
