using System.Globalization;
using System.Net.ServerSentEvents;
using System.Text.Json;

namespace IpvlanActors.Ctl.Commands;

/// <summary>The <c>events</c> command, which prints each event of this host or of all hosts once.</summary>
internal static class EventCommands
{
    private const string Path = "v1/events?only=journal";
    private const string StartCursor = "0";

    /// <summary>The caller name of operations that ipvland started itself.</summary>
    private const string SystemCaller = "ipvland";

    public static Verb Build(GlobalOptions globals)
    {
        var follow = Flags.Switch("--follow", "Stream new events, reconnecting if ipvland restarts", aliases: "-f");
        var from = Flags.One(
            "--from",
            "N",
            "Start after this event number, or after a cursor from the JSON output (default: all events since "
                + "the last compacted one, or only new events with --follow and no --since)"
        );
        from.Validators.Add(result =>
        {
            foreach (
                var token in result.Tokens.Where(t =>
                    t.Value.Length > 0 && !t.Value.All(c => char.IsAsciiHexDigitLower(c) || c == '-')
                )
            )
            {
                result.AddError($"--from: '{token.Value}' is not a valid event number or cursor");
            }
        });
        var since = TimeFlags.Create("--since", "Only show events at or after this time", isStart: true);
        var until = TimeFlags.Create("--until", "Only show events up to this time, at which --follow exits");
        var network = Flags.One("--network", "NETWORK", "Only show events for this network");
        var endpoint = Flags.One("--endpoint", "ENDPOINT", "Only show events for this endpoint, even if removed");
        var allHosts = Flags.Switch("--all-hosts", "Merge the events of every host and of the registry by time");
        var filter = FilterOptionFactory.Create(() => ContractJson.Default.JournalMessage, _ => []);
        var verb = new Verb(
            "events",
            "Show this host's events. On the registry host, also show cluster-wide events",
            "ipvlanctl events --network db_net",
            "ipvlanctl events --since 2h --until 30m",
            "ipvlanctl events --all-hosts --endpoint postgres",
            "ipvlanctl events --follow --format json",
            "ipvlanctl events --follow --from 1042",
            "ipvlanctl events --filter askedBy=ops --format '{{.at}} {{.text}}'"
        )
        {
            Fields = c => c.JournalMessage,
        };
        verb.Validators.Add(result =>
        {
            if (
                result.GetResult(globals.Format)?.Tokens is [{ Value: var format }]
                && format.StartsWith("table ", StringComparison.Ordinal)
            )
            {
                result.AddError("--format: streamed events cannot be shown as a table. Remove the 'table' prefix");
            }

            if (result.GetValue(allHosts) && result.GetResult(from) is not null)
                result.AddError("--from: each host numbers its own events, so use --since with --all-hosts");
        });
        return verb.With(follow, allHosts, from, since, until, network, endpoint, filter)
            .WithAction(globals, async s =>
            {
                var range = new TimeRange(TimeFlags.Parse(s.Get(since), isStart: true), TimeFlags.Parse(s.Get(until)));
                if (range.Error is { } error)
                    return s.ReportError(error, "usage", ExitCode.Usage);
                TimeFlags.WriteNote(s, range);
                var eventFilter = Filter.Parse(s.Get(filter) ?? [], ContractJson.Default.JournalMessage);
                if (s.Get(allHosts))
                {
                    var stream = new ClusterEventStream(s, range, data => Write(s, data, eventFilter.Matches));
                    return await stream.Run(s.Get(follow), BuildQuery(s.Get(network), s.Get(endpoint), default));
                }

                var start = s.Get(from) ?? (s.Get(follow) && range.Since is null ? null : StartCursor);
                return await Run(
                    s,
                    s.Get(follow),
                    start,
                    BuildQuery(s.Get(network), s.Get(endpoint), range),
                    eventFilter.Matches
                );
            });
    }

    private static async Task<int> Run(
        Session session,
        bool follow,
        string? start,
        string query,
        Predicate<JsonElement> eventFilter
    )
    {
        var (lastEventId, connected, hasEnded) = (start, false, false);
        var lastFailure = "";
        while (true)
        {
            NodeCallError? problem = null;
            var response = await session.Follow(
                $"{Path}{query}&follow={(follow ? "true" : "false")}",
                lastEventId,
                item =>
                {
                    connected = true;
                    hasEnded |= item.EventType == EventNames.End;
                    lastEventId = item.EventId ?? lastEventId;
                    if (item.EventType == EventNames.Problem)
                        problem = new(Session.Read(item.Data, c => c.Problem).Reasons);
                    Show(session, item, eventFilter);
                }
            );
            response = problem ?? response;
            if (
                response is not NodeCallSuccess
                && (!follow || !connected || response is NodeCallError { IsTransient: false })
            )
            {
                return session.ReportError(response);
            }
            if (!follow || hasEnded)
                return ExitCode.Success;

            // A host that rejects a revoked profile looks like one that is restarting, so report the cause.
            var failure = session.IsRemote && response is NodeCallUnreachable(var text) ? text : "";
            if (failure.Length > 0 && failure != lastFailure)
                session.WriteNote($"reconnecting: {failure}");
            lastFailure = failure;
            await session.WaitBeforeReconnect();
        }
    }

    private static void Show(Session session, SseItem<string> item, Predicate<JsonElement> eventFilter)
    {
        switch (item.EventType)
        {
            case EventNames.Journal:
                Write(session, item.Data, eventFilter);
                break;
            case EventNames.Reset:
                session.WriteNote(
                    "cursor not found in this node's journal. It belongs to another host, or the journal was restored "
                        + "from a backup. Showing new events only"
                );
                break;
        }

        session.Out.Flush();
    }

    private static void Write(Session session, string data, Predicate<JsonElement> eventFilter)
    {
        using var message = JsonDocument.Parse(data);
        if (!eventFilter(message.RootElement))
            return;
        if (session.Json)
            session.Out.WriteLine(PrintableText.Escape(data));
        else if (session.Template is { } template)
            template.Write([message.RootElement], session.Page, _ => null);
        else
            session.Out.WriteLine(FormatEvent(Session.Read(data, c => c.JournalMessage)));
    }

    /// <summary>
    /// Formats an event like <c>journal show</c>, with its host or its position in the whole journal.
    /// </summary>
    private static string FormatEvent(JournalMessage e) =>
        Table.Sanitize(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{e.At.UtcDateTime:yyyy-MM-dd HH:mm:ss.fff'Z'} "
                    + $"{e.Host?.PadRight(8) ?? e.Cursor.Split('-')[0], 6}  {e.Name, -19} "
                    + $"{WithNames(FormatSubject(e) + e.Text, e)}{FormatCaller(e)}"
            )
        );

    private static string WithNames(string text, JournalMessage e)
    {
        (string Kind, string? Id, string? Name)[] names =
        [
            ("endpoint", e.EndpointId, e.EndpointName),
            ("network", e.NetworkId, e.NetworkName),
            ("host", e.HostId, e.HostName),
        ];
        return names
            .Where(n => n is { Id.Length: > 0, Name: not null })
            .Aggregate(text, (all, n) =>
                all.Replace($"{n.Kind} {Table.ShortenId(n.Id!)}", $"{n.Kind} {n.Name}", StringComparison.Ordinal)
            );
    }

    private static string FormatCaller(JournalMessage e) =>
        string.IsNullOrEmpty(e.AskedBy) || e.AskedBy == SystemCaller ? "" : $" [requested by {e.AskedBy}]";

    /// <summary>Returns a prefix naming the event's subject, unless the event text already names it.</summary>
    private static string FormatSubject(JournalMessage e) =>
        (e.EndpointId, e.NetworkId) switch
        {
            ({ } endpoint, _) => FormatSubjectIfAbsent(e, "endpoint", endpoint),
            (_, { } network) => FormatSubjectIfAbsent(e, "network", network),
            _ => "",
        };

    private static string FormatSubjectIfAbsent(JournalMessage e, string kind, string id) =>
        e.Text.Contains(Table.ShortenId(id), StringComparison.Ordinal) ? "" : $"{kind} {Table.ShortenId(id)}: ";

    private static string BuildQuery(string? network, string? endpoint, TimeRange range) =>
        (network is null ? "" : $"&network={Session.Escape(network)}")
        + (endpoint is null ? "" : $"&endpoint={Session.Escape(endpoint)}")
        + TimeFlags.ToParameter("since", range.Since)
        + TimeFlags.ToParameter("until", range.Until);
}
