using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Runtime.Directory;

/// <summary>
/// Searches the journals of all hosts for an address or a name. It bypasses the command dispatcher, so that slow
/// searches cannot take the place of joins in its queue.
/// </summary>
public static class WhoisSearch
{
    /// <summary>The deadline for all hosts. Shorter than the 12 s after which the .NET client retries.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    public static async Task<Result<WhoisResult>> Run(NodeContext node, EndpointSearch search)
    {
        if (search.Validate() is { } invalid)
            return invalid;

        // Events and the wire format have millisecond precision.
        if (search.At is { } at)
            search = search with { At = DateTimeOffset.FromUnixTimeMilliseconds(at.ToUnixTimeMilliseconds()) };
        var models = node.ReadModels;
        var catalogue = models.Catalogue.Current;
        var current = catalogue
            .Hosts.Keys.Concat(models.Cluster.Current.Members.Select(m => m.Host).OfType<HostId>())
            .Prepend(node.Host)
            .ToList();
        var forgotten = catalogue.Tombstones.HostRemovals.Keys.Except(current).ToList();
        var hosts = current.Union(KnownMembers.GetAll(models).Select(m => m.Host).Except(forgotten));
        var replies = await node.Queries.AskAll(hosts, new WhoisQuery(search), Timeout);
        return WhoisResult.Merge(
            search,
            [.. replies.Select(r => new HostMatches(r.Host, GetName(r.Host), r.Result.Map(reply => reply.Matches)))],
            forgotten.Select(GetName)
        );

        string GetName(HostId host) => host == node.Host ? node.HostName : KnownMembers.GetName(host, models);
    }

    /// <summary>Registers the handler that searches this host's journal.</summary>
    internal static void Serve(NodeContext node, Func<IHistory> openHistory) =>
        node.Queries.Register<WhoisQuery, WhoisReply>(
            async (query, cancellationToken) =>
            {
                if (query.Search.Validate() is { } invalid)
                    return invalid;
                using var history = openHistory();
                var found = await history.FindEndpoints(query.Search, cancellationToken);
                var named = found.Records.Select(r => r with { NetworkName = GetNetworkName(r.Network, node) });
                return new WhoisReply(found with { Records = [.. named] });
            }
        );

    private static string GetNetworkName(NetworkId network, NodeContext node)
    {
        var catalogue = node.ReadModels.Catalogue.Current;
        return (node.ReadModels.GetSpec(network) ?? node.ReadModels.GetSpec(catalogue.GetKey(network)))?.Name
            ?? catalogue.Tombstones.Networks.GetValueOrDefault(catalogue.Tombstones.Resolve(network))?.Name
            ?? network.Short;
    }
}
