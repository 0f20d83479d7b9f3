namespace IpvlanActors.Sqlite;

/// <summary>
/// Thrown when another process is writing to the database file. Two writers would use conflicting sequence numbers.
/// </summary>
public sealed class DatabaseInUseException : IOException
{
    public DatabaseInUseException(string path, string lockPath, Exception cause)
        : base(
            $"Journal {path} is in use by another process (lock file {lockPath}). Stop that process or specify a "
                + "different file.",
            cause
        ) => Path = path;

    public string Path { get; }
}
