using Akka.Actor;
using IpvlanActors.Daemon.Http.Contract;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Daemon.Http;

/// <summary>GET /v1/events: streams journal events and state changes as server-sent events.</summary>
internal static class EventApi
{
    public const string Path = "/v1/events";

    private const int Limit = 500;

    /// <summary>The keep-alive interval, which lets both sides detect a dead connection.</summary>
    private static readonly TimeSpan Heartbeat = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    public static void Map(IEndpointRouteBuilder app, Node node)
    {
        var stopping = app.ServiceProvider.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        app.MapGet(
                Path,
                async (HttpContext http, string? from, string? only, string? network, string? endpoint, bool? follow) =>
                {
                    if (only is not (null or "" or EventSelection.Journal or EventSelection.State))
                    {
                        return Problems.From(
                            RefusalCodes.RequestInvalid,
                            $"invalid parameter only={only}: must be {EventSelection.Journal} or "
                                + $"{EventSelection.State}. Omit it to receive both."
                        );
                    }

                    using var end = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted, stopping);
                    // The header takes precedence, because a reconnecting browser sends it with the original URL.
                    var last = http.Request.Headers["Last-Event-ID"].FirstOrDefault();
                    var start = (string.IsNullOrEmpty(last) ? from : last) ?? WatchCommand.Now;
                    return await Run(
                        node,
                        http,
                        follow ?? true,
                        new()
                        {
                            Events = only == EventSelection.State ? null : start,
                            State = only == EventSelection.Journal ? null : WatchCommand.Now,
                            Network = network,
                            Endpoint = endpoint,
                            Limit = Limit,
                        },
                        end.Token
                    );
                }
            )
            .Is(
                new Operation(
                    "Stream journal events and state changes as server-sent events (journal, state, reset, live)",
                    typeof(string),
                    StatusCodes.Status200OK
                )
                {
                    MediaType = "text/event-stream",
                    Messages = [typeof(JournalMessage), typeof(StateMessage), typeof(StreamMessage)],
                    Parameters =
                    [
                        new(
                            "from",
                            "query",
                            "Start after this cursor or event number, or use 0 for all events. If omitted, "
                                + "only new events are sent. The Last-Event-ID header takes precedence."
                        ),
                        new("only", "query", "Send only 'journal' or only 'state' messages. Defaults to both."),
                        new("network", "query", "Filter by network."),
                        new("endpoint", "query", "Filter by endpoint."),
                        new("follow", "query", "If false, close the stream once it has caught up.", "boolean"),
                        new("Last-Event-ID", "header", "Resume after this event ID. Browsers send it on reconnect."),
                    ],
                }
            );
    }

    /// <summary>
    /// Returns an initial refusal as a normal error response. A later failure can only end the stream, and the client
    /// then reconnects.
    /// </summary>
    private static async Task<IResult> Run(
        Node node,
        HttpContext http,
        bool follow,
        WatchCommand command,
        CancellationToken end
    )
    {
        var first = await Ask(node, command, end);
        if (first is not WatchReply reply)
            return Problems.From((Refused)first);
        var stream = new EventStream(http.Response);
        stream.Begin();
        try
        {
            await stream.Write(reply, end);
            while (follow || reply.More)
            {
                command = command with
                {
                    Events = reply.EventsMark,
                    State = reply.StateMark,
                    Wait = reply.More ? TimeSpan.Zero : Heartbeat,
                };
                if (await Ask(node, command, end) is not WatchReply next || RemoteAccess.HasEnded(http))
                    break;
                reply = next;
                await stream.Write(reply, end);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or IOException or AskTimeoutException)
        {
            // The client disconnected or the node is stopping. The client can resume from its last event ID.
        }

        return Results.Empty;
    }

    private static Task<object> Ask(Node node, WatchCommand command, CancellationToken end) =>
        node.Commands.Ask<object>(command, Patience, end);
}

/// <summary>The values of the <c>only</c> query parameter.</summary>
internal static class EventSelection
{
    public const string Journal = "journal";
    public const string State = "state";
}
