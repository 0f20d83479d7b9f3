using System.Net;
using DotNext.IO;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;

namespace IpvlanActors.Raft;

/// <summary>A voter as the library sees it. Converts the library's calls to our own messages.</summary>
internal sealed class RaftPeer(RaftNode node, Seat seat, bool isRemote) : IRaftClusterMember, IDisposable
{
    private IRaftClusterMember.ReplicationState _state;

    event Action<ClusterMemberStatusChangedEventArgs> IClusterMember.MemberStatusChanged
    {
        add { }
        remove { }
    }

    public Seat Seat => seat;

    /// <summary>The index up to which this voter has confirmed that it has the leader's log.</summary>
    public long Matched { get; private set; }

    /// <summary>When this voter last confirmed that it has stored what it was sent.</summary>
    public long ConfirmedAt { get; private set; } = Environment.TickCount64;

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
        if (!isRemote && await node.HasSlowLeader().WaitAsync(token))
            return new() { Term = term, Value = PreVoteResult.RejectedByLeader };
        var end = new Wire.Position { Index = lastLogIndex, Term = lastLogTerm };
        var vote = await RequestVote(new() { Term = term, PreVote = end }, token);
        return new() { Term = vote.Term, Value = vote.Value ? PreVoteResult.Accepted : default };
    }

    public Task<Result<bool>> VoteAsync(long term, long lastLogIndex, long lastLogTerm, CancellationToken token)
    {
        var end = new Wire.Position { Index = lastLogIndex, Term = lastLogTerm };
        return RequestVote(new() { Term = term, Vote = end }, token);
    }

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
        var append = new Wire.Append
        {
            PreviousIndex = prevLogIndex,
            PreviousTerm = prevLogTerm,
            Committed = commitIndex,
            Entries = { entries.Select(e => (e as LogEntry)!.Entry) },
        };
        var reply = await Require(node.Send(seat, new() { Term = term, Append = append }), token);
        if (reply.Outcome != Wire.Outcome.Rejected)
            (Matched, ConfirmedAt) = (prevLogIndex + entries.Count, Environment.TickCount64);
        else if (reply.Term <= term) // The library would send the earlier entries only with the next heartbeat.
            _ = node.ForceReplicationAsync(CancellationToken.None).AsTask();
        return new()
        {
            Term = reply.Term,
            Value = new() { Result = ToResult(reply.Outcome), LastIndex = reply.LastIndex },
        };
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
        // Reading the whole journal for a voter that is down would be wasted.
        await Require(node.Send(seat, new() { Term = term }), token);
        var reply = await Require(node.Send(seat, new() { Term = term, Copy = await node.CreateCopy() }), token);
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
        var reply = await Require(node.Ballots.Collect(seat, node.Send(seat, request)), token);
        return new() { Term = reply.Term, Value = reply.Outcome != Wire.Outcome.Rejected };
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

    /// <returns>The voter's reply, or null if there is none when the round ends.</returns>
    public async Task<Wire.Reply?> Collect(Seat voter, Task<Wire.Reply?> pending)
    {
        var closed = Enter(voter);
        var reply = await await Task.WhenAny(pending, closed.Task);
        if (reply is not null)
            _ = Close(closed, reply.Outcome == Wire.Outcome.Rejected ? GracePeriod : TimeSpan.Zero);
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
