namespace IpvlanActors.Sqlite.Storage;

/// <summary>
/// Preallocates the write-ahead log. While a file grows, each fsync also writes file system metadata, which made the
/// first thousand commits twice as slow as later ones.
/// </summary>
internal static class WalPreallocator
{
    /// <summary>
    /// The size of a WAL frame: one page and its header (https://sqlite.org/fileformat2.html#walformat).
    /// </summary>
    private const int FrameSize = 4096 + 24;

    /// <summary>
    /// Pads the log with zeros, which SQLite ignores because their checksums are invalid. No writer may be active. If
    /// the disk is full, the log is left unchanged.
    /// </summary>
    /// <param name="path">The path of the database.</param>
    /// <param name="pages">The number of pages that the log holds before it restarts.</param>
    public static void Preallocate(string path, int pages)
    {
        using var log = File.OpenHandle(
            path + "-wal",
            FileMode.OpenOrCreate,
            FileAccess.ReadWrite,
            FileShare.ReadWrite | FileShare.Delete
        );
        var length = RandomAccess.GetLength(log);
        var missing = ((long)pages * FrameSize) - length;
        if (missing <= 0)
            return;
        try
        {
            var zeros = new byte[FrameSize];
            for (var offset = 0L; offset < missing; offset += FrameSize)
                RandomAccess.Write(log, zeros, length + offset);
            RandomAccess.FlushToDisk(log);
        }
        catch (IOException)
        {
            RandomAccess.SetLength(log, length);
        }
    }
}
