using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Ipam;

namespace IpvlanActors.Daemon.Services.Docker;

/// <summary>
/// Infers which container requests an address from dockerd's events, because only Docker 29 and later name it. The
/// container is the one that was most recently created or stopped. A wrong guess only selects another free address.
/// </summary>
internal sealed class StartingContainers(TimeProvider clock)
{
    /// <summary>A container that has not started this long after its creation is not about to start.</summary>
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(30);

    /// <summary>The longest time for which a restarting container has no address.</summary>
    private static readonly TimeSpan RestartGap = TimeSpan.FromSeconds(3);

    private readonly Lock _lock = new();
    private readonly List<CreatedContainer> _created = [];

    /// <summary>The identities of removed containers, oldest first.</summary>
    private readonly OrderedDictionary<string, bool> _removed = [];

    public void OnEvent(string action, string id, string name)
    {
        var identity = ContainerIdentity.OfDocker(name.TrimStart('/'));
        lock (_lock)
        {
            _created.RemoveAll(c => IsExpired(c) || (c.Id == id && action is "start" or "destroy"));
            if (action == "create")
                _created.Add(new(id, clock.GetUtcNow()));
            if (_created.Find(c => c.Id == id) is { } created)
                created.Identity = identity; // Compose renames a container between creating and starting it.
            if (action == "destroy")
                _removed[identity] = true;
            else
                _removed.Remove(identity);
            if (_removed.Count > RememberedAddresses.Capacity)
                _removed.RemoveAt(0);
        }
    }

    /// <summary>Returns the identity of the container that probably requests an address, or null.</summary>
    public string? Guess(HostNetworkState network, IpFamily family)
    {
        lock (_lock)
        {
            var stopped = GetStopped(network, family).FirstOrDefault(r => network.FindBlock(r.Address) is not null);
            foreach (var created in _created.Where(c => !IsExpired(c) && !(c.At < stopped?.Since)))
            {
                if (created.Served.Add((network.Network, family)))
                    return created.Identity;
            }

            return stopped?.Identity;
        }
    }

    /// <summary>
    /// Returns the identity of the container that requests a DHCP lease, or null if several might. A wrong guess would
    /// register another container's host name with the server.
    /// </summary>
    public string? FindSoleCandidate(HostNetworkState network)
    {
        lock (_lock)
        {
            var stopped = GetStopped(network, IpFamily.V4).Take(2).ToList();
            var lastStop = stopped.FirstOrDefault()?.Since;
            var created = _created.FindAll(c => !IsExpired(c) && !(c.At < lastStop));
            if (created.Count > 0)
                return created is [var one] && one.Served.Add((network.Network, IpFamily.V4)) ? one.Identity : null;
            if (stopped.Count > 1)
                stopped.RemoveAll(r => clock.GetUtcNow() - r.Since > RestartGap);
            return stopped is [var only] ? only.Identity : null;
        }
    }

    /// <summary>Returns the free addresses of stopped containers, newest first.</summary>
    private IEnumerable<RememberedAddress> GetStopped(HostNetworkState network, IpFamily family) =>
        network.Remembered.NewestFirst.Where(r =>
            r.Address.Family == family
            && ContainerIdentity.IsDocker(r.Identity)
            && !_removed.ContainsKey(r.Identity)
            && network.FindHolder(r.Address) is null
        );

    private bool IsExpired(CreatedContainer container) => clock.GetUtcNow() - container.At > StartTimeout;

    private sealed record CreatedContainer(string Id, DateTimeOffset At)
    {
        public string Identity { get; set; } = "";

        /// <summary>The requests already attributed to the container. It sends one per network and family.</summary>
        public HashSet<(NetworkId, IpFamily)> Served { get; } = [];
    }
}
