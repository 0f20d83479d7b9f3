using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Runtime.Directory;

/// <summary>Serves the queries about who had an address or a name.</summary>
internal static class WhoisSearch
{
    /// <summary>Registers the handlers that search this host's journal.</summary>
    public static void Serve(NodeContext node, Func<IHistory> openHistory)
    {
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
        node.Queries.Register<HoldersQuery, HoldersReply>(
            async (query, cancellationToken) =>
            {
                using var history = openHistory();
                return new HoldersReply(await history.FindHolders(query.Uses, cancellationToken));
            }
        );
    }

    private static string GetNetworkName(NetworkId network, NodeContext node)
    {
        var catalogue = node.ReadModels.Catalogue.Current;
        return (node.ReadModels.GetSpec(network) ?? node.ReadModels.GetSpec(catalogue.GetKey(network)))?.Name
            ?? catalogue.Tombstones.Networks.GetValueOrDefault(catalogue.Tombstones.Resolve(network))?.Name
            ?? network.Short;
    }
}
