using System.Text.Json;
using IpvlanActors.Daemon.Journal;
using IpvlanActors.Journal;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Daemon.Http;

/// <summary>
/// /v1/journal: the events and past states of an entity. Like <c>ipvland journal</c>, it reads the file concurrently
/// with the writer.
/// </summary>
internal static class JournalApi
{
    private const int DefaultLimit = 200;

    public static void Map(IEndpointRouteBuilder app, string path)
    {
        app.MapGet("/v1/journal", (HttpContext http, CancellationToken _) =>
                RunRead(() =>
                    Paging.List(
                        http,
                        SqliteJournalFile.PersistenceIds(path),
                        i => i.PersistenceId,
                        all => all,
                        i => new JournalSummary(i.PersistenceId, i.Count, i.LastSequenceNr),
                        ContractJson.Default.JournalSummary
                    )
                )
            )
            .WithList<JournalSummary>("List the entities in this host's journal, keyed by persistence ID");
        app.MapGet("/v1/journal/{id}", (string id, long? from, int? limit) =>
                RunRead(() => GetEvents(path, id, from ?? 1, limit ?? DefaultLimit))
            )
            .WithOperation(
                "List the journal events of one entity",
                typeof(IReadOnlyList<JournalMessage>),
                new("from", "query", "The first sequence number to return.", "integer"),
                new("limit", "query", $"Page size, from 1 to {Paging.MaxLimit}. Defaults to {DefaultLimit}.", "integer")
            );
        app.MapGet("/v1/journal/{id}/state", (string id, long? at) =>
                RunRead(() => GetState(path, id, at ?? long.MaxValue))
            )
            .WithOperation(
                "Get an entity's current or past state by replaying its events",
                typeof(JournalState),
                new OperationParameter("at", "query", "Last sequence number to replay (default: latest).", "integer")
            );
    }

    public static void MapCompaction(IEndpointRouteBuilder app, DaemonContext daemon)
    {
        var stopping = app.ServiceProvider.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        app.MapPost("/v1/journal/compact", (string? keep, CancellationToken aborted) =>
                daemon.Node.Send(new CompactJournalCommand(daemon, keep, stopping), aborted).ToJson()
            )
            .WithCommand<CompactJournalCommand>(
                "Delete old history from this host's journal and release its disk space",
                typeof(CompactionReply),
                new OperationParameter(
                    "keep",
                    "query",
                    $"The history to keep, as a {RetentionPeriod.Syntax}. Defaults to ipvland.journal.keep."
                )
            );
    }

    private static IResult GetEvents(string path, string id, long from, int limit)
    {
        if (limit is < 1 or > Paging.MaxLimit)
        {
            return Problems.From(
                RefusalCodes.RequestInvalid,
                $"limit={limit} must be an integer from 1 to {Paging.MaxLimit}."
            );
        }

        IReadOnlyList<JournalMessage> events =
        [
            .. JournalReader
                .Read(path, id, from)
                .Take(limit)
                .Select(HostHistory.ConvertEntry)
                .Select(ContractMapper.Map),
        ];
        return events.Count == 0 && !Exists(path, id)
            ? NotFound(id)
            : Results.Json(events, ContractJson.Default.IReadOnlyListJournalMessage);
    }

    private static IResult GetState(string path, string id, long at)
    {
        if (at < 0)
            return Problems.From(RefusalCodes.RequestInvalid, $"at={at} must be a sequence number of 0 or greater.");
        if (!Exists(path, id))
            return NotFound(id);
        var replay = JournalReplay.Run(path, id, at);
        using var state = JsonDocument.Parse(JournalJson.WriteLine(replay.State));
        return Results.Json(
            new JournalState(id, replay.SequenceNr, replay.Last, state.RootElement.Clone()) { First = replay.First },
            ContractJson.Default.JournalState
        );
    }

    private static bool Exists(string path, string id) => JournalReader.Read(path, id).Any();

    private static IResult NotFound(string id) =>
        Problems.From(
            RefusalCodes.JournalUnknown,
            $"persistence ID {id} not found in this host's journal. List the IDs with 'GET /v1/journal'. Each "
                + "host stores only its own events, and compaction deletes those of removed endpoints."
        );

    /// <summary>Runs a read as a separate task, because a long journal takes time to read.</summary>
    private static Task<IResult> RunRead(Func<IResult> read) =>
        Task.Run(() =>
        {
            try
            {
                return read();
            }
            catch (HistoryCompactedException e)
            {
                return Problems.From(RefusalCodes.HistoryCompacted, e.Message);
            }
            catch (Exception e) when (e is UnreadableEventException or ArgumentException)
            {
                return Problems.From(RefusalCodes.JournalFailed, e.Message);
            }
        });
}
