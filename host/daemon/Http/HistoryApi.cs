using IpvlanActors.Domain.History;
using IpvlanActors.Runtime.History;

namespace IpvlanActors.Daemon.Http;

/// <summary>
/// Serves /v1/history: the state and the events of the whole cluster, from the journals of all hosts.
/// </summary>
internal static class HistoryApi
{
    private const int EventsPerWrite = 100;

    /// <summary>How often a followed stream asks every host for new events.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private static readonly Operation EventsDescription = new(
        "Stream the events of all hosts and of the registry, merged by time, as server-sent events (journal, gap, end)",
        typeof(string)
    )
    {
        MediaType = "text/event-stream",
        MessageTypes = [typeof(JournalMessage), typeof(WhoisReportGap), typeof(StreamMessage)],
        Parameters =
        [
            new("network", "query", "Filter by a current or removed network."),
            new("endpoint", "query", "Filter by the name or ID of a current or removed endpoint."),
            TimeParameter.Describe("since", "Send only events at or after this time."),
            TimeParameter.Describe("until", "Send only events up to this time."),
            new("follow", "query", "If true, keep sending new events, and start now unless 'since' is set.", "boolean"),
        ],
    };

    public static void MapState(IEndpointRouteBuilder app, Node node) =>
        app.MapGet("/v1/history/state", (string? at, string? network, bool? endpoints) =>
                Replay(node, at, network, endpoints)
            )
            .WithCommand<ReplayCommand>(
                "List the networks, endpoints and rules of the whole cluster at a past time",
                typeof(PastListing),
                TimeParameter.Describe("at", "The time to replay the journals to. Required."),
                new("network", "query", "List only the endpoints of this network."),
                new("endpoints", "query", "If false, ask only the registry, and list no endpoints.", "boolean")
            );

    public static void MapEvents(IEndpointRouteBuilder app, Node node)
    {
        var stopping = app.ServiceProvider.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        app.MapGet("/v1/history/events", Serve).WithOperation(EventsDescription);

        async Task<IResult> Serve(
            HttpContext http,
            string? network,
            string? endpoint,
            string? since,
            string? until,
            bool? follow
        )
        {
            var (first, last) = (TimeParameter.Parse("since", since, node), TimeParameter.Parse("until", until, node));
            var range = new TimeRange(first.Time, last.Time);
            if ((first.Error ?? last.Error ?? range.Error) is { } error)
                return Problems.From(RefusalCodes.RequestInvalid, $"{error.TrimEnd('.')}.");
            if (follow == true && range.Since is null)
                range = range with { Since = node.Context.Clock.GetUtcNow() };
            var search = CreateSearch(range, network, endpoint, node.Context.ReadModels);
            if (search.Refused is { } refused)
                return Problems.From(refused);
            using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted, stopping);
            await StreamEvents(node.Context, search.Value, follow == true, http, cancellation.Token);
            return Results.Empty;
        }
    }

    private static async Task<IResult> Replay(Node node, string? at, string? network, bool? endpoints)
    {
        var (time, error) = TimeParameter.Parse("at", at ?? "", node);
        return time is { } value
            ? await node.Send(
                    new ReplayCommand(value) { Network = network ?? "", IncludesEndpoints = endpoints ?? true }
                )
                .ToJson()
            : Problems.From(RefusalCodes.RequestInvalid, error!);
    }

    private static Result<EventSearch> CreateSearch(
        TimeRange range,
        string? network,
        string? endpoint,
        IClusterModels models
    )
    {
        var search = new EventSearch(range) { Endpoint = endpoint ?? "" };
        if (search.Endpoint.Length > 0 && new EndpointSearch(search.Endpoint).Validate() is { } invalid)
            return invalid;
        return string.IsNullOrEmpty(network)
            ? search
            : ClusterEventReader.ResolveNetwork(network, models).Map(ids => search with { Networks = ids });
    }

    /// <summary>A stream that lacks its <c>end</c> event was interrupted.</summary>
    private static async Task StreamEvents(
        NodeContext node,
        EventSearch search,
        bool follow,
        HttpContext http,
        CancellationToken cancellation
    )
    {
        var (reader, stream) = (new ClusterEventReader(node, search), new EventStream(http.Response, node.ReadModels));
        stream.Begin();
        try
        {
            while (!RemoteAccess.IsCredentialInvalid(http))
            {
                var isLast = !follow || node.Clock.GetUtcNow() - PollInterval > search.Range.Until;
                var count = 0;
                await foreach (var item in reader.ReadToEnd(cancellation))
                {
                    stream.Add(item);
                    if (++count % EventsPerWrite == 0)
                        await stream.Flush(cancellation);
                }

                if (isLast)
                    stream.AddEnd(null);
                await stream.Flush(cancellation);
                if (isLast)
                    return;
                await Task.Delay(PollInterval, cancellation);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            // The client disconnected or the node is stopping.
        }
    }
}
