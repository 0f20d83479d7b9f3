using Akka.Actor;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Daemon.Http;

/// <summary>GET /v1/events: streams journal events and state changes as server-sent events.</summary>
internal static class EventApi
{
    public const string Path = "/v1/events";

    private const int BatchSize = 500;

    /// <summary>The keep-alive interval, which lets both sides detect a dead connection.</summary>
    private static readonly TimeSpan KeepAliveInterval = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan PollTimeout = TimeSpan.FromSeconds(60);

    private static readonly Operation Description = new(
        "Stream journal events and state changes as server-sent events (journal, state, reset, live, "
            + "position, problem, end)",
        typeof(string)
    )
    {
        MediaType = "text/event-stream",
        MessageTypes = [typeof(JournalMessage), typeof(StateMessage), typeof(StreamMessage), typeof(Problem)],
        Parameters =
        [
            new(
                "from",
                "query",
                "Start after this cursor or event number, or use 0 for all events that follow the last "
                    + "compacted one. Without this and 'since', only new events are sent. The "
                    + "Last-Event-ID header takes precedence."
            ),
            new("only", "query", "Send only 'journal' or only 'state' messages. Defaults to both."),
            new("network", "query", "Filter by network."),
            new("endpoint", "query", "Filter by a current or removed endpoint."),
            TimeParameter.Describe("since", "Send only journal events at or after this time."),
            TimeParameter.Describe("until", "Send only journal events up to this time, then end the stream."),
            new("follow", "query", "If false, close the stream once it has caught up.", "boolean"),
            new("Last-Event-ID", "header", "Resume after this event ID. Browsers send it on reconnect."),
        ],
    };

    public static void Map(IEndpointRouteBuilder app, Node node, string journal)
    {
        var stopping = app.ServiceProvider.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        app.MapGet(Path, Serve).WithOperation(Description);

        async Task<IResult> Serve(
            HttpContext http,
            string? from,
            string? only,
            string? network,
            string? endpoint,
            bool? follow,
            string? since,
            string? until
        )
        {
            if (only is not (null or "" or EventSelection.Journal or EventSelection.State))
            {
                return Problems.From(
                    RefusalCodes.RequestInvalid,
                    $"invalid parameter only={only}: must be {EventSelection.Journal} or "
                        + $"{EventSelection.State}. Omit it to receive both."
                );
            }

            var (first, last) = (TimeParameter.Parse("since", since, node), TimeParameter.Parse("until", until, node));
            if ((first.Error ?? last.Error) is { } error)
                return Problems.From(RefusalCodes.RequestInvalid, error);

            using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted, stopping);
            // The header takes precedence, because a reconnecting browser sends it with the original URL.
            var lastEventId = http.Request.Headers["Last-Event-ID"].FirstOrDefault();
            var start = (string.IsNullOrEmpty(lastEventId) ? from : lastEventId)
                ?? (since is null ? WatchCommand.Now : WatchCommand.Beginning);
            var command = new WatchCommand
            {
                Events = only == EventSelection.State ? null : start,
                State = only == EventSelection.Journal ? null : WatchCommand.Now,
                Network = network,
                Endpoint = endpoint,
                RemovedEndpoints = only == EventSelection.State ? [] : await FindRemovedEndpoints(node, endpoint),
                Range = new(first.Time, last.Time),
                Limit = BatchSize,
            };
            return await StreamEvents(node, http, follow ?? true, command, journal, cancellation.Token);
        }
    }

    /// <summary>Searches this host's journal for a name or ID prefix that no current endpoint has.</summary>
    private static async Task<ImmutableHashSet<EndpointId>> FindRemovedEndpoints(Node node, string? reference)
    {
        if (
            string.IsNullOrEmpty(reference)
            || EndpointId.TryParse(reference, out _)
            || ReferenceResolver.ResolveEndpoint(reference, node.Context.ReadModels).Refusal?.Code
                != RefusalCodes.EndpointUnknown
        )
        {
            return [];
        }

        var query = new WhoisQuery(new(reference, Limit: EndpointSearch.MaxLimit));
        var found = await node.Context.Queries.Ask(node.Context.Host, query, PollTimeout);
        return found.Refusal is null ? [.. found.Value.Matches.Records.Select(record => record.Endpoint)] : [];
    }

    /// <summary>
    /// Streams events to the client. If the first poll is rejected, returns a normal HTTP error. A later failure can
    /// only end the stream, and the client then reconnects.
    /// </summary>
    private static async Task<IResult> StreamEvents(
        Node node,
        HttpContext http,
        bool follow,
        WatchCommand command,
        string journal,
        CancellationToken cancellation
    )
    {
        var first = await Poll(node, command, cancellation);
        if (first.Refused is { } refused)
            return Problems.From(refused);
        var reply = first.Value;
        var stream = new EventStream(http.Response, node.Context.ReadModels);
        stream.Begin();
        try
        {
            await stream.Write(reply, journal, cancellation);
            while (!reply.IsLast && (follow || reply.More))
            {
                command = command with
                {
                    Events = reply.EventsMark,
                    State = reply.StateMark,
                    Wait = reply.More ? TimeSpan.Zero : KeepAliveInterval,
                };
                var next = await Poll(node, command, cancellation);
                if (next.Refused is { Reasons: [{ Code: RefusalCodes.HistoryCompacted }] } overtaken)
                    await stream.WriteProblem(overtaken.Reasons, cancellation);
                if (next.Refused is not null || RemoteAccess.IsCredentialInvalid(http))
                    break;
                reply = next.Value;
                await stream.Write(reply, journal, cancellation);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or IOException or AskTimeoutException)
        {
            // The client disconnected or the node is stopping. The client can resume from its last event ID.
        }

        return Results.Empty;
    }

    private static Task<Result<WatchReply>> Poll(Node node, WatchCommand command, CancellationToken cancellation) =>
        node.Commands.Request(command, PollTimeout, cancellation);
}

/// <summary>The values of the <c>only</c> query parameter.</summary>
internal static class EventSelection
{
    public const string Journal = "journal";
    public const string State = "state";
}
