using IpvlanActors.Journal.Retention;
using IpvlanActors.Rows;
using IpvlanActors.Sqlite;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace IpvlanActors.Raft;

/// <summary>
/// Takes and gives up this host's seat, runs a <see cref="RaftNode"/> while it has one, and routes the registry's
/// writes. A host without a seat writes straight to its journal.
/// </summary>
public sealed class Replica(SqliteDatabase database, ReplicaHost host, Action<string> report) : IReplica
{
    private const string DiskHung = "its disk does not complete writes";

    private readonly Lock _lock = new();
    private readonly SemaphoreSlim _changing = new(1);
    private readonly LogStore _store = new(database);
    private readonly Packets _packets = new(host, database.Disk);
    private volatile RaftNode? _node;
    private volatile Tenure? _tenure;
    private volatile Exception? _failure;
    private volatile ReplicaState _closedState = ReplicaState.None with { Failure = "the log is not loaded yet" };
    private LeaderTerm? _leader;
    private Task _founding = Task.CompletedTask;
    private long _tenures;

    /// <summary>The tenure in which the registry replayed its journal. It may write in no other.</summary>
    private long _writer;
    private bool _isLoaded;
    private bool _isDisposed;

    public ReplicaState State =>
        _node is { Log: var log } node
            ? new()
            {
                Group = log.Group.ToGroup(),
                Seat = log.Self.Id,
                Voters = log.Voters,
                End = log.End,
                Stalled = _tenure is null ? [] : node.Stalled,
                Failure = _failure?.Message ?? (database.Disk.IsHung ? DiskHung : ""),
            }
        : database.Disk.IsHung ? _closedState with { Failure = DiskHung }
        : _closedState;

    public Tenure? Tenure => _tenure;

    internal RegistrySnapshots Snapshots { get; } = new(database, report);

    public Task Refresh() =>
        Change(async () =>
        {
            _ = Snapshots.Update();
            if (_failure is not null || (_node is { } node && !host.IsCurrent(node.Log.Group.ToGroup())))
                await Close();
            if (!_isLoaded)
                await Load();
        });

    public Task GiveUp(Guid seat) =>
        Change(async () =>
        {
            if (_node?.Log.Self.Id != seat)
                return;
            await Close();
            await Load("the leader has removed it");
        });

    public Task Found(VoterGroup group)
    {
        lock (_lock)
            return _founding = Task.Run(() => Change(() => FoundAlone(group)));
    }

    public async Task<byte[]> Receive(byte[] packet)
    {
        try
        {
            return await _packets.Receive(packet, Handle);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            if (e is InvalidDataException)
                Fail(e);
            return []; // A failed write has been reported, and a stopping voter does not reply.
        }
    }

    public async Task Add(HostId candidate, Guid replacedSeat, Seat? outgoing = null)
    {
        var ((node, leader), seat) = (GetLeadership(), new Seat(candidate, Guid.NewGuid()));
        var offer = new Wire.Offer
        {
            Voters = { node.Log.Voters.Select(Mapping.ToProto) },
            ReplacedSeat = replacedSeat.ToBytes(),
        };
        var reply = await node.Transfer.Send(leader.Term, offer, Send);
        if (reply.Outcome != Wire.Outcome.Accepted)
            throw new IOException("the host did not accept a copy of the journal");
        if (outgoing is { } removed)
            await ChangeVoters(node, leader, node.Log.Voters.Remove(removed));
        await ChangeVoters(node, leader, node.Log.Voters.Add(seat));

        async Task<Wire.Reply> Send(Wire.Request request) =>
            await node.Send(seat, request).WaitAsync(leader.Token)
            ?? throw new IOException("the host did not respond while it was sent a copy of the journal");
    }

    public async Task Remove(Seat seat)
    {
        var (node, leader) = GetLeadership();
        await ChangeVoters(node, leader, node.Log.Voters.Remove(seat));
    }

    public async Task HandOver(Seat successor)
    {
        var (node, leader) = GetLeadership();
        await node.HandOver(leader, [successor], () => EndTenure(leader));
    }

    /// <summary>Prepares for a shutdown: a leader hands over if it can do so promptly. Never fails.</summary>
    public async Task Retire()
    {
        var (node, leader) = (_node, Volatile.Read(ref _leader));
        if (node is not null)
            await node.Retire(leader, () => EndTenure(leader!)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public async Task Confirm()
    {
        if (_tenure is { Election: 0 })
            return;
        var (node, leader) = GetLeadership();
        if (node.Log.Voters.Length > 1)
            await node.ForceReplicationAsync(leader.Token);
    }

    /// <summary>Stops writing immediately, so that another replica can load the log.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            (_isDisposed, _tenure, _leader) = (true, null, null);
            _node?.Log.Dispose();
            Snapshots.Dispose();
            database.Dispose();
        }

        _ = _node?.DisposeAsync().AsTask();
    }

    /// <summary>Completes when the journal has every event that this host has written or will acknowledge.</summary>
    /// <param name="isFirst">The registry is starting, and may write from now until this tenure ends.</param>
    internal async Task PrepareReplay(bool isFirst)
    {
        Task founding;
        lock (_lock)
        {
            founding = _founding;
            if (isFirst)
                _writer = (_tenure ?? throw new NotLeadingException()).Number;
        }

        await founding.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_tenure is { Election: 0 })
            return;
        var (node, leader) = GetLeadership();
        await node.Log.WaitForCommit(node.Log.LastIndex, leader.Token);
        await node.Log.Apply();
    }

    /// <summary>Completes when a majority has the events on disk.</summary>
    internal async Task Write(List<EventRow> rows, Func<Task> writeLocally)
    {
        Task write;
        lock (_lock)
        {
            write =
                !_founding.IsCompleted ? WriteAfter(_founding)
                : _tenure?.Number != _writer ? throw new NotLeadingException()
                : _leader is null ? writeLocally()
                : _node!.Replicate(_leader, new() { Events = { rows.Select(r => r.ToProto()) } });
        }

        await write;

        async Task WriteAfter(Task founding)
        {
            await founding.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await Write(rows, writeLocally);
        }
    }

    /// <summary>
    /// Returns whether the log contradicts the other voters or the journal, so that it cannot be used.
    /// </summary>
    private static bool IsDamage(Exception? e) =>
        e is InvalidDataException or SqliteException { SqliteErrorCode: raw.SQLITE_CONSTRAINT };

    private async Task<byte[]> Handle(Wire.Request request)
    {
        if (request is { Transfer.Offer: not null })
            await Change(() => TakeSeat(request));
        var isForThisSeat =
            _node?.Log is { } log && log.Group.Equals(request.Group) && log.Self.Id == request.Seat.ToGuid();
        if (!isForThisSeat || _failure is not null || !host.IsCurrent(request.Group.ToGroup()))
            return [];
        var reply = await _node!.Receive(request);
        if (reply.Progress is { } progress && (progress.NeedsSnapshot = await Snapshots.IsFarBehind()))
            _ = Snapshots.Update();
        return reply.ToByteArray();
    }

    /// <summary>
    /// Runs one change of the seat at a time. After a failure, <see cref="Refresh"/> loads the log again.
    /// </summary>
    private async Task Change(Func<Task> change)
    {
        await _changing.WaitAsync();
        try
        {
            if (!_isDisposed)
                await change();
        }
        catch (Exception e) when (!_isDisposed)
        {
            _closedState = _closedState with { Failure = e.Message };
            Fail(e);
            throw;
        }
        finally
        {
            _changing.Release();
        }
    }

    private void Fail(Exception failure)
    {
        lock (_lock)
        {
            if (_failure is not null || _isDisposed)
                return;
            (_failure, _tenure, _leader) = (failure, null, null);
        }

        report($"this host has stopped voting: {failure.Message}");
        host.Changed();
    }

    private async Task Close()
    {
        _closedState = State with { Failure = _failure?.Message ?? "the log is being loaded" };
        var node = _node;
        lock (_lock)
            (_node, _tenure, _leader, _isLoaded) = (null, null, null, false);
        node?.Log.Dispose();
        if (node is not null)
            await node.DisposeAsync();
    }

    /// <param name="reason">Why to give up the stored seat, or null to check it.</param>
    private async Task Load(string? reason = null)
    {
        var isDamaged = IsDamage(_failure);
        if (await _store.Load() is var (state, entries))
        {
            reason ??=
                isDamaged ? _failure!.Message
                : state.Journal != host.Journal || state.Self.ToSeat().Host != host.Id
                    ? "its journal was copied or restored"
                : !host.IsCurrent(state.Group.ToGroup()) ? "a later registry has replaced the voters"
                : null;
            if (reason is null)
            {
                await database.ProbeAfterFailure(); // A voter that cannot write must not win an election.
                await Start(state, entries, NextTenure());
                return;
            }

            // Entries that this host never saw committed may have been acknowledged. A forced recovery needs them.
            var unapplied = entries.Skip((int)(state.Applied - state.Base.Index)).SelectMany(e => e.Events);
            await Store(new(null) { Events = isDamaged ? [] : [.. unapplied], SkipsKnownEvents = true });
            report($"this host is no longer a voter: {reason}");
        }

        lock (_lock)
        {
            (_isLoaded, _failure, _closedState) = (true, null, ReplicaState.None);
            _tenure = _isDisposed ? null : new(NextTenure(), 0);
        }

        host.Changed();
    }

    private async Task FoundAlone(VoterGroup group)
    {
        if (_tenure is not { Election: 0, Number: var tenure })
            return;
        var state = CreateState(group.ToProto(), Guid.NewGuid());
        state.Base = new() { Voters = { state.Self } };
        await Store(new(state), isNew: true);
        await (await Start(state, [], tenure));
    }

    private async Task TakeSeat(Wire.Request offer)
    {
        var (own, replaced) = (State, offer.Transfer.Offer.ReplacedSeat.ToGuid());
        var isOutdated = own.Group == offer.Group.ToGroup() && _node?.Log.Term > offer.Term;
        if (own.Failure.Length > 0 || own.Seat != replaced || isOutdated)
            return;
        if (!host.IsCurrent(offer.Group.ToGroup()))
            return;
        await Close();
        var state = CreateState(offer.Group, offer.Seat.ToGuid());
        (state.Term, state.Base) = (offer.Term, new() { Voters = { offer.Transfer.Offer.Voters } });
        await Store(new(state), isNew: true);
        await Start(state, [], NextTenure());
    }

    private Wire.State CreateState(Wire.Group group, Guid seat) =>
        new()
        {
            Group = group,
            Self = new Seat(host.Id, seat).ToProto(),
            Journal = host.Journal,
        };

    private Task Store(LogChange change, bool isNew = false)
    {
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            return _store.Write(change, isNew);
        }
    }

    /// <param name="tenure">The number of the first tenure.</param>
    /// <returns>A task that completes when this voter first leads, or has stopped.</returns>
    private async Task<Task> Start(Wire.State state, List<Wire.Entry> entries, long tenure)
    {
        RaftNode node = null!;
        node = new(new(_store, state, entries, OnFailure), _store, _packets, OnFailure);
        var started = false;
        try
        {
            await node.StartAsync();
            lock (_lock)
            {
                ObjectDisposedException.ThrowIf(_isDisposed, this);
                (_node, _isLoaded, _failure, started) = (node, true, null, true);
            }
        }
        finally
        {
            if (!started)
            {
                node.Log.Dispose();
                await node.DisposeAsync();
            }
        }

        var leading = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _ = FollowLeadership(node, tenure, leading);
        host.Changed();
        return leading.Task;

        void OnFailure(Exception e)
        {
            if (_node == node)
                Fail(e);
        }
    }

    private async Task FollowLeadership(RaftNode node, long tenure, TaskCompletionSource leading)
    {
        try
        {
            for (; ; tenure = NextTenure())
            {
                var leader = await node.WaitToLead();
                lock (_lock)
                {
                    if (_node == node && _failure is null && !_isDisposed && !leader.Token.IsCancellationRequested)
                        (_leader, _tenure) = (leader, Describe(node, new(tenure, leader.Term)));
                }

                leading.TrySetResult();
                host.Changed();
                await Task.Delay(Timeout.Infinite, leader.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                EndTenure(leader);
            }
        }
        catch (Exception e)
        {
            if (_node == node)
                Fail(e);
            leading.TrySetResult();
        }
    }

    private long NextTenure() => Interlocked.Increment(ref _tenures);

    private static Tenure Describe(RaftNode node, Tenure tenure) =>
        tenure with
        {
            Voters = [.. node.Log.Voters.Select(v => v.Host).Order()],
            Revision = node.Log.Committed,
        };

    private void EndTenure(LeaderTerm leader)
    {
        lock (_lock)
        {
            if (_leader == leader)
                (_leader, _tenure) = (null, null);
        }

        host.Changed();
    }

    private async Task ChangeVoters(RaftNode node, LeaderTerm leader, ImmutableArray<Seat> voters)
    {
        await node.ChangeVoters(leader, voters);
        lock (_lock)
        {
            if (_leader == leader)
                _tenure = Describe(node, _tenure!);
        }

        host.Changed();
    }

    private (RaftNode Node, LeaderTerm Leader) GetLeadership()
    {
        lock (_lock)
            return _leader is { } leader ? (_node!, leader) : throw new NotLeadingException();
    }
}
