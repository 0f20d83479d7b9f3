using IpvlanActors.Journal;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace IpvlanActors.Daemon.Health;

/// <summary>Checks the journal's file.</summary>
internal static class JournalChecks
{
    private const long LargeJournalBytes = 256 * 1024 * 1024;

    /// <summary>Reads the host's state without a daemon. If that fails, returns an empty state and the cause.</summary>
    public static (HostView View, IReadOnlyList<HealthCondition> Problems) Load(string path)
    {
        try
        {
            return (HostJournal.LoadView(path), []);
        }
        catch (Exception e)
            when (e is UnreadableEventException or SqliteException or IOException or UnauthorizedAccessException)
        {
            return (HostView.Empty, [DescribeUnreadable(path, e)]);
        }
    }

    /// <summary>Even reading needs disk space, and a needless restore would lose the latest changes.</summary>
    internal static HealthCondition DescribeUnreadable(string path, Exception e) =>
        CheckResult.Error(
            $"{path} cannot be read: {e.Message}",
            e is SqliteException { SqliteErrorCode: raw.SQLITE_IOERR or raw.SQLITE_FULL or raw.SQLITE_CANTOPEN }
                ? "The journal may be intact. Fix its disk or permissions first, then run 'ipvlanctl journal verify'."
                : "Run 'ipvlanctl journal verify' for details. Restore a backup if you have one."
        );

    /// <summary>Suggests retention. This is not a health condition, because keeping all history is valid.</summary>
    public static IEnumerable<HealthCondition> CheckSize(string path, TimeSpan? keep)
    {
        if (keep is null && new FileInfo(path) is { Exists: true, Length: >= LargeJournalBytes and var bytes })
        {
            yield return CheckResult.Warning(
                $"{path} has grown to {bytes / (1024 * 1024)} MiB and keeps its history forever",
                "To limit it, set ipvland.journal.keep = 30d, or run 'ipvlanctl journal compact --keep 30d'."
            );
        }
    }
}
