using IpvlanActors.Sqlite;

namespace IpvlanActors.Journal.Inspection;

/// <summary>A verified copy of a journal. It can be taken while the daemon is running.</summary>
public sealed record JournalBackup(string File, long Events, long Bytes)
{
    /// <exception cref="IOException">The destination exists, or the copy is corrupt.</exception>
    public static JournalBackup Create(string path, string destination, IProgress<JournalProgress>? progress = null)
    {
        progress?.Report(new("copying"));
        SqliteJournalFile.Backup(path, destination);
        progress?.Report(new("verifying the backup"));
        return SqliteIntegrity.Check(destination) is [var problem, ..]
            ? throw new IOException(
                $"backup {destination} is corrupt ({problem}). Check the original with 'ipvland journal verify'."
            )
            : new(
                destination,
                SqliteJournalFile.PersistenceIds(destination).Sum(i => i.Count),
                new FileInfo(destination).Length
            );
    }
}
