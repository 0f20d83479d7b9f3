using Microsoft.Data.Sqlite;

namespace IpvlanActors.Sqlite.Storage;

/// <summary>
/// The process's only writer for a database file, on a dedicated thread. It commits all queued jobs as one transaction
/// and never waits for more. An fsync takes longer than a hundred inserts, so jobs that arrive during one share the
/// next, with no batching delay to tune.
/// </summary>
internal sealed class Writer(string path, SqliteSettings settings)
{
    /// <summary>Caps a group's size, so that large payloads do not inflate the WAL.</summary>
    private const long MaxGroupBytes = 8 * 1024 * 1024;

    private readonly object _gate = new();
    private readonly Queue<WriteJob> _waiting = new();
    private readonly Dictionary<string, WriteJob> _lastOf = new(StringComparer.Ordinal);
    private readonly List<WriteJob> _group = [];
    private WriteConnection? _connection;
    private LockFile? _lock;
    private bool _closing;
    private volatile bool _hasOpened;
    private volatile string? _writeFailure;
    private long _commits;
    private long _rows;
    private long _failures;

    /// <summary>Raised on the writer thread when events may have been added, after their jobs have completed.</summary>
    public event Action? Written;

    /// <summary>Whether the file and its tables have been created and can be read.</summary>
    public bool HasOpened => _hasOpened;

    /// <inheritdoc cref="SqliteDatabase.WriteFailure"/>
    public string? WriteFailure => _writeFailure;

    public SqliteCounters Counters =>
        new(Interlocked.Read(ref _commits), Interlocked.Read(ref _rows), Interlocked.Read(ref _failures));

    public Task Enqueue(WriteJob job)
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_closing, this);
            _waiting.Enqueue(job);
            if (job.PersistenceId is not null)
                _lastOf[job.PersistenceId] = job;
            Monitor.Pulse(_gate);
        }

        return job.Done;
    }

    /// <summary>
    /// Only a test write clears the failure. Other jobs prove nothing, because a transaction that changes no row
    /// succeeds even on a full disk.
    /// </summary>
    public async Task ProbeAfterFailure()
    {
        if (_writeFailure is null)
            return;
        await Enqueue(new(null, rows: 1, bytes: 0, static c => c.WriteProbe(), CancellationToken.None));
        await Enqueue(new(null, rows: 1, bytes: 0, static c => c.RemoveProbe(), CancellationToken.None));
        _writeFailure = null;
    }

    /// <summary>Returns the ID's last pending write from any actor system, or null.</summary>
    public Task? PendingOf(string persistenceId)
    {
        lock (_gate)
            return _lastOf.TryGetValue(persistenceId, out var job) ? job.Done : null;
    }

    /// <summary>Processes jobs until the writer is closed and the queue is empty, then releases the file.</summary>
    public void Run(Action beforeClosing)
    {
        OpenAhead();
        while (TakeGroup())
            CommitGroup();
        beforeClosing();
        Checkpoint();
        Drop();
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

    /// <summary>
    /// Opens the file while the actor system starts. On failure, the first request retries and receives the error.
    /// </summary>
    private void OpenAhead()
    {
        try
        {
            _ = Opened();
        }
        catch (Exception)
        {
            Drop();
        }
    }

    private bool TakeGroup()
    {
        lock (_gate)
        {
            while (_waiting.Count == 0 && !_closing)
                Monitor.Wait(_gate);

            var rows = 0;
            var bytes = 0L;
            while (
                _waiting.TryPeek(out var next)
                && (_group.Count == 0 || (rows + next.Rows <= settings.MaxGroup && bytes + next.Bytes <= MaxGroupBytes))
            )
            {
                _group.Add(_waiting.Dequeue());
                rows += next.Rows;
                bytes += next.Bytes;
            }

            return _group.Count > 0;
        }
    }

    private void CommitGroup()
    {
        try
        {
            Transaction(_group);
        }
        catch (Exception e)
        {
            RollBack(e);
            if (_group.Count == 1)
                _group[0].Failure = e;
            else
                CommitSingly();
        }

        Settle();
    }

    /// <summary>
    /// Retries each job of a failed group in its own transaction, so that each gets its own result. A file-level error
    /// fails the remaining jobs without further attempts.
    /// </summary>
    private void CommitSingly()
    {
        Exception? unreachable = null;
        foreach (var job in _group)
        {
            job.Failure = unreachable ?? CommitAlone(job);
            if (job.Failure is { } failure && Faults.IsOfFile(failure))
                unreachable = failure;
        }
    }

    private Exception? CommitAlone(WriteJob job)
    {
        try
        {
            job.Failure = null;
            Transaction([job]);
            return job.Failure;
        }
        catch (Exception e)
        {
            RollBack(e);
            return e;
        }
    }

    private void Transaction(List<WriteJob> jobs)
    {
        var connection = Opened();
        if (jobs.TrueForAll(j => j.Rows == 0))
            return;

        connection.Begin();
        foreach (var job in jobs)
            Attempt(connection, job);
        connection.Commit();
        Interlocked.Increment(ref _commits);
    }

    private static void Attempt(WriteConnection connection, WriteJob job)
    {
        try
        {
            job.Run(connection);
        }
        catch (Exception e) when (Faults.IsOfStatement(e))
        {
            job.Failure = e;
        }
    }

    private WriteConnection Opened()
    {
        if (_connection is not null)
            return _connection;

        _lock ??= TakeLock();
        _connection = WriteConnection.Open(path, settings);
        _hasOpened = true;
        return _connection;
    }

    private LockFile TakeLock()
    {
        if (Path.GetDirectoryName(path) is { Length: > 0 } folder)
            Directory.CreateDirectory(folder);
        return LockFile.Take(path);
    }

    private void RollBack(Exception cause)
    {
        try
        {
            _connection?.RollBack();
            if (Faults.IsOfFile(cause))
                Drop();
        }
        catch (Exception)
        {
            Drop();
        }
    }

    /// <summary>SQLite checkpoints on close only if no other connection is open, in any process.</summary>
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

    private void Drop()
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

    private void Settle()
    {
        lock (_gate)
        {
            foreach (var job in _group)
            {
                if (
                    job.PersistenceId is not null
                    && _lastOf.TryGetValue(job.PersistenceId, out var last)
                    && last == job
                )
                {
                    _lastOf.Remove(job.PersistenceId);
                }
            }
        }

        foreach (var job in _group)
        {
            if (job.Failure is { } failure)
            {
                Faults.Mark(failure);
                if (!Faults.IsOfStatement(failure))
                    _writeFailure = failure.Message;
            }

            _ = job.Failure is null ? Interlocked.Add(ref _rows, job.Rows) : Interlocked.Increment(ref _failures);
            job.Settle(job.Failure);
        }

        _group.Clear();
        Written?.Invoke();
    }
}
