namespace IpvlanActors.Daemon.Runtimes.Docker;

/// <summary>
/// Tracks the addresses of existing endpoints, which dockerd requests again after it restarts. Each repeat is accepted
/// once and allocates nothing. If it came from a new container instead, creating that container's endpoint fails.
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
