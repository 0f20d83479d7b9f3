namespace IpvlanActors.Daemon.Http;

/// <summary>GET /v1/whois: searches the journals of all hosts for an address or a name.</summary>
internal static class WhoisApi
{
    public static void Map(IEndpointRouteBuilder app, Node node) =>
        app.MapGet("/v1/whois", (string? query, string? at, int? limit) => Search(node, query ?? "", at, limit))
            .WithCommand<WhoisCommand>(
                "Find the endpoints that have or had an address or a name, on any host",
                typeof(WhoisReport),
                new(
                    "query",
                    "query",
                    "An address, a prefix, a name, or at least 12 digits of a container or endpoint ID."
                ),
                TimeParameter.Describe(
                    "at",
                    "Return only the endpoints that existed at this time, or in a period: a date, an hour, a minute or "
                        + "START/END."
                ),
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
        var period = at is null
            ? new()
            : TimeArgument.ParsePeriod(at, node.Context.Clock.GetUtcNow(), TimeZoneInfo.Utc);
        if (period is not { } range)
            return Problems.From(RefusalCodes.RequestInvalid, $"at: {TimeArgument.FormatPeriodError(at!)}.");
        var search = new EndpointSearch(text, range.Since, limit ?? EndpointSearch.DefaultLimit)
        {
            Until = range.Until,
        };
        return await node.Send(new WhoisCommand(search)).ToJson();
    }
}
