namespace IpvlanActors.Sqlite.Storage;

/// <summary>An open database file with its writer, readers and their threads.</summary>
internal sealed class DatabaseFile
{
    private readonly Writer _writer;
    private readonly ReaderPool _readers;
    private readonly Thread _thread;
    private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <param name="predecessor">The previous instance for this file, whose writer may still be finishing.</param>
    public DatabaseFile(string path, SqliteSettings settings, DatabaseFile? predecessor)
    {
        Path = path;
        Settings = settings;
        _writer = new(path, settings);
        _readers = new(path, settings);
        var previousThread = predecessor?._thread;
        // A background thread is safe: exiting without closing loses only unacknowledged writes.
        _thread = new(() => Run(previousThread))
        {
            IsBackground = true,
            Name = $"sqlite-write-{System.IO.Path.GetFileName(path)}",
        };
        _thread.Start();
    }

    public string Path { get; }

    public SqliteSettings Settings { get; }

    /// <summary>Completes when all requests have finished and the file lock is released.</summary>
    public Task Closed => _closed.Task;

    public event Action Written
    {
        add => _writer.Written += value;
        remove => _writer.Written -= value;
    }

    public SqliteCounters Counters => _writer.Counters;

    public DiskMonitor Disk => _writer.Disk;

    public long DurableLimit => _writer.DurableLimit;

    public string? WriteFailure => _writer.WriteFailure;

    public Task ProbeAfterFailure() => _writer.ProbeAfterFailure();

    public void Close() => _writer.Close();

    public Task Write(WriteJob job) => _writer.Enqueue(job);

    public Task Flush() =>
        _writer.Enqueue(new(persistenceId: null, rows: 0, bytes: 0, static _ => { }, CancellationToken.None));

    public async Task<T> Read<T>(Func<ReadConnection, T> read)
    {
        if (!_writer.HasOpened)
            await Flush();
        return await _readers.Read(read);
    }

    /// <summary>
    /// Reads after the persistence ID's pending writes, so that a restarted actor cannot reuse a sequence number being
    /// written.
    /// </summary>
    public async Task<T> ReadAfterPendingWrites<T>(string persistenceId, Func<ReadConnection, T> read)
    {
        if (_writer.GetPendingWrite(persistenceId) is { } pending)
            await pending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return await Read(read);
    }

    private void Run(Thread? previousThread)
    {
        previousThread?.Join();
        _writer.Run(beforeClosing: _readers.Close);
        _closed.SetResult();
    }
}
