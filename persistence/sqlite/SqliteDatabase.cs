using IpvlanActors.Sqlite.Storage;

namespace IpvlanActors.Sqlite;

/// <summary>
/// A reference-counted handle to a database file. All handles to a file in this process share one writer, reader pool
/// and lock, across actor systems. Disposing the last handle closes the file. The file is opened asynchronously on the
/// writer thread. If that fails (<see cref="DatabaseInUseException"/>, a full disk), each request retries it and
/// receives the error.
/// </summary>
public sealed class SqliteDatabase : IDisposable
{
    private static readonly Lock Gate = new();
    private static readonly Dictionary<string, SharedFile> OpenFiles = [with(StringComparer.Ordinal)];
    private static readonly Dictionary<string, DatabaseFile> ClosingFiles = [with(StringComparer.Ordinal)];

    private readonly DatabaseFile _file;
    private int _disposed;

    private SqliteDatabase(DatabaseFile file) => _file = file;

    public string Path => _file.Path;

    public SqliteCounters Counters => _file.Counters;

    public DiskMonitor Disk => _file.Disk;

    /// <summary>The last storage error, such as a full disk, or null if a test write has succeeded since.</summary>
    public string? WriteFailure => _file.WriteFailure;

    /// <summary>
    /// The position after which events are readable but not on disk yet, or <see cref="long.MaxValue"/> if there are
    /// none. A reader must not publish those, and reads this property after the events.
    /// </summary>
    public long DurableLimit => _file.DurableLimit;

    /// <summary>
    /// Raised once a write by this process is durable and readable. Handlers run on the writer thread, so they must be
    /// fast and must not throw.
    /// </summary>
    public event Action Written
    {
        add => _file.Written += value;
        remove => _file.Written -= value;
    }

    internal DatabaseFile File => _file;

    /// <param name="settings">Must match the current settings if the file is already open. Null accepts any.</param>
    public static SqliteDatabase Open(string path, SqliteSettings? settings = null)
    {
        var fullPath = ResolvePath(path);
        lock (Gate)
        {
            if (!OpenFiles.TryGetValue(fullPath, out var shared))
            {
                OpenFiles[fullPath] = shared = new(
                    new(fullPath, settings ?? new(), ClosingFiles.GetValueOrDefault(fullPath))
                );
            }
            else if (settings is not null && settings != shared.File.Settings)
            {
                throw new InvalidOperationException(
                    $"{fullPath} is already open with different settings. Current: {shared.File.Settings}. Requested: "
                        + $"{settings}."
                );
            }

            shared.RefCount++;
            return new(shared.File);
        }
    }

    /// <summary>
    /// Completes when the file is open and all earlier writes are durable. Fails if the file cannot be opened.
    /// </summary>
    public Task WhenReady() => _file.Flush();

    /// <summary>If <see cref="WriteFailure"/> is set, runs a test write that either clears it or throws.</summary>
    public Task ProbeAfterFailure() => _file.ProbeAfterFailure();

    /// <summary>
    /// Reads up to max durable events after a position in the file's write order. A single writer assigns positions, so
    /// once one is visible, no lower one can appear.
    /// </summary>
    public Task<List<JournalRow>> ReadAfter(long ordering, int max) =>
        _file.Read(c =>
        {
            var (rows, limit) = (c.ReadAfter(ordering, max), DurableLimit);
            rows.RemoveAll(row => row.Ordering > limit);
            return rows;
        });

    /// <summary>Returns the highest durable journal position, including deleted events, or 0 if none.</summary>
    public Task<long> MaxOrdering() => _file.Read(c => Math.Min(c.MaxOrdering(), DurableLimit));

    /// <summary>Reads up to max events of one persistence ID in order, starting at a sequence number.</summary>
    public Task<List<JournalRow>> ReadStream(string persistenceId, long fromSequenceNr, int max) =>
        _file.Read(c => c.ReadStream(persistenceId, fromSequenceNr, max));

    /// <summary>Returns the highest sequence number, or 0 if the ID has no events.</summary>
    public Task<long> LastSequenceNr(string persistenceId) => _file.Read(c => c.HighestSequenceNr(persistenceId));

    /// <summary>Returns the original row at the cut, or null if the file has never been compacted.</summary>
    public Task<JournalRow?> ReadCut() => _file.Read(c => c.ReadCut());

    /// <summary>Applies a step atomically and returns the number of deleted events.</summary>
    public async Task<int> Compact(CompactionStep step, CancellationToken cancellationToken)
    {
        var (deleted, bytes) = (0, step.Baselines.Sum(r => (long)r.Payload.Length));
        await _file.Write(new(null, rows: 1, bytes, c => deleted = c.Compact(step), cancellationToken));
        return deleted;
    }

    /// <summary>Completes when this process has fully closed the file.</summary>
    public static Task WhenClosed(string path)
    {
        var fullPath = ResolvePath(path);
        lock (Gate)
        {
            if (OpenFiles.TryGetValue(fullPath, out var shared))
                return shared.File.Closed;
            return ClosingFiles.TryGetValue(fullPath, out var closing) ? closing.Closed : Task.CompletedTask;
        }
    }

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0)
            return;

        lock (Gate)
        {
            if (--OpenFiles[_file.Path].RefCount > 0)
                return;
            OpenFiles.Remove(_file.Path);
            ClosingFiles[_file.Path] = _file;
        }

        _file.Close();
        _ = RemoveWhenClosed(_file);
    }

    private static async Task RemoveWhenClosed(DatabaseFile file)
    {
        await file.Closed;
        lock (Gate)
        {
            if (ClosingFiles.GetValueOrDefault(file.Path) == file)
                ClosingFiles.Remove(file.Path);
        }
    }

    /// <summary>Returns the full path and resolves a symlink, so that each file has one key.</summary>
    internal static string ResolvePath(string path)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(path);
        var fullPath = System.IO.Path.GetFullPath(path);
        return new FileInfo(fullPath).LinkTarget is null
            ? fullPath
            : System.IO.File.ResolveLinkTarget(fullPath, returnFinalTarget: true)!.FullName;
    }

    private sealed class SharedFile(DatabaseFile file)
    {
        public DatabaseFile File { get; } = file;

        public int RefCount { get; set; }
    }
}

/// <summary>Selects the stream with one persistence ID, and those whose ASCII ID has a prefix.</summary>
public sealed record StreamSet(string Id, string Prefix);

/// <summary>Write counters since the file was opened. Rows per commit measures the effect of group commit.</summary>
public readonly record struct SqliteCounters(long Commits, long Rows, long Failures)
{
    /// <summary>The number of those commits that had no fsync of their own.</summary>
    public long ProvisionalCommits { get; init; }
}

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
