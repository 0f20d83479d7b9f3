using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using DotNext.IO;
using DotNext.IO.Log;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;

namespace IpvlanActors.Raft;

/// <summary>An entry as the library sees it. The library passes it on without reading its content.</summary>
internal sealed class LogEntry(Wire.Entry entry) : IRaftLogEntry
{
    public Wire.Entry Entry => entry;

    /// <summary>Completes when the entry is on this voter's disk.</summary>
    public Task Stored { get; init; } = Task.CompletedTask;

    /// <summary>The journal that a leader has sent in place of entries, or null.</summary>
    public Wire.Copy? Copy { get; init; }

    public long Term => entry.Term;

    public bool IsConfiguration => entry.Voters.Count > 0;

    public bool IsSnapshot => Copy is not null;

    public bool IsReusable => true;

    public long? Length => null;

    ValueTask IDataTransferObject.WriteToAsync<TWriter>(TWriter writer, CancellationToken token) =>
        throw new NotSupportedException();
}

/// <summary>Presents a <see cref="RaftLog"/> to the library.</summary>
/// <remarks>
/// <see cref="IPersistentState"/> has an internal member, which only a base class from the library can implement. That
/// class is otherwise unused, and its constructor is skipped because it would create a second log on disk.
/// </remarks>
internal sealed class LibraryLog() : WriteAheadLog(null!, null!), IPersistentState
{
    private RaftLog _log = null!;
    private ElectionTimer _timer = null!;

    long IPersistentState.Term => _log.Term;

    int IPersistentState.Version => 0;

    long IAuditTrail.LastCommittedEntryIndex => _log.Committed;

    long IAuditTrail.LastEntryIndex => _log.LastIndex;

    [SuppressMessage("Usage", "CA1816", Justification = "The finalizer would release what was never created.")]
    public static IPersistentState For(RaftLog log, ElectionTimer timer)
    {
        var adapter = (LibraryLog)RuntimeHelpers.GetUninitializedObject(typeof(LibraryLog));
        GC.SuppressFinalize(adapter);
        (adapter._log, adapter._timer) = (log, timer);
        return adapter;
    }

    Task IAuditTrail.InitializeAsync(CancellationToken token) => Task.CompletedTask;

    bool IPersistentState.IsVotedFor(in ClusterMemberId id) => _log.Vote.Length == 0 || _log.Vote == id.ToString();

    ValueTask<long> IPersistentState.IncrementTermAsync(ClusterMemberId member, CancellationToken token) =>
        Stand(_log.Term + 1, member);

    ValueTask IPersistentState.UpdateTermAsync(long term, bool resetLastVote, CancellationToken token) =>
        new(_log.SaveVote(term, resetLastVote ? "" : _log.Vote));

    ValueTask IPersistentState.UpdateVotedForAsync(ClusterMemberId member, CancellationToken token) =>
        new(_log.SaveVote(_log.Term, member.ToString()));

    /// <summary>Stands in for trimmed entries with one that has the last one's term, as the library expects.</summary>
    ValueTask<TResult> IAuditTrail<IRaftLogEntry>.ReadAsync<TResult>(
        ILogEntryConsumer<IRaftLogEntry, TResult> reader,
        long startIndex,
        long endIndex,
        CancellationToken token
    )
    {
        if (_log.Read(startIndex, endIndex) is { } entries)
            return reader.ReadAsync<LogEntry, List<LogEntry>>(entries, null, token);
        var position = _log.Base;
        return reader.ReadAsync<LogEntry, List<LogEntry>>([new(new() { Term = position.Term })], position.Index, token);
    }

    ValueTask<long> IAuditTrail<IRaftLogEntry>.AppendAsync<T>(T entry, CancellationToken token) =>
        new(_log.Append((entry as LogEntry)?.Entry ?? new() { Term = entry.Term }, token));

    ValueTask IAuditTrail<IRaftLogEntry>.AppendAsync<T>(T entry, long startIndex, CancellationToken token) =>
        new(_log.Install((entry as LogEntry)!.Copy!));

    async ValueTask IAuditTrail<IRaftLogEntry>.AppendAsync<T>(
        ILogEntryProducer<T> entries,
        long startIndex,
        bool skipCommitted,
        CancellationToken token
    )
    {
        var received = new List<Wire.Entry>();
        while (await entries.MoveNextAsync())
            received.Add((entries.Current as LogEntry)!.Entry);
        await _log.Append(startIndex, received);
    }

    /// <summary>Does not wait for the disk, because the leader would send no heartbeats in the meantime.</summary>
    async ValueTask<long> IAuditTrail.CommitAsync(long endIndex, CancellationToken token)
    {
        var before = _log.Committed;
        if (_log.Commit(endIndex) is { IsCompleted: true } commit)
            await commit; // A failed write ends the heartbeats.
        return _log.Committed - before;
    }

    ValueTask IAuditTrail.WaitForApplyAsync(CancellationToken token) =>
        new(_log.WaitForCommit(_log.Committed + 1, token));

    ValueTask IAuditTrail.WaitForApplyAsync(long index, CancellationToken token) =>
        new(_log.WaitForCommit(index, token));

    private async ValueTask<long> Stand(long term, ClusterMemberId self)
    {
        await _log.SaveVote(term, self.ToString());
        _timer.Extend();
        return term;
    }
}
