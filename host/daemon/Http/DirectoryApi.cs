using IpvlanActors.Runtime.Directory;

namespace IpvlanActors.Daemon.Http;

/// <summary>
/// Serves /v1/directory, which lists the endpoints of all hosts from this host's copy of their feeds.
/// </summary>
internal static class DirectoryApi
{
    public static void Map(IEndpointRouteBuilder app, IClusterModels models)
    {
        app.MapGet("/v1/directory/endpoints", (HttpContext http, string? network, string? project) =>
                List(http, network, project, models)
            )
            .WithList<EndpointSummary>(
                "List the endpoints on all hosts, keyed by HOSTID.ID",
                new OperationParameter("network", "query", "Filter by network."),
                new OperationParameter("project", "query", "Filter by Compose project.")
            );
        app.MapGet("/v1/directory/hosts", () => ListHosts(models))
            .WithOperation(
                "List the hosts, and whether their endpoints in the directory are current",
                typeof(IReadOnlyList<DirectoryHost>)
            );
    }

    private static IResult List(HttpContext http, string? network, string? project, IClusterModels models)
    {
        var (paging, _) = Paging.Read(http.Request);
        var (id, refusal) = ReferenceResolver.ResolveFilter(network, models);
        if (refusal is not null)
            return Problems.From(new Refused(refusal));
        var endpoints = DirectoryListing.ListEndpoints(models, paging?.After ?? "", id, project is "" ? null : project);
        return Paging.List(
            http,
            endpoints.Take(paging?.Limit ?? int.MaxValue), // They are in key order, so later feeds need no parsing.
            DirectoryListing.GetKey,
            all => all.OrderBy(e => e.Host, StringComparer.Ordinal).ThenBy(e => e.DisplayName, StringComparer.Ordinal),
            e => e,
            ContractJson.Default.EndpointSummary
        );
    }

    private static IResult ListHosts(IClusterModels models) =>
        Results.Json([.. DirectoryListing.ListHosts(models)], ContractJson.Default.IReadOnlyListDirectoryHost);
}
