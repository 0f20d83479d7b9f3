using Microsoft.Data.Sqlite;

namespace IpvlanActors.Sqlite.Storage;

/// <summary>
/// The process's only writer for a database file, on a dedicated thread. It commits all queued jobs as one transaction
/// and never waits for more. An fsync takes longer than a hundred inserts, so jobs that arrive during one share the
/// next, with no batching delay to tune.
/// </summary>
internal sealed class Writer(string path, SqliteSettings settings)
{
    /// <summary>Caps the size of a group commit, so that large payloads do not inflate the WAL.</summary>
    private const long MaxGroupBytes = 8 * 1024 * 1024;

    private readonly object _gate = new();
    private readonly Queue<WriteJob> _pending = new();
    private readonly Dictionary<string, WriteJob> _lastJobById = [with(StringComparer.Ordinal)];
    private readonly List<WriteJob> _group = [];
    private WriteConnection? _connection;
    private LockFile? _lock;
    private bool _closing;
    private volatile bool _hasOpened;
    private volatile string? _writeFailure;
    private long _commits;
    private long _provisionalCommits;
    private long _rows;
    private long _failures;
    private long _durableLimit = long.MaxValue;

    /// <summary>Raised on the writer thread when events may have been added, after their jobs have completed.</summary>
    public event Action? Written;

    /// <summary>Whether the file and its tables have been created and can be read.</summary>
    public bool HasOpened => _hasOpened;

    /// <inheritdoc cref="SqliteDatabase.DurableLimit"/>
    public long DurableLimit => Volatile.Read(ref _durableLimit);

    /// <inheritdoc cref="SqliteDatabase.WriteFailure"/>
    public string? WriteFailure => _writeFailure;

    public DiskMonitor Disk =>
        Volatile.Read(ref field)
        ?? LazyInitializer.EnsureInitialized(ref field, () => new(TimeProvider.System, TouchHeader));

    public SqliteCounters Counters =>
        new(Interlocked.Read(ref _commits), Interlocked.Read(ref _rows), Interlocked.Read(ref _failures))
        {
            ProvisionalCommits = Interlocked.Read(ref _provisionalCommits),
        };

    public Task Enqueue(WriteJob job)
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_closing, this);
            _pending.Enqueue(job);
            if (job.PersistenceId is not null)
                _lastJobById[job.PersistenceId] = job;
            Monitor.Pulse(_gate);
        }

        return job.Completion;
    }

    /// <summary>
    /// Clears the recorded write failure if a test write succeeds. Other jobs prove nothing, because a transaction that
    /// changes no row succeeds even on a full disk.
    /// </summary>
    public async Task ProbeAfterFailure()
    {
        if (_writeFailure is null)
            return;
        await Enqueue(new(null, rows: 1, bytes: 0, static c => c.WriteProbe(), CancellationToken.None));
        await Enqueue(new(null, rows: 1, bytes: 0, static c => c.RemoveProbe(), CancellationToken.None));
        _writeFailure = null;
    }

    /// <summary>Returns the last unfinished write for the persistence ID in this process, or null.</summary>
    public Task? GetPendingWrite(string persistenceId)
    {
        lock (_gate)
            return _lastJobById.TryGetValue(persistenceId, out var job) ? job.Completion : null;
    }

    /// <summary>Processes jobs until the writer is closed and the queue is empty, then releases the file.</summary>
    public void Run(Action beforeClosing)
    {
        OpenEagerly();
        while (DequeueGroup())
            CommitGroup();
        beforeClosing();
        Checkpoint();
        CloseConnection();
        _lock?.Dispose();
    }

    public void Close()
    {
        lock (_gate)
        {
            _closing = true;
            Monitor.Pulse(_gate);
        }
    }

    private Task TouchHeader() =>
        Enqueue(new(null, rows: 1, bytes: 0, static c => c.TouchHeader(), CancellationToken.None));

    /// <summary>
    /// Opens the file while the actor system starts. On failure, the first request retries and receives the error.
    /// </summary>
    private void OpenEagerly()
    {
        try
        {
            _ = EnsureOpen();
        }
        catch (Exception)
        {
            CloseConnection();
        }
    }

    private bool DequeueGroup()
    {
        lock (_gate)
        {
            while (_pending.Count == 0 && !_closing)
                Monitor.Wait(_gate);

            var rows = 0;
            var bytes = 0L;
            while (
                _pending.TryPeek(out var next)
                && (_group.Count == 0 || (rows + next.Rows <= settings.MaxGroup && bytes + next.Bytes <= MaxGroupBytes))
            )
            {
                if (_group.Count > 0 && (next.IsStandalone || _group[0].IsStandalone))
                    break;
                _group.Add(_pending.Dequeue());
                rows += next.Rows;
                bytes += next.Bytes;
            }

            return _group.Count > 0;
        }
    }

    private void CommitGroup()
    {
        var commits = _commits - _provisionalCommits;
        Disk.Begin();
        try
        {
            RunTransaction(_group);
        }
        catch (Exception e)
        {
            RollBack(e);
            if (_group.Count == 1)
                _group[0].Failure = e;
            else
                CommitIndividually();
        }

        Disk.End(hasCommitted: _commits - _provisionalCommits > commits);
        CompleteGroup();
    }

    /// <summary>
    /// Retries each job of a failed group in its own transaction, so that each gets its own result. A file-level error
    /// fails the remaining jobs without further attempts.
    /// </summary>
    private void CommitIndividually()
    {
        Exception? fileError = null;
        foreach (var job in _group)
        {
            job.Failure = fileError ?? CommitJob(job);
            if (job.Failure is { } failure && SqliteErrors.IsFileError(failure))
                fileError = failure;
        }
    }

    private Exception? CommitJob(WriteJob job)
    {
        try
        {
            job.Failure = null;
            RunTransaction([job]);
            return job.Failure;
        }
        catch (Exception e)
        {
            RollBack(e);
            return e;
        }
    }

    private void RunTransaction(List<WriteJob> jobs)
    {
        var (connection, isProvisional) = (EnsureOpen(), jobs.TrueForAll(j => j.IsProvisional));
        connection.SetProvisional(isProvisional);
        if (jobs is [{ IsStandalone: true } standalone])
        {
            standalone.Run(connection);
            return;
        }

        if (jobs.TrueForAll(j => j.Rows == 0))
            return;

        connection.Begin();
        if (isProvisional && _durableLimit == long.MaxValue)
            Volatile.Write(ref _durableLimit, connection.MaxOrdering());
        var changes = connection.TotalChanges;
        foreach (var job in jobs)
            RunJob(connection, job);
        connection.Commit();

        // SQLite does not sync a transaction that has changed nothing.
        if (!isProvisional && connection.TotalChanges != changes)
            Volatile.Write(ref _durableLimit, long.MaxValue);
        Interlocked.Increment(ref _commits);
        if (isProvisional)
            Interlocked.Increment(ref _provisionalCommits);
    }

    private static void RunJob(WriteConnection connection, WriteJob job)
    {
        try
        {
            job.Run(connection);
        }
        catch (Exception e) when (SqliteErrors.IsStatementError(e))
        {
            job.Failure = e;
        }
    }

    private WriteConnection EnsureOpen()
    {
        if (_connection is not null)
            return _connection;

        _lock ??= AcquireLock();
        _connection = WriteConnection.Open(path, settings);
        _hasOpened = true;
        return _connection;
    }

    private LockFile AcquireLock()
    {
        if (Path.GetDirectoryName(path) is { Length: > 0 } folder)
            Directory.CreateDirectory(folder);
        return LockFile.Acquire(path);
    }

    private void RollBack(Exception cause)
    {
        try
        {
            _connection?.RollBack();
            if (SqliteErrors.IsFileError(cause))
                CloseConnection();
        }
        catch (Exception)
        {
            CloseConnection();
        }
    }

    /// <summary>
    /// Checkpoints the WAL explicitly, because SQLite does so on close only if no other connection is open, in any
    /// process.
    /// </summary>
    private void Checkpoint()
    {
        try
        {
            _connection?.Checkpoint();
        }
        catch (SqliteException)
        {
            // The disk may be full. The data stays in the log, which the next connection recovers.
        }
    }

    private void CloseConnection()
    {
        try
        {
            _connection?.Dispose();
        }
        catch (Exception)
        {
            // A failed close loses nothing: acknowledged writes are in the database or its WAL.
        }

        _connection = null;
    }

    private void CompleteGroup()
    {
        lock (_gate)
        {
            foreach (var job in _group)
            {
                if (
                    job.PersistenceId is not null
                    && _lastJobById.TryGetValue(job.PersistenceId, out var last)
                    && last == job
                )
                {
                    _lastJobById.Remove(job.PersistenceId);
                }
            }
        }

        foreach (var job in _group)
        {
            if (job.Failure is { } failure)
            {
                SqliteErrors.MarkNotStored(failure);
                if (!SqliteErrors.IsStatementError(failure))
                    _writeFailure = failure.Message;
            }

            _ = job.Failure is null ? Interlocked.Add(ref _rows, job.Rows) : Interlocked.Increment(ref _failures);
            job.Complete(job.Failure);
        }

        var isProvisional = _group.TrueForAll(j => j.IsProvisional);
        _group.Clear();
        if (!isProvisional)
            Written?.Invoke();
    }
}
