using IpvlanActors.Domain.Discovery;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Runtime.Directory;

namespace IpvlanActors.Daemon.Features.Discovery;

/// <param name="Name">The name that this host's Docker or Podman has for the network.</param>
internal sealed record ListedNetwork(NetworkId Id, string Name);

/// <summary>A container's addresses in one network.</summary>
internal sealed record ListedConnection(ListedNetwork Network, Ip? Ipv4, Ip? Ipv6);

/// <param name="Facts">The container. It is unhealthy if one of its links is unusable.</param>
/// <param name="IsRunning">False if its host is down. An unreachable daemon is no evidence of that.</param>
internal sealed record ListedContainer(
    DiscoveredContainer Facts,
    string Host,
    bool IsRunning,
    ValueList<ListedConnection> Connections
)
{
    public string State => IsRunning ? "running" : "dead";
}

/// <summary>What the discovery socket lists.</summary>
/// <param name="Containers">The containers by ID.</param>
internal sealed record DiscoveryListing(
    ImmutableArray<ListedNetwork> Networks,
    ImmutableSortedDictionary<string, ListedContainer> Containers
)
{
    /// <summary>Returns a container that was added, removed or changed, or null if there is none.</summary>
    public string? FindChange(DiscoveryListing old) =>
        Containers
            .Keys.Union(old.Containers.Keys)
            .FirstOrDefault(id => Containers.GetValueOrDefault(id) != old.Containers.GetValueOrDefault(id));
}

/// <summary>Builds the listing from the directory. It parses only the feeds that have changed.</summary>
internal sealed class DiscoveryListingBuilder(ReadModels models)
{
    private Dictionary<
        HostId,
        (Feed Feed, List<(DirectoryEntry Endpoint, DiscoveredContainer Container)> All)
    > _hosts = [];
    private Domain.Registry.Tombstones? _tombstones;
    private HashSet<HostId> _down = [];

    /// <summary>The endpoints of the last listing.</summary>
    public IEnumerable<(DirectoryEntry Endpoint, DiscoveredContainer Container)> Endpoints =>
        _hosts.Values.SelectMany(host => host.All);

    /// <summary>The hosts that were down and seem to be back. Each stays down until its daemon has replied.</summary>
    public IEnumerable<HostId> Returning =>
        _down.Where(host => !models.IsHostDown(host) && DirectoryListing.IsCurrent(host, models));

    /// <summary>Lists a host's containers as running again, unless it has failed or restarted since.</summary>
    public void OnReply(HostId host) => _down.ExceptWith([.. Returning.Where(h => h == host)]);

    /// <param name="silent">The hosts whose containers do not reply on the LAN.</param>
    public DiscoveryListing Build(IReadOnlySet<HostId> silent)
    {
        var directory = models.Directory.Current;
        // The directory translates the IDs of merged networks.
        if (!ReferenceEquals(_tombstones, _tombstones = models.Catalogue.Current.Tombstones))
            _hosts.Clear();
        _hosts = directory.Hosts.ToDictionary(
            host => host,
            host =>
                _hosts.TryGetValue(host, out var known) && ReferenceEquals(known.Feed, directory.FindFeed(host))
                    ? known
                    : (directory.FindFeed(host)!, [.. directory.GetDiscovered(host)])
        );
        // A host that boots replies to probes before its daemon has withdrawn the containers of the last boot.
        _down = [.. _hosts.Keys.Where(host => models.IsHostDown(host) || _down.Contains(host))];
        var networks = models
            .DiscoveryNetworks.Current.Order()
            .Where(id => models.GetSpec(id) is not null)
            .DistinctBy(models.Catalogue.Current.GetKey)
            .ToDictionary(models.Catalogue.Current.GetKey, id => new ListedNetwork(
                id,
                NetworkNames.GetDisplayName(id, models.GetSpec(id)!.Name, models)
            ));
        var containers = Endpoints
            .Where(e => networks.ContainsKey(e.Endpoint.Network) && !models.IsHostForgotten(e.Endpoint.Host))
            .GroupBy(e => e.Container.Id)
            .Select(Describe);
        return new(
            [.. networks.Values],
            containers.ToImmutableSortedDictionary(c => c.Facts.Id, c => c, StringComparer.Ordinal)
        );

        ListedContainer Describe(IEnumerable<(DirectoryEntry Endpoint, DiscoveredContainer Container)> endpoints)
        {
            var (host, facts) = (endpoints.First().Endpoint.Host, endpoints.First().Container);
            var connections =
                from endpoint in endpoints.Select(e => e.Endpoint)
                orderby networks[endpoint.Network].Name
                select new ListedConnection(
                    networks[endpoint.Network],
                    Find(endpoint, IpFamily.V4),
                    Find(endpoint, IpFamily.V6)
                );
            return new(
                endpoints.Any(e => e.Endpoint.IsDegraded) ? facts with { Health = "unhealthy" } : facts,
                KnownMembers.GetName(host, models),
                IsRunning: !_down.Contains(host) && !silent.Contains(host),
                [.. connections.DistinctBy(c => c.Network.Name)]
            );
        }

        static Ip? Find(DirectoryEntry endpoint, IpFamily family) =>
            endpoint.Addresses.Select(a => (Ip?)a.Address).FirstOrDefault(a => a?.Family == family);
    }
}
