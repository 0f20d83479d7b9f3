using IpvlanActors.Domain.Feeds;

namespace IpvlanActors.Runtime.Directory;

/// <summary>An endpoint of any host, with the names to show for its host and network.</summary>
/// <param name="NetworkName">The network's own name.</param>
/// <param name="IsStale">Whether the entry may be outdated. See <see cref="DirectoryListing.IsCurrent"/>.</param>
public sealed record ListedEndpoint(
    DirectoryEntry Entry,
    string HostName,
    string NetworkName,
    string NetworkDisplayName,
    bool IsStale
)
{
    /// <summary>The paging key. It starts with the host, so that a page needs only some hosts' feeds.</summary>
    public string Key => $"{Entry.Host}.{Entry.Endpoint}";

    /// <summary>
    /// <c>joined</c>, <c>degraded</c> if its link is missing or unusable, or <c>detached</c> if the endpoint holds its
    /// addresses without a container.
    /// </summary>
    public string State =>
        !Entry.IsJoined ? "detached"
        : Entry.IsDegraded ? "degraded"
        : "joined";
}

/// <summary>How far the directory can be trusted for one host.</summary>
/// <param name="State"><c>current</c>, <c>stale</c>, or <c>missing</c> if none of its endpoints are listed.</param>
/// <param name="Reason">A sentence that explains the state, or empty if it is <c>current</c>.</param>
public sealed record ListedHost(HostId Host, string Name, string State, string Reason);

/// <summary>Presents <see cref="ReadModels.Directory"/> to users.</summary>
public static class DirectoryListing
{
    /// <summary>Lists the endpoints of all hosts that have not been forgotten, ordered by key.</summary>
    public static IEnumerable<ListedEndpoint> ListEndpoints(ReadModels models) => ListEndpointsAfter("", models);

    /// <summary>
    /// Continues <see cref="ListEndpoints"/> after a key. It parses a host's feed only on reaching it.
    /// </summary>
    public static IEnumerable<ListedEndpoint> ListEndpointsAfter(string key, ReadModels models) =>
        ListFrom(key.Split('.')[0], models).SkipWhile(e => string.CompareOrdinal(e.Key, key) <= 0);

    private static IEnumerable<ListedEndpoint> ListFrom(string firstHost, ReadModels models)
    {
        var directory = models.Directory.Current;
        var networks = new Dictionary<NetworkId, (string Name, string DisplayName)>();
        var hosts = directory.Hosts.Where(h =>
            string.CompareOrdinal(h.ToString(), firstHost) >= 0 && !models.IsHostForgotten(h)
        );
        foreach (var host in hosts.OrderBy(h => h.ToString(), StringComparer.Ordinal))
        {
            var (hostName, isStale) = (KnownMembers.GetName(host, models), !IsCurrent(host, models));
            foreach (var entry in directory.GetEndpoints(host).OrderBy(e => e.Endpoint))
            {
                if (!networks.TryGetValue(entry.Network, out var network))
                {
                    var name = models.GetSpec(entry.Network)?.Name ?? entry.Network.Short;
                    networks[entry.Network] = network = (
                        name,
                        NetworkNames.GetDisplayName(entry.Network, name, models)
                    );
                }

                yield return new(entry, hostName, network.Name, network.DisplayName, isStale);
            }
        }
    }

    /// <summary>Lists all registered or connected hosts, ordered by name.</summary>
    public static IEnumerable<ListedHost> ListHosts(ReadModels models) =>
        models
            .Catalogue.Current.Hosts.Keys.Union(models.Directory.Current.Hosts)
            .Union(models.Cluster.Current.Members.Select(m => m.Host).OfType<HostId>())
            .Where(host => !models.IsHostForgotten(host))
            .Select(host => GetHost(host, models))
            .OrderBy(host => host.Name, StringComparer.Ordinal);

    /// <summary>Returns whether a host is reachable and has published its endpoints since it last started.</summary>
    public static bool IsCurrent(HostId host, ReadModels models) =>
        !models.IsHostStale(host)
        && models.Directory.Current.FindFeed(host) is { } feed
        && !IsFromEarlierRun(host, feed, models);

    /// <summary>Names the holders of a duplicate address.</summary>
    public static string Describe(DuplicateAddress duplicate, ReadModels models) =>
        $"address {duplicate.Address} is in use on several hosts: "
        + string.Join(
            ", ",
            duplicate.Holders.Select(e => $"{e.DisplayName} on {KnownMembers.GetName(e.Host, models)}")
        );

    internal static bool IsFromEarlierRun(HostId host, Feed feed, ReadModels models) =>
        host != models.View.Current.Host.Id
        && feed.Mark.Incarnation < models.Catalogue.Current.Hosts.GetValueOrDefault(host)?.Incarnation;

    internal static bool IsLegacy(HostId host, ReadModels models) =>
        models.Cluster.Current.Members.Any(m => m.Host == host && m is { IsLegacy: true, Reachable: true });

    private static ListedHost GetHost(HostId host, ReadModels models)
    {
        var name = KnownMembers.GetName(host, models);
        if (IsCurrent(host, models))
            return new(host, name, "current", "");
        var cause =
            models.IsHostStale(host) ? "is unreachable"
            : IsLegacy(host, models) ? "runs ipvland 0.9 or older, which does not publish endpoints"
            : "has just started or connected";
        return models.Directory.Current.FindFeed(host) is null
            ? new(host, name, "missing", $"host {name} {cause}, so its endpoints are not listed.")
            : new(host, name, "stale", $"host {name} {cause}, so its endpoints may be outdated.");
    }
}
