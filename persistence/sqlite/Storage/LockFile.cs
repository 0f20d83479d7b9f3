namespace IpvlanActors.Sqlite.Storage;

/// <summary>
/// An exclusive write lock for a database, held with flock so that the kernel releases it when the process exits. It
/// uses a separate file, because closing any descriptor of the database would drop SQLite's own locks. The file is
/// never deleted, since two processes could then lock different files with the same name.
/// </summary>
internal sealed class LockFile : IDisposable
{
    /// <summary>EAGAIN, which flock returns if the lock is held. .NET exposes the errno as the HResult.</summary>
    private const int WouldBlock = 11;

    private readonly FileStream _stream;

    private LockFile(FileStream stream) => _stream = stream;

    public static LockFile Acquire(string database)
    {
        var path = database + ".lock";
        try
        {
            return new(
                new FileStream(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None, bufferSize: 0)
            );
        }
        catch (IOException e) when (e.HResult == WouldBlock)
        {
            throw new DatabaseInUseException(database, path, e);
        }
    }

    public void Dispose() => _stream.Dispose();
}
