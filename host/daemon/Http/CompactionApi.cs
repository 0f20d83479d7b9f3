using IpvlanActors.Daemon.Config;
using IpvlanActors.Journal;
using Microsoft.Data.Sqlite;

namespace IpvlanActors.Daemon.Http;

/// <summary>POST /v1/journal/compact: deletes old history from this host's journal.</summary>
internal static class CompactionApi
{
    public static void Map(IEndpointRouteBuilder app, DaemonContext daemon)
    {
        var stopping = app.ServiceProvider.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        app.MapPost("/v1/journal/compact", (string? keep, CancellationToken aborted) =>
                Compact(daemon, keep, aborted, stopping)
            )
            .WithOperation(
                "Delete old history from this host's journal and release its disk space",
                typeof(CompactionReply),
                new OperationParameter(
                    "keep",
                    "query",
                    $"The history to keep, as a {RetentionPeriod.Syntax}. Defaults to ipvland.journal.keep."
                )
            );
    }

    private static async Task<IResult> Compact(
        DaemonContext daemon,
        string? keep,
        CancellationToken aborted,
        CancellationToken stopping
    )
    {
        if ((keep is null ? daemon.Settings.JournalKeep : RetentionPeriod.Parse(keep)) is not { } period)
        {
            return Problems.From(
                RefusalCodes.RequestInvalid,
                keep is null
                    ? "no retention period is set. Specify one, as in 'ipvlanctl journal compact --keep 30d', or set "
                        + "ipvland.journal.keep."
                    : $"invalid retention period '{keep}'. Specify a {RetentionPeriod.Syntax}."
            );
        }

        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(aborted, stopping);
        try
        {
            var (deleted, cut, before, after, reusable) = await daemon.Retention.Compact(
                period,
                Principal.Current.Name,
                cancellation.Token
            );
            return Results.Json(
                new CompactionReply(deleted, cut, before, after, reusable),
                ContractJson.Default.CompactionReply
            );
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            return Problems.From(
                RefusalCodes.NotReady,
                "compaction was interrupted because ipvland is stopping. Repeat it to continue."
            );
        }
        catch (Exception e)
            when (e is InvalidDataException or UnreadableEventException or SqliteException or IOException)
        {
            return Problems.From(RefusalCodes.JournalFailed, $"compaction stopped: {e.Message}");
        }
    }
}
