namespace IpvlanActors.Sqlite.Storage;

/// <summary>
/// A pool of reader threads, each with its own connection, so that recovery never blocks an actor thread on disk I/O.
/// Threads start on demand, up to the limit, and run until the pool is closed.
/// </summary>
internal sealed class ReaderPool(string path, SqliteSettings settings)
{
    private readonly object _gate = new();
    private readonly Queue<Job> _pending = new();
    private readonly List<Thread> _threads = [];
    private int _idle;
    private bool _closing;

    public Task<T> Read<T>(Func<ReadConnection, T> read)
    {
        var result = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_closing, this);
            _pending.Enqueue(new(connection => result.SetResult(read(connection)), e => Fail(result, e)));
            if (_pending.Count > _idle && _threads.Count < settings.Readers)
                StartThread();
            Monitor.Pulse(_gate);
        }

        return result.Task;
    }

    /// <summary>Completes the queued reads, then stops the threads.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _closing = true;
            Monitor.PulseAll(_gate);
        }

        _threads.ForEach(t => t.Join());
    }

    private static void Fail<T>(TaskCompletionSource<T> result, Exception e)
    {
        if (e is OperationCanceledException cancelled)
            result.TrySetCanceled(cancelled.CancellationToken);
        else
            result.TrySetException(e);
    }

    private void StartThread()
    {
        var thread = new Thread(Loop) { IsBackground = true, Name = $"sqlite-read-{Path.GetFileName(path)}" };
        _threads.Add(thread);
        thread.Start();
    }

    private void Loop()
    {
        ReadConnection? connection = null;
        while (WaitForJob() is { } job)
            connection = Execute(job, connection);
        connection?.Dispose();
    }

    private ReadConnection? Execute(Job job, ReadConnection? connection)
    {
        try
        {
            connection ??= ReadConnection.Open(path, settings);
            job.Run(connection);
            return connection;
        }
        catch (Exception e)
        {
            job.Fail(e);
            if (e is OperationCanceledException || !SqliteErrors.IsFileError(e))
                return connection;
            connection?.Dispose();
            return null;
        }
    }

    private Job? WaitForJob()
    {
        lock (_gate)
        {
            _idle++;
            while (_pending.Count == 0 && !_closing)
                Monitor.Wait(_gate);
            _idle--;
            return _pending.TryDequeue(out var job) ? job : null;
        }
    }

    private sealed record Job(Action<ReadConnection> Run, Action<Exception> Fail);
}
