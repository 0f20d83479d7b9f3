using System.Net;
using DotNext.IO;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;

namespace IpvlanActors.Raft;

/// <summary>A voter as the library sees it. Converts the library's calls to our own messages.</summary>
internal sealed class RaftPeer(RaftNode node, Seat seat, bool isRemote) : IRaftClusterMember, IDisposable
{
    /// <summary>
    /// The library queues 16 rounds for each voter. After a failure they must fail immediately, because a round that
    /// needs this voter's result would wait for all their timeouts.
    /// </summary>
    private const long RetryDelayMilliseconds = 50;

    private IRaftClusterMember.ReplicationState _state;
    private long _term;
    private long _retryAt;

    event Action<ClusterMemberStatusChangedEventArgs> IClusterMember.MemberStatusChanged
    {
        add { }
        remove { }
    }

    public Seat Seat => seat;

    /// <summary>The index up to which this voter has confirmed that it has the leader's log.</summary>
    public long Matched { get; private set; }

    /// <summary>Whether this voter did not respond to the leader's last request.</summary>
    public bool IsFailing { get; private set; }

    public ClusterMemberId Id { get; } = GetId(seat.Id);

    public EndPoint EndPoint { get; } = new DnsEndPoint(seat.Host.ToString(), 0);

    public bool IsRemote => isRemote;

    public bool IsLeader => node.Leader == this;

    public ClusterMemberStatus Status => ClusterMemberStatus.Unknown;

    ref IRaftClusterMember.ReplicationState IRaftClusterMember.State => ref _state;

    /// <summary>Identifies a voter by its seat, where the library would use its address.</summary>
    public static ClusterMemberId GetId(Guid seat)
    {
        var bytes = new byte[ClusterMemberId.Size];
        seat.TryWriteBytes(bytes);
        return new(bytes);
    }

    public async Task<Result<PreVoteResult>> PreVoteAsync(
        long term,
        long lastLogIndex,
        long lastLogTerm,
        CancellationToken token
    )
    {
        if (!await node.NeedsElection().WaitAsync(token))
            return new() { Term = term, Value = PreVoteResult.RejectedByFollower };
        var end = new Wire.Position { Index = lastLogIndex, Term = lastLogTerm };
        var vote = await RequestVote(new() { Term = term, PreVote = end }, token);
        if (!vote.Value)
            node.OnPreVoteRefused();
        return new() { Term = vote.Term, Value = vote.Value ? PreVoteResult.Accepted : default };
    }

    public Task<Result<bool>> VoteAsync(long term, long lastLogIndex, long lastLogTerm, CancellationToken token)
    {
        node.Timer.Restore(); // The candidate's timer has started.
        var end = new Wire.Position { Index = lastLogIndex, Term = lastLogTerm };
        return RequestVote(new() { Term = term, Vote = end }, token);
    }

    /// <summary>
    /// Brings the voter up to date within one call. The library would retry a rejection only in its next round, and
    /// would first wait for the other follower, which may be down.
    /// </summary>
    public async Task<Result<ReplicationStatus>> AppendEntriesAsync<TEntry, TList>(
        long term,
        TList entries,
        long prevLogIndex,
        long prevLogTerm,
        long commitIndex,
        CancellationToken token
    )
        where TEntry : IRaftLogEntry
        where TList : IReadOnlyList<TEntry>
    {
        if (term != _term)
            (_term, Matched, _retryAt) = (term, 0, 0);

        // A slow voter gets all entries in one write, so that the rounds queued for it need no further ones.
        var previous = Math.Max(prevLogIndex, Matched);
        var last = prevLogIndex + entries.Count > Matched ? long.MaxValue : previous;
        while (node.Log.CreateAppend(term, previous, last) is { } append)
        {
            var reply = await Replicate(new() { Term = term, Append = append }, token);
            if (reply.Outcome != Wire.Outcome.Rejected || reply.Term > term)
            {
                Matched = reply.Outcome == Wire.Outcome.Rejected ? 0 : previous + append.Entries.Count;
                return ToStatus(reply.Term, reply.Outcome, reply.LastIndex);
            }

            (Matched, previous) = (0, Math.Min(previous - 1, reply.LastIndex));
        }

        // A rejection would count as a confirmation of the leadership, so it needs a reply in this term.
        if (previous >= prevLogIndex || node.Log.Term != term)
            throw new MemberUnavailableException(this);
        _ = node.ForceReplicationAsync(CancellationToken.None).AsTask(); // The next round sends a copy.
        return ToStatus(term, Wire.Outcome.Rejected, Math.Max(previous, 0));
    }

    /// <summary>Sends the current journal, which includes at least the trimmed entries.</summary>
    public async Task<Result<HeartbeatResult>> InstallSnapshotAsync(
        long term,
        IRaftLogEntry snapshot,
        long snapshotIndex,
        IDataTransferObject configuration,
        long configurationVersion,
        CancellationToken token
    )
    {
        var reply = await node.Transfer.Send(term, offer: null, request => Replicate(request, token));
        IsFailing = reply.Outcome == Wire.Outcome.Rejected;
        return new() { Term = reply.Term, Value = ToResult(reply.Outcome) };
    }

    public ValueTask CancelPendingRequestsAsync() => default;

    public void Dispose() { }

    Task<long?> IRaftClusterMember.SynchronizeAsync(long commitIndex, CancellationToken token) =>
        throw new NotSupportedException();

    Task<bool> IClusterMember.ResignAsync(CancellationToken token) => throw new NotSupportedException();

    ValueTask<IReadOnlyDictionary<string, string>> IClusterMember.GetMetadataAsync(
        bool refresh,
        CancellationToken token
    ) => throw new NotSupportedException();

    private static Result<ReplicationStatus> ToStatus(long term, Wire.Outcome outcome, long lastIndex) =>
        new()
        {
            Term = term,
            Value = new() { Result = ToResult(outcome), LastIndex = lastIndex },
        };

    private static HeartbeatResult ToResult(Wire.Outcome outcome) =>
        outcome switch
        {
            Wire.Outcome.Accepted => HeartbeatResult.Replicated,
            Wire.Outcome.AcceptedInTerm => HeartbeatResult.ReplicatedWithLeaderTerm,
            _ => HeartbeatResult.Rejected,
        };

    private async Task<Result<bool>> RequestVote(Wire.Request request, CancellationToken token)
    {
        if (!node.MayStand || !isRemote)
            return new() { Term = request.Term, Value = node.MayStand };
        var diskTime = request.Vote is null ? TimeSpan.Zero : node.VoteTime;
        var reply = await Require(node.Ballots.Collect(seat, node.Send(seat, request), diskTime), token);
        return new() { Term = reply.Term, Value = reply.Outcome != Wire.Outcome.Rejected };
    }

    /// <summary>Sends a leader's request, and records whether the voter responds.</summary>
    private async Task<Wire.Reply> Replicate(Wire.Request request, CancellationToken token)
    {
        if (Environment.TickCount64 < _retryAt)
            throw new MemberUnavailableException(this);
        var reply = await node.Send(seat, request).WaitAsync(token);
        (IsFailing, _retryAt) = reply is null ? (true, Environment.TickCount64 + RetryDelayMilliseconds) : (false, 0);
        return reply ?? throw new MemberUnavailableException(this);
    }

    private async Task<Wire.Reply> Require(Task<Wire.Reply?> reply, CancellationToken token) =>
        await reply.WaitAsync(token) ?? throw new MemberUnavailableException(this);
}

/// <summary>
/// Ends a round of voting early. The library waits for every voter, so a dead leader would add two timeouts to each
/// election. With at most three voters, one other vote is a majority.
/// </summary>
internal sealed class Ballots
{
    /// <summary>How long to wait for the remaining voter after a rejection.</summary>
    private static readonly TimeSpan GracePeriod = TimeSpan.FromMilliseconds(250);

    private readonly Lock _lock = new();
    private readonly HashSet<Seat> _asked = [];
    private TaskCompletionSource<Wire.Reply?> _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <param name="diskTime">The time that a voter needs to store its vote, which extends the grace period.</param>
    /// <returns>The voter's reply, or null if there is none when the round ends.</returns>
    public async Task<Wire.Reply?> Collect(Seat voter, Task<Wire.Reply?> pending, TimeSpan diskTime)
    {
        var closed = Enter(voter);
        var reply = await await Task.WhenAny(pending, closed.Task);
        if (reply is not null)
            _ = Close(closed, reply.Outcome == Wire.Outcome.Rejected ? GracePeriod + diskTime : TimeSpan.Zero);
        return reply;
    }

    private static async Task Close(TaskCompletionSource<Wire.Reply?> round, TimeSpan delay)
    {
        await Task.Delay(delay);
        round.TrySetResult(null);
    }

    private TaskCompletionSource<Wire.Reply?> Enter(Seat voter)
    {
        lock (_lock)
        {
            if (_asked.Contains(voter) || _closed.Task.IsCompleted)
            {
                _asked.Clear();
                _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
            }

            _asked.Add(voter);
            return _closed;
        }
    }
}
