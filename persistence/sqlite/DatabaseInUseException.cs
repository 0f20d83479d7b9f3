namespace IpvlanActors.Sqlite;

/// <summary>
/// Thrown when another process is writing to the database file. Two writers would use conflicting sequence numbers.
/// </summary>
public sealed class DatabaseInUseException : IOException
{
    public DatabaseInUseException(string path, string lockPath, Exception cause)
        : base(
            $"Another process holds the journal {path} (lock file {lockPath}). Stop it, or name another file.",
            cause
        ) => Path = path;

    public string Path { get; }
}
