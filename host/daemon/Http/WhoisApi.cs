using IpvlanActors.Domain.Endpoints;

namespace IpvlanActors.Daemon.Http;

/// <summary>GET /v1/whois: searches the journals of all hosts for an address or a name.</summary>
internal static class WhoisApi
{
    public static void Map(IEndpointRouteBuilder app, Node node) =>
        app.MapGet("/v1/whois", (string? query, string? at, int? limit) => Search(node, query ?? "", at, limit))
            .WithCommand<WhoisCommand>(
                "Find the endpoints that have or had an address or a name, on any host",
                typeof(WhoisReport),
                new("query", "query", "An address, a name, or at least 12 digits of a container or endpoint ID."),
                TimeParameter.Describe("at", "Return only the endpoints that existed at this time."),
                new(
                    "limit",
                    "query",
                    $"The maximum number of entries, from 1 to {EndpointSearch.MaxLimit}. Defaults to "
                        + $"{EndpointSearch.DefaultLimit}.",
                    "integer"
                )
            );

    private static async Task<IResult> Search(Node node, string text, string? at, int? limit)
    {
        var (time, error) = TimeParameter.Parse("at", at, node);
        var search = new EndpointSearch(text, time, limit ?? EndpointSearch.DefaultLimit);
        return error is null
            ? await node.Send(new WhoisCommand(search)).ToJson()
            : Problems.From(RefusalCodes.RequestInvalid, error);
    }
}
