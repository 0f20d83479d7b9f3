using IpvlanActors.Daemon.Http;
using IpvlanActors.Journal;
using Microsoft.Data.Sqlite;

namespace IpvlanActors.Daemon.Journal;

/// <summary>Deletes old history from this host's journal. Stops if the caller disconnects.</summary>
/// <param name="Keep">The retention period, or null to use <c>ipvland.journal.keep</c>.</param>
internal sealed record CompactJournalCommand(DaemonContext Daemon, string? Keep, CancellationToken Stopping)
    : AdminCommand<CompactionReply>(CommandQueue.None)
{
    public override Refusal? CheckLimits() => InputLimits.CheckLength(("keep", Keep));

    public override async Task<Result<CompactionReply>> Handle(CommandContext context)
    {
        if ((Keep is null ? Daemon.Settings.JournalKeep : RetentionPeriod.Parse(Keep)) is not { } period)
        {
            return new Refusal(
                RefusalCodes.RequestInvalid,
                Keep is null
                    ? "no retention period is set. Specify one, as in 'ipvlanctl journal compact --keep 30d', or set "
                        + "ipvland.journal.keep."
                    : $"invalid retention period '{Keep}'. Specify a {RetentionPeriod.Syntax}."
            );
        }

        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(context.Cancellation, Stopping);
        try
        {
            // SQLite calls block, so they must not run in the dispatcher.
            var (deleted, cut, before, after, reusable) = await Task.Run(() =>
                Daemon.Retention.Compact(period, Principal.Current.Name, cancellation.Token)
            );
            return new CompactionReply(deleted, cut, before, after, reusable);
        }
        catch (OperationCanceledException) when (Stopping.IsCancellationRequested)
        {
            return new Refusal(
                RefusalCodes.NotReady,
                "compaction was interrupted because ipvland is stopping. Repeat it to continue."
            );
        }
        catch (Exception e)
            when (e is InvalidDataException or UnreadableEventException or SqliteException or IOException)
        {
            return new Refusal(RefusalCodes.JournalFailed, $"compaction stopped: {e.Message}");
        }
    }
}
