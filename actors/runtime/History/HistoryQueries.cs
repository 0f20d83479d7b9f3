using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Runtime.History;

/// <summary>Serves the queries that other hosts make of this host's journal.</summary>
internal static class HistoryQueries
{
    /// <summary>Registers the handlers that search this host's journal.</summary>
    public static void Serve(
        NodeContext node,
        Func<IHistory> openHistory,
        IRegistryHistory registry,
        ILoggingAdapter log
    )
    {
        node.Queries.Register<WhoisQuery, WhoisReply>(
            async (query, cancellationToken) =>
            {
                if (query.Search.Validate() is { } invalid)
                    return invalid;
                using var history = openHistory();
                var found = await history.FindEndpoints(query.Search, cancellationToken);
                var named = found.Records.Select(r =>
                    r with
                    {
                        NetworkName = GetNetworkName(r.Network, node.ReadModels),
                    }
                );
                var hasClockStep = found.HasClockStep || (query.Search.At is not null && IsSkewed(node.ReadModels));
                return new WhoisReply(found with { Records = [.. named], HasClockStep = hasClockStep });
            }
        );
        node.Queries.Register<HoldersQuery, HoldersReply>(
            async (query, cancellationToken) =>
            {
                using var history = openHistory();
                return new HoldersReply(await history.FindHolders(query.Uses, cancellationToken));
            }
        );
        node.Queries.Register<PastEndpointsQuery, PastEndpointsReply>(
            async (query, cancellationToken) =>
            {
                using var history = openHistory();
                var past = await history.ReadEndpoints(query.At, cancellationToken);
                return new PastEndpointsReply(IsSkewed(node.ReadModels) ? past with { HasClockStep = true } : past);
            }
        );
        node.Queries.Register<PastRegistryQuery, PastRegistryReply>(
            (query, cancellationToken) =>
                ReadRegistry(node, log, async () =>
                    new PastRegistryReply(await registry.ReadState(query.At, cancellationToken))
                )
        );
        node.Queries.Register<EventsQuery, EventsReply>(
            async (query, cancellationToken) =>
            {
                if (query.Search.IsRegistry)
                {
                    return await ReadRegistry(node, log, async () =>
                        new EventsReply(await registry.FindEvents(query.Search, cancellationToken))
                    );
                }

                using var history = openHistory();
                return new EventsReply(await history.FindEvents(query.Search, cancellationToken));
            }
        );
    }

    /// <summary>Returns the name of a current or removed network, or else its short ID.</summary>
    public static string GetNetworkName(NetworkId network, IClusterModels models)
    {
        var catalogue = models.Catalogue.Current;
        return (models.GetSpec(network) ?? models.GetSpec(catalogue.GetKey(network)))?.Name
            ?? catalogue.Tombstones.Networks.GetValueOrDefault(catalogue.Tombstones.Resolve(network))?.Name
            ?? network.Short;
    }

    private static bool IsSkewed(ReadModels models) =>
        !models.Cluster.Current.IsRegistryHere && models.Clock.Current.Offset?.Exceeds(ClockOffset.MaxSkew) == true;

    /// <summary>
    /// Keeps a failure's text out of the reply, because a database's error can contain its user name.
    /// </summary>
    private static async Task<Result<T>> ReadRegistry<T>(NodeContext node, ILoggingAdapter log, Func<Task<T>> read)
        where T : notnull
    {
        try
        {
            return await read();
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            log.Warning(e, "failed to read the registry's history");
            var text = $"failed to read the registry's journal. See the log of host {node.HostName}.";
            return new Refusal(RefusalCodes.JournalFailed, text);
        }
    }
}
