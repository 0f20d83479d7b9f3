namespace IpvlanActors.Raft;

/// <summary>
/// A voter's term, vote and recent entries. Changes take effect in memory immediately, and return a task that completes
/// when they are on disk. Committed entries are moved into the journal with the next write, which saves an fsync.
/// </summary>
internal sealed class RaftLog : IDisposable
{
    /// <summary>The number of applied entries to keep. A follower that is further behind gets a copy.</summary>
    public const int RetainedEntries = 512;

    private static readonly TimeSpan ApplyDelay = TimeSpan.FromMilliseconds(20);

    private readonly Lock _lock = new();
    private readonly LogStore _store;
    private readonly Wire.State _state;
    private readonly List<LogEntry> _entries;
    private readonly Action<Exception> _onFailure;
    private readonly ITimer _applyTimer;
    private Wire.Mark _mark;
    private long _committed;
    private Task _lastWrite = Task.CompletedTask;
    private Task _voteWrite = Task.CompletedTask;
    private TaskCompletionSource _nextCommit = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private bool _isClosed;
    private volatile bool _hasFailed;

    /// <param name="onFailure">Called if a write fails. The log must then be loaded again.</param>
    public RaftLog(LogStore store, Wire.State state, IEnumerable<Wire.Entry> entries, Action<Exception> onFailure)
    {
        (_store, _state, _onFailure, _committed) = (store, state, onFailure, state.Applied);
        _entries = [.. entries.Select(e => new LogEntry(e))];
        _mark = new()
        {
            Seat = state.Self.Seat,
            Run = Guid.NewGuid().ToBytes(),
            Start = state.Writes,
            Writes = state.Writes,
        };
        _applyTimer = TimeProvider.System.CreateTimer(
            _ => _ = Apply(),
            null,
            Timeout.InfiniteTimeSpan,
            Timeout.InfiniteTimeSpan
        );
        FindVoters();
    }

    public Wire.Group Group => _state.Group;

    public Seat Self => _state.Self.ToSeat();

    public long Term => Locked(() => _state.Term);

    public string Vote => Locked(() => _state.Vote);

    public bool IsSavingVote => Locked(() => !_voteWrite.IsCompleted);

    public long Committed => Volatile.Read(ref _committed);

    public long LastIndex => Locked(() => _state.Base.Index + _entries.Count);

    public (long Term, long Index) End => Locked(() => (GetTerm(LastIndex), LastIndex));

    /// <summary>The latest voters in the log, whether or not they are committed.</summary>
    public ImmutableArray<Seat> Voters { get; private set; }

    /// <summary>This voter's writes that are on disk.</summary>
    public Wire.Mark Mark => Volatile.Read(ref _mark);

    public List<Wire.Mark> Marks => Locked(_state.Marks.ToList);

    public Wire.Position Base => Locked(() => _state.Base);

    /// <summary>Stores other voters' marks with the next write.</summary>
    public void Record(IEnumerable<Wire.Mark> marks)
    {
        lock (_lock)
        {
            foreach (var mark in marks.Where(m => m.Seat != _mark.Seat && Voters.Any(v => v.Id == m.Seat.ToGuid())))
                Witness.Record(_state.Marks, mark);
        }
    }

    public Task SaveVote(long term, string vote)
    {
        lock (_lock)
        {
            (_state.Term, _state.Vote) = (term, vote);
            return _voteWrite = Save(new(_state));
        }
    }

    /// <returns>The entries, or null if they begin before <see cref="Base"/>.</returns>
    public List<LogEntry>? Read(long first, long last)
    {
        lock (_lock)
        {
            var count = Math.Min(last, LastIndex) - first + 1;
            return first <= _state.Base.Index ? null
                : count > 0 ? _entries.GetRange(GetOffset(first), (int)count)
                : [];
        }
    }

    /// <summary>Creates a leader's request with the entries after one index, up to another or to the end.</summary>
    /// <returns>Null if the entries have been trimmed, or if the term has ended.</returns>
    public Wire.Append? CreateAppend(long term, long previous, long last)
    {
        lock (_lock)
        {
            return term == _state.Term && Read(previous + 1, last) is { } entries
                ? new()
                {
                    PreviousIndex = previous,
                    PreviousTerm = GetTerm(previous),
                    Committed = _committed,
                    Entries = { entries.Select(e => e.Entry) },
                }
                : null;
        }
    }

    /// <exception cref="ArgumentOutOfRangeException">The index is before <see cref="Base"/>.</exception>
    public Wire.Position Describe(long index)
    {
        lock (_lock)
        {
            var change = _entries.Take(GetOffset(index) + 1).LastOrDefault(e => e.IsConfiguration);
            return new()
            {
                Index = index,
                Term = GetTerm(index),
                Voters = { change?.Entry.Voters ?? _state.Base.Voters },
            };
        }
    }

    /// <summary>
    /// Appends a leader's entry, and returns its index without waiting for the disk, so that the followers write it at
    /// the same time. <see cref="Commit"/> waits instead.
    /// </summary>
    public long Append(Wire.Entry entry, CancellationToken leadership)
    {
        lock (_lock)
        {
            // A deposed leader learns the new term before it stops accepting writes.
            leadership.ThrowIfCancellationRequested();
            if (entry.Term != _state.Term)
                throw new NotLeadingException();
            _ = Store(LastIndex + 1, [entry]);
            return LastIndex;
        }
    }

    /// <summary>Stores a leader's entries. Keeps those that match, so that a late request removes nothing.</summary>
    public Task Append(long first, List<Wire.Entry> entries)
    {
        lock (_lock)
        {
            var known = entries.TakeWhile((e, i) => first + i <= LastIndex && GetTerm(first + i) == e.Term).Count();
            if (known == entries.Count)
                return GetStored(first + known - 1);
            return first + known > _committed
                ? Store(first + known, entries[known..])
                : throw new InvalidDataException($"the leader contradicts committed entry {first + known}");
        }
    }

    /// <summary>Commits the entries up to an index once they are on this voter's disk.</summary>
    public async Task Commit(long index)
    {
        var stored = Locked(() => GetStored(index));
        await stored;
        lock (_lock)
        {
            // Another leader may have replaced the entry during the write.
            if (index <= _committed || _isClosed || index > LastIndex || GetStored(index) != stored)
                return;
            if (_committed == _state.Applied)
                _applyTimer.Change(ApplyDelay, Timeout.InfiniteTimeSpan);
            SetCommitted(index);
        }
    }

    /// <exception cref="NotLeadingException">A write failed, so this log will commit nothing more.</exception>
    public async Task WaitForCommit(long index, CancellationToken leadership)
    {
        for (var next = Locked(() => _nextCommit.Task); Committed < index; next = Locked(() => _nextCommit.Task))
        {
            // The library stops replicating after a failed write, but does not end the leadership.
            if (_hasFailed)
                throw new NotLeadingException();
            await next.WaitAsync(leadership);
        }

        leadership.ThrowIfCancellationRequested(); // The index may now hold another leader's entry.
    }

    /// <summary>Completes when the journal has the events of all committed entries.</summary>
    public Task Apply()
    {
        lock (_lock)
            return _committed > _state.Applied && !_isClosed ? Save(new(_state), isCounted: false) : _lastWrite;
    }

    /// <summary>Ends a transfer, and drops the entries that it includes or contradicts.</summary>
    public Task Install(Wire.Copy copy)
    {
        lock (_lock)
        {
            var index = copy.Position.Index;
            var isPrefix = index <= LastIndex && GetTerm(index) == copy.Position.Term;
            _entries.RemoveRange(0, isPrefix ? GetOffset(index) + 1 : _entries.Count);
            (_state.Base, _state.Applied) = (copy.Position, index);
            SetCommitted(index);
            FindVoters();
            return Save(new(_state) { From = LastIndex + 1, Edit = writer => StreamEdits.Extend(writer, copy.Events) });
        }
    }

    /// <summary>Stores a part of a transfer. The journal is then ahead of the log until the transfer ends.</summary>
    public Task Extend(Wire.Part part)
    {
        lock (_lock)
        {
            _state.Copied = Math.Max(_state.Copied, part.Applied);
            return Save(new(_state) { Edit = writer => StreamEdits.Extend(writer, part.Events) });
        }
    }

    /// <summary>Changes the registry's streams on a new voter, whose log does not describe them yet.</summary>
    /// <returns>False if the log is not empty.</returns>
    public async Task<bool> EditIfEmpty(Action<Sqlite.Storage.WriteConnection> edit)
    {
        var (isEmpty, write) = Locked(() =>
            LastIndex == 0 ? (true, Save(new(_state) { Edit = edit })) : (false, Task.CompletedTask)
        );
        await write;
        return isEmpty;
    }

    /// <summary>Makes an elected voter's journal end at its last applied entry, so that it can be sent.</summary>
    public async Task ApplyCopied()
    {
        // Only committed entries are copied, and an elected voter's log has them all.
        if (Locked(() => _state.Copied) is var copied && copied > Committed)
            await Commit(copied);
        await Apply();
    }

    /// <summary>Refuses all further changes.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            _ = Apply();
            _isClosed = true;
            _applyTimer.Dispose();
        }
    }

    private void SetCommitted(long index)
    {
        Volatile.Write(ref _committed, index);
        WakeWaiters();
    }

    private void WakeWaiters()
    {
        _nextCommit.SetResult();
        _nextCommit = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    private Task Store(long first, List<Wire.Entry> entries)
    {
        var stored = Save(new(_state) { From = first, Entries = entries });
        var replaced = (int)(LastIndex - first + 1);
        _entries.RemoveRange(GetOffset(first), replaced);
        _entries.AddRange(entries.Select(e => new LogEntry(e) { Stored = stored }));
        if (replaced > 0 || entries.Exists(e => e.Voters.Count > 0))
            FindVoters();
        return stored;
    }

    /// <summary>
    /// Queues a change, together with the events of the entries that were committed since the last one.
    /// </summary>
    /// <param name="isCounted">Whether other voters may rely on the change.</param>
    private Task Save(LogChange change, bool isCounted = true)
    {
        ObjectDisposedException.ThrowIf(_isClosed, this);
        var committed = _entries.GetRange(GetOffset(_state.Applied + 1), (int)(_committed - _state.Applied));
        change = change with { SkipsKnownEvents = _state.Copied > _state.Applied };
        _state.Applied = _committed;
        if (_committed - _state.Base.Index >= 2 * RetainedEntries)
        {
            var position = Describe(_committed - RetainedEntries);
            _entries.RemoveRange(0, GetOffset(position.Index) + 1);
            _state.Base = position;
        }

        _state.Writes += isCounted ? 1 : 0;
        var write = _store.Write(change with { Events = [.. committed.SelectMany(e => e.Entry.Events)] });
        return _lastWrite = Track(write, _state.Writes);
    }

    private async Task Track(Task write, long writes)
    {
        try
        {
            await write.ConfigureAwait(ConfigureAwaitOptions.ForceYielding); // The caller holds the lock.
        }
        catch (Exception e)
        {
            _onFailure(e);
            lock (_lock)
            {
                _hasFailed = true;
                WakeWaiters();
            }

            throw;
        }

        lock (_lock)
        {
            if (writes > _mark.Writes)
                Volatile.Write(ref _mark, new(_mark) { Writes = writes });
        }
    }

    private void FindVoters()
    {
        Voters = [.. Describe(LastIndex).Voters.Select(Mapping.ToSeat)];
        foreach (var mark in _state.Marks.Where(m => Voters.All(v => v.Id != m.Seat.ToGuid())).ToList())
            _state.Marks.Remove(mark);
    }

    private int GetOffset(long index) => (int)(index - _state.Base.Index - 1);

    private long GetTerm(long index) => index == _state.Base.Index ? _state.Base.Term : _entries[GetOffset(index)].Term;

    private Task GetStored(long index) =>
        index > _state.Base.Index ? _entries[GetOffset(index)].Stored : Task.CompletedTask;

    private T Locked<T>(Func<T> read)
    {
        lock (_lock)
            return read();
    }
}

internal sealed class NotLeadingException() : IOException("this host no longer leads the registry's voters");
