using IpvlanActors.Sqlite;
using Microsoft.Data.Sqlite;

namespace IpvlanActors.Journal.Inspection;

/// <summary>The result of restoring a backup.</summary>
/// <param name="HostId">The host that the backup belongs to.</param>
/// <param name="Previous">The path at which the replaced journal was kept, or empty if there was none.</param>
public sealed record JournalRestore(string Journal, string HostId, long Events, string Previous)
{
    /// <summary>Verifies the backup, then replaces the journal of a stopped node with it.</summary>
    /// <exception cref="IOException">The backup is unusable, or the journal is in use or cannot be written.</exception>
    public static JournalRestore Run(
        string path,
        string backup,
        DateTimeOffset now,
        IProgress<JournalProgress>? progress = null
    )
    {
        if (JournalCheck.Run(backup, progress).Checks.SelectMany(c => c.Problems).FirstOrDefault() is { } problem)
            throw UnusableBackupError(backup, problem);

        // A node detects a restore by comparing the file's identity with the one recorded at its previous start.
        if (HostJournal.LoadView(backup).Host is not { Id: { } host, Journal.Length: > 0 })
            throw UnusableBackupError(backup, "it contains no host startup record");
        var isUndo = Path.GetFullPath(backup)
            .StartsWith(Path.GetFullPath(path) + ".before-restore-", StringComparison.Ordinal);
        if (!isUndo && FindPeerName(path, host) is { } peer)
            throw UnusableBackupError(backup, $"it belongs to {peer}, another host of this cluster");
        var events = SqliteJournalFile.PersistenceIds(backup).Sum(i => i.Count);
        progress?.Report(new("restoring"));
        try
        {
            var previous = SqliteRestore.Replace(path, backup, now, copy =>
                KeptRevocations.AddTo(copy, KeptRevocations.Read(path))
            );
            return new(path, host.ToString(), events, previous ?? "");
        }
        catch (DatabaseInUseException e)
        {
            throw new IOException($"{path} is in use. Stop the node with 'systemctl stop ipvland' and retry.", e);
        }
        catch (SqliteException e)
        {
            throw new IOException($"{path} was not replaced ({e.Message}). Check its disk and retry.", e);
        }
    }

    /// <summary>
    /// Returns the given host's name if the current journal lists it as another cluster member, or null otherwise.
    /// </summary>
    private static string? FindPeerName(string path, HostId host)
    {
        try
        {
            var current = HostJournal.LoadView(path).Host;
            var members = current.Cluster?.Members ?? [];
            var self = members.FirstOrDefault(m => m.Host == current.Id);
            return members.FirstOrDefault(m => self is not null && m.Host == host && m.Name != self.Name)?.Name;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null; // a journal that is damaged in any way must still be replaceable
        }
    }

    private static IOException UnusableBackupError(string backup, string problem) =>
        new(
            $"{backup} is not a usable backup ({problem}). Nothing was changed. Specify another file written by "
                + "'journal backup'."
        );
}
