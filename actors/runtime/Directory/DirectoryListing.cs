using IpvlanActors.Domain.Feeds;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Runtime.Directory;

/// <summary>Presents <see cref="ReadModels.Directory"/> to users.</summary>
public static class DirectoryListing
{
    /// <summary>
    /// Lists the endpoints of all hosts that have not been forgotten, ordered by key. It parses a host's feed only on
    /// reaching it.
    /// </summary>
    /// <param name="after">The key to continue after, or empty to start with the first.</param>
    /// <param name="network">The network to list, or null for all.</param>
    /// <param name="project">The Compose project to list, or null for all endpoints.</param>
    public static IEnumerable<EndpointSummary> ListEndpoints(
        IClusterModels models,
        string after = "",
        NetworkId? network = null,
        string? project = null
    ) =>
        ListFrom(
                after.Split('.')[0],
                e => (network is null || e.Network == network) && (project is null || e.Names.Project == project),
                models
            )
            .SkipWhile(e => string.CompareOrdinal(GetKey(e), after) <= 0);

    /// <summary>Returns the paging key. It starts with the host, so that a page needs only some hosts' feeds.</summary>
    public static string GetKey(EndpointSummary endpoint) => $"{endpoint.HostId}.{endpoint.Id}";

    private static IEnumerable<EndpointSummary> ListFrom(
        string firstHost,
        Func<DirectoryEntry, bool> select,
        IClusterModels models
    )
    {
        var directory = models.Directory.Current;
        var networks = new Dictionary<NetworkId, (string Name, string DisplayName)>();
        var hosts = directory.Hosts.Where(h =>
            string.CompareOrdinal(h.ToString(), firstHost) >= 0 && !models.IsHostForgotten(h)
        );
        foreach (var host in hosts.OrderBy(h => h.ToString(), StringComparer.Ordinal))
        {
            var (hostId, hostName, isStale) = (
                host.ToString(),
                KnownMembers.GetName(host, models),
                !IsCurrent(host, models)
            );
            foreach (var entry in directory.GetEndpoints(host).Where(select).OrderBy(e => e.Endpoint))
            {
                if (!networks.TryGetValue(entry.Network, out var network))
                {
                    var name = models.GetSpec(entry.Network)?.Name ?? entry.Network.Short;
                    networks[entry.Network] = network = (
                        name,
                        NetworkNames.GetDisplayName(entry.Network, name, models)
                    );
                }

                yield return EndpointListBuilder.GetSummary(entry, network.Name) with
                {
                    NetworkDisplayName = network.DisplayName,
                    Host = hostName,
                    HostId = hostId,
                    Stale = isStale,
                };
            }
        }
    }

    /// <summary>Lists all registered or connected hosts, ordered by name.</summary>
    public static IEnumerable<DirectoryHost> ListHosts(IClusterModels models) =>
        models
            .Catalogue.Current.Hosts.Keys.Union(models.Directory.Current.Hosts)
            .Union(models.Cluster.Current.Members.Select(m => m.Host).OfType<HostId>())
            .Where(host => !models.IsHostForgotten(host))
            .Select(host => GetHost(host, models))
            .OrderBy(host => host.Name, StringComparer.Ordinal);

    /// <summary>Returns whether a host is reachable and has published its endpoints since it last started.</summary>
    public static bool IsCurrent(HostId host, IClusterModels models) =>
        !models.IsHostStale(host)
        && models.Directory.Current is var directory
        && directory.FindFeed(host) is { } feed
        && !directory.Restored.Contains(host)
        && !IsFromEarlierRun(host, feed, models);

    /// <summary>Returns whether the feed of every registered host has arrived since this host started.</summary>
    public static bool IsComplete(IClusterModels models) =>
        models.Directory.Current is var directory
        && models.Catalogue.Current.Hosts.Keys.All(h =>
            directory.FindFeed(h) is not null && !directory.Restored.Contains(h)
        );

    /// <summary>Returns a text such as <c>proxy-1 on h2</c>.</summary>
    public static string Describe(DirectoryEntry entry, IClusterModels models) =>
        $"{entry.DisplayName} on {KnownMembers.GetName(entry.Host, models)}";

    /// <summary>Names the holders of a duplicate address.</summary>
    public static string Describe(DuplicateAddress duplicate, IClusterModels models) =>
        $"address {duplicate.Address} is in use on several hosts: "
        + string.Join(", ", duplicate.Holders.Select(e => Describe(e, models)));

    private static bool IsFromEarlierRun(HostId host, Feed feed, IClusterModels models) =>
        host != models.View.Current.Host.Id
        && feed.Mark.Incarnation < models.Catalogue.Current.Hosts.GetValueOrDefault(host)?.Incarnation;

    private static DirectoryHost GetHost(HostId host, IClusterModels models)
    {
        var name = KnownMembers.GetName(host, models);
        if (IsCurrent(host, models))
            return new(name, host.ToString(), "current", "");
        var cause = models.IsHostStale(host) ? "is unreachable" : "has just started or connected";
        return models.Directory.Current.FindFeed(host) is null
            ? new(name, host.ToString(), "missing", $"host {name} {cause}, so its endpoints are not listed.")
            : new(name, host.ToString(), "stale", $"host {name} {cause}, so its endpoints may be outdated.");
    }
}
