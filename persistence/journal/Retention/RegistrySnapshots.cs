using IpvlanActors.Journal.Inspection;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Journal.Retention;

/// <summary>
/// Keeps recent snapshots of the registry and its networks in a journal file, so that a registry's start does not
/// depend on the length of its history. It reads the file instead of a running registry, so it works on a follower too.
/// Snapshots are a cache: without them, the registry replays all events.
/// </summary>
/// <param name="report">Receives the reason why the snapshots cannot be updated.</param>
public sealed class RegistrySnapshots(SqliteDatabase database, Action<string> report) : IDisposable
{
    /// <summary>The number of journal rows between updates.</summary>
    internal const int Interval = 2_000;

    /// <summary>The number of rows beyond which a registry starts sooner if it waits for an update.</summary>
    private const int MaxReplayedRows = 10 * Interval;

    /// <summary>Lengthens the interval for large snapshots, which limits the cost for each event.</summary>
    private const int BytesPerRow = 500;

    private readonly Lock _lock = new();
    private readonly SqliteStreams _streams = new(database, RegistryStreams.All);
    private readonly CancellationTokenSource _stop = new();
    private Task _update = Task.CompletedTask;
    private long _commits = -1;
    private long _interval = Interval;

    /// <summary>The end of the journal at the last update, even if that failed or found nothing to store.</summary>
    private long _attempted;

    /// <summary>Starts an update if one is due. Call this periodically.</summary>
    /// <returns>The update in progress, which never fails.</returns>
    public Task Update()
    {
        lock (_lock)
        {
            if (_update.IsCompleted && database.Counters.Commits is var commits && commits != _commits)
                (_commits, _update) = (commits, Task.Run(UpdateIfDue));
#pragma warning disable VSTHRD003 // The daemon has no synchronization context.
            return _update;
#pragma warning restore VSTHRD003
        }
    }

    /// <summary>Returns whether a registry that starts now would wait for an update.</summary>
    public Task<bool> IsFarBehind() => _streams.Read(view => CountNewRows(view) > Math.Max(MaxReplayedRows, _interval));

    /// <summary>Returns a stream's snapshot with its baseline event, or null if it has no readable one.</summary>
    public Task<JournalEntry?> Load(string persistenceId) =>
        _streams.Read(view =>
            view.LoadSnapshot(persistenceId) is { } row && JournalReader.Read(row) is { Event: not null } entry
                ? entry
                : null
        );

    /// <summary>Ends an update that is in progress.</summary>
    public void Dispose()
    {
        if (_stop.IsCancellationRequested)
            return;
        _stop.Cancel();
        _stop.Dispose();
    }

    private long CountNewRows(StreamView view) =>
        view.End - Math.Max(view.ReadMarks().Snapshots, Volatile.Read(ref _attempted));

    private async Task UpdateIfDue()
    {
        var end = 0L;
        try
        {
            var (position, snapshots, ended) = await _streams.Read(view =>
            {
                if (CountNewRows(view) < _interval)
                    return default;
                end = view.End;
                return Fold(view);
            });
            if (position > 0)
            {
                await _streams.SaveSnapshots(position, snapshots, ended);
                _interval = Math.Max(Interval, snapshots.Sum(s => (long)s.Payload.Length) / BytesPerRow);
            }
        }
        catch (Exception e)
        {
            if (!_stop.IsCancellationRequested)
                report($"failed to snapshot the registry, so it will take longer to start on this host: {e.Message}");
        }

        if (end > 0)
            Volatile.Write(ref _attempted, end);
    }

    /// <summary>Folds each stream that has changed since the last update, unless its network was removed.</summary>
    private (long Position, List<JournalRow> Snapshots, List<string> Ended) Fold(StreamView view)
    {
        var (position, stored, changed) = (0L, view.ListSnapshots(), new Dictionary<string, RowHeader>());
        var (ended, stop) = (new List<string>(), _stop.Token);
        foreach (var row in view.Scan(view.ReadMarks().Snapshots))
        {
            stop.ThrowIfCancellationRequested();
            (position, changed[row.PersistenceId]) = (row.Ordering, row);
            if (!RegistryStreams.IsRemoval(row.Manifest))
                continue;
            changed.Remove(row.PersistenceId);
            if (stored.Contains(row.PersistenceId))
                ended.Add(row.PersistenceId);
        }

        var snapshots = changed.Select(s => RegistryStreams.Fold(view, s.Value, view.LoadSnapshot(s.Key), stop));
        return (position, [.. snapshots], ended);
    }
}
