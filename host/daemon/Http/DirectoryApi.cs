using IpvlanActors.Runtime.Directory;

namespace IpvlanActors.Daemon.Http;

/// <summary>
/// Serves /v1/directory, which lists the endpoints of all hosts from this host's copy of their feeds.
/// </summary>
internal static class DirectoryApi
{
    public static void Map(IEndpointRouteBuilder app, ReadModels models)
    {
        app.MapGet("/v1/directory/endpoints", (HttpContext http, string? network) => List(http, network, models))
            .WithOperation(
                "List the endpoints on all hosts, keyed by HOSTID.ID",
                typeof(IReadOnlyList<EndpointSummary>),
                [.. OperationMetadata.PagingParameters, new("network", "query", "Filter by network.")]
            );
        app.MapGet("/v1/directory/hosts", () => ListHosts(models))
            .WithOperation(
                "List the hosts, and whether their endpoints in the directory are current",
                typeof(IReadOnlyList<DirectoryHost>)
            );
    }

    private static IResult List(HttpContext http, string? network, ReadModels models)
    {
        var (paging, _) = Paging.Read(http.Request);
        var endpoints = DirectoryListing.ListEndpointsAfter(paging?.After ?? "", models);
        if (!string.IsNullOrEmpty(network))
        {
            var (id, refusal) = ReferenceResolver.ResolveNetwork(network, models);
            if (refusal is not null)
                return Problems.From(new Refused(refusal));
            endpoints = endpoints.Where(e => e.Entry.Network == id);
        }

        return Paging.List(
            http,
            endpoints.Take(paging?.Limit ?? int.MaxValue), // They are in key order, so later feeds need no parsing.
            e => e.Key,
            all =>
                all.OrderBy(e => e.HostName, StringComparer.Ordinal)
                    .ThenBy(e => e.Entry.DisplayName, StringComparer.Ordinal),
            ToSummary,
            ContractJson.Default.EndpointSummary
        );
    }

    private static IResult ListHosts(ReadModels models) =>
        Results.Json(
            [
                .. DirectoryListing
                    .ListHosts(models)
                    .Select(h => new DirectoryHost(h.Name, h.Host.ToString(), h.State, h.Reason)),
            ],
            ContractJson.Default.IReadOnlyListDirectoryHost
        );

    private static EndpointSummary ToSummary(ListedEndpoint e) =>
        new(
            e.Entry.Endpoint.Value,
            e.Entry.Name,
            e.NetworkName,
            [.. e.Entry.AllAddresses.Select(a => a.ToString())],
            e.State,
            ""
        )
        {
            NetworkId = e.Entry.Network.Value,
            DisplayName = e.Entry.DisplayName,
            NetworkDisplayName = e.NetworkDisplayName,
            Names = NamesMapper.Map(e.Entry.Names),
            Host = e.HostName,
            HostId = e.Entry.Host.ToString(),
            Stale = e.IsStale,
        };
}
