using DotNext.IO.Log;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;

namespace IpvlanActors.Raft;

/// <summary>A term in which this voter leads, and has committed an entry.</summary>
/// <param name="Token">Cancelled when the leadership ends.</param>
internal sealed record LeaderTerm(long Term, CancellationToken Token);

/// <summary>
/// One voter. The library elects leaders and replicates entries. This class supplies the messages, and changes the
/// voters itself, because the library's own changes can leave a group without a leader.
/// </summary>
internal sealed class RaftNode : RaftCluster<RaftPeer>
{
    /// <summary>A leader that reaches no majority for this long steps down.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(2.5);

    /// <summary>Gives the successor time for two attempts to be elected.</summary>
    private static readonly TimeSpan HandOverTime = TimeSpan.FromSeconds(6);

    /// <summary>Gives a voter that has been granted a pre-vote time to stand. Less than an election timeout.</summary>
    private static readonly TimeSpan PreVoteTime = TimeSpan.FromMilliseconds(750);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(5);

    private readonly Packets _packets;
    private readonly Action<Exception> _onFailure;
    private ImmutableArray<Seat> _appliedVoters = [];
    private volatile Period? _abstention;
    private volatile Period? _preVoting;
    private volatile Heartbeat? _heartbeat;
    private Task<bool> _leaderCheck = Task.FromResult(false);
    private long _resignedTerm;
    private volatile bool _isRetired;

    [System.Diagnostics.CodeAnalysis.SetsRequiredMembers]
    public RaftNode(RaftLog log, LogStore store, Packets packets, Action<Exception> onFailure)
        : base(new Timing())
    {
        (Log, Timer, Transfer, _packets, _onFailure) = (log, new(this), new(log, store.Streams), packets, onFailure);
        AuditTrail = LibraryLog.For(log, Timer);
    }

    public RaftLog Log { get; }

    public ElectionTimer Timer { get; }

    public StreamTransfer Transfer { get; }

    public Ballots Ballots { get; } = new();

    /// <summary>Estimates the time to store a vote: a write in progress, the new term and the vote.</summary>
    public TimeSpan VoteTime => 3 * _packets.Disk.Latency;

    /// <summary>Whether this voter may ask for votes. The library must count them by the log's latest voters.</summary>
    public bool MayStand =>
        _appliedVoters == Log.Voters && !_isRetired && !_packets.Disk.IsHung && !IsCurrent(_abstention);

    /// <summary>The followers that lack committed entries, and did not store the last ones they were sent.</summary>
    public ImmutableArray<HostId> Stalled =>
        [.. Members.Where(m => m.IsFailing && m.Matched < Log.Committed).Select(m => m.Seat.Host)];

    public override async Task StartAsync(CancellationToken token = default)
    {
        await ApplyVoters();

        // The library makes an only voter the leader without an election. It needs a term and an entry of its own.
        if (Log.Voters is [var only] && only == Log.Self)
        {
            var term = await AuditTrail.IncrementTermAsync(RaftPeer.GetId(only.Id), token);
            Timer.Restore(); // No request for votes follows, which would do that.
            Log.Append(new() { Term = term }, token);
        }

        await base.StartAsync(token);
        StartFollowing();
    }

    public async Task<LeaderTerm> WaitToLead()
    {
        var token = await WaitForLeadershipAsync(LifecycleToken);

        // The voter's term may already be a successor's. While the leadership lasts, the last entry has the right one.
        return new(Log.End.Term, token);
    }

    /// <summary>Completes when a majority has the entry on disk.</summary>
    public async Task Replicate(LeaderTerm leader, Wire.Entry entry)
    {
        entry.Term = leader.Term;
        try
        {
            await ReplicateAsync(new LogEntry(entry), leader.Token);
        }
        catch (Exception e) when (e is NotLeaderException or OperationCanceledException or ObjectDisposedException)
        {
            throw new NotLeadingException();
        }
    }

    /// <summary>
    /// Adds or removes one voter. Followers use the new voters as soon as they have the entry, and the leader once the
    /// previous voters have committed it. A new voter is therefore never needed by voters that do not know it.
    /// </summary>
    public async Task ChangeVoters(LeaderTerm leader, ImmutableArray<Seat> voters)
    {
        try
        {
            // Commit an entry with the current voters, so that a majority of them knows the previous change.
            await ForceReplicationAsync(leader.Token);
            await Replicate(leader, new());
            var remaining = voters.Length < Log.Voters.Length ? GetFollowers(voters) : [];
            if ((await WaitUntilStored(leader, remaining, remaining.Count)).Count < remaining.Count)
                throw new IOException("a remaining voter does not store entries");
            await Replicate(leader, new() { Voters = { voters.Select(Mapping.ToProto) } });
        }
        finally
        {
            await ApplyVoters();
        }
    }

    /// <summary>Resigns in favour of the first candidate that stores a new entry. Keeps leading if none does.</summary>
    /// <param name="stopWriting">Ends the tenure, so that the successor can catch up.</param>
    /// <returns>Whether the successor stands immediately.</returns>
    public async Task<bool> HandOver(LeaderTerm leader, ImmutableArray<Seat> candidates, Action stopWriting)
    {
        await Replicate(leader, new());
        if (await WaitUntilStored(leader, GetFollowers(candidates), 1) is not [var successor, ..])
            throw new IOException("the successor does not store entries");
        stopWriting();
        try
        {
            await WaitUntilStored(leader, [successor], 1);
            Abstain(leader.Term, HandOverTime);
        }
        finally
        {
            await ResignAsync(CancellationToken.None);
            Timer.ForgetLeader();
        }

        // If any follower will do and the successor does not stand now, the other one must remain free to.
        var stands = await Notify(successor) is { Outcome: Wire.Outcome.Accepted };
        foreach (var other in GetFollowers(Log.Voters).Where(m => m != successor && (stands || candidates is [_])))
            _ = Notify(other);
        return stands;

        Task<Wire.Reply?> Notify(RaftPeer peer) =>
            Send(
                peer.Seat,
                new()
                {
                    Term = leader.Term,
                    Successor = successor.Seat.Id.ToBytes(),
                    HasResigned = true,
                }
            );
    }

    /// <summary>Stops standing for election. A leader hands over, and stays to vote for its successor.</summary>
    /// <param name="leader">This voter's leadership, or null.</param>
    public async Task Retire(LeaderTerm? leader, Action stopWriting)
    {
        _isRetired = true;
        if (leader is null || GetFollowers(Log.Voters).TrueForAll(m => m.IsFailing))
            return;
        using var timeout = new CancellationTokenSource(Timing.MinTimeout + 2 * VoteTime);
        if (!await HandOver(leader, Log.Voters, stopWriting).WaitAsync(timeout.Token))
            return;
        while (!(_heartbeat?.Term > leader.Term))
            await Task.Delay(PollInterval, timeout.Token);
    }

    /// <summary>Decides whether a follower that has timed out asks for pre-votes. A round shares one result.</summary>
    public Task<bool> NeedsElection() => _leaderCheck = _leaderCheck.IsCompleted ? CheckLeader() : _leaderCheck;

    /// <summary>Stops competing with other voters' pre-votes.</summary>
    public void OnPreVoteRefused() => _preVoting = null;

    /// <returns>The reply, or null if the voter is unreachable, lacks its seat or has lost writes.</returns>
    public async Task<Wire.Reply?> Send(Seat to, Wire.Request request, TimeSpan? timeout = null)
    {
        (request.Group, request.Seat) = (Log.Group, to.Id.ToBytes());
        request.Sender = Log.Mark;
        request.Marks.Add(Log.Marks);
        var reply = await _packets.Send(to.Host, request, timeout ?? RequestTimeout);
        return reply?.Sender?.Seat == request.Seat && CheckMarks(reply.Sender, reply.Marks) ? reply : null;
    }

    public async Task<Wire.Reply> Receive(Wire.Request request)
    {
        var reply = CheckMarks(request.Sender, request.Marks) ? await Handle(request) : new() { Term = Log.Term };
        reply.Sender = Log.Mark;
        reply.Marks.Add(Log.Marks);
        return reply;
    }

    /// <returns>False if this voter or the sender has lost writes, so that the message must be ignored.</returns>
    private bool CheckMarks(Wire.Mark sender, IList<Wire.Mark> marks)
    {
        if (marks.Any(m => Witness.ContradictsOwn(m, Log.Mark)))
        {
            var reverted = new InvalidDataException("another voter has seen later writes than its disk has");
            _isRetired = true;
            Log.Dispose();
            _onFailure(reverted);
            return false;
        }

        if (Log.Marks.Exists(m => Witness.Contradicts(m, sender)))
            return false;
        Log.Record(marks.Append(sender));
        return true;
    }

    private async Task<Wire.Reply> Handle(Wire.Request request)
    {
        var (sender, term, none) = (RaftPeer.GetId(request.Sender.Seat.ToGuid()), request.Term, CancellationToken.None);
        if (!request.Successor.IsEmpty && request.Successor != request.Seat)
            Abstain(term, HandOverTime);
        switch (request)
        {
            case { HasResigned: true }:
                return new() { Outcome = ToOutcome(await OnResigned(term, request.Successor == request.Seat)) };
            case { PreVote: { } end }:
                var isGranted = await GrantPreVote(request.Sender.Seat.ToGuid(), term, end);
                return new() { Term = Log.Term, Outcome = ToOutcome(isGranted) };
            case { Vote: { } end }:
                var vote = await VoteAsync(sender, term, end.Index, end.Term, 0, none);
                return new() { Term = vote.Term, Outcome = ToOutcome(vote.Value) };
            case { Append: not null } when term == Volatile.Read(ref _resignedTerm):
                return new() { Term = Log.Term }; // A late heartbeat would cancel the successor's election.
            case { Append: { } append }:
                if (term >= Log.Term)
                    _heartbeat = new(request.Sender.Seat.ToGuid(), term, Environment.TickCount64);
                return await Append(sender, term, append);
            case { Transfer: { } step }:
                return await Transfer.Receive(term, step);
            case { Copy.Position: { } position } when position.Index <= Log.Committed:
                return new() { Term = Log.Term, Outcome = ToOutcome(term >= Log.Term) };
            case { Copy: { Position: { } position } copy }:
                var entry = new LogEntry(new() { Term = position.Term }) { Copy = copy };
                var installed = await InstallSnapshotAsync(sender, term, entry, position.Index, 0, none);
                await ApplyVoters();
                return new()
                {
                    Term = installed.Term,
                    Outcome = ToOutcome(installed.Value != HeartbeatResult.Rejected),
                };
            default:
                return new() { Term = Log.Term, Outcome = ToOutcome(!LeadershipToken.IsCancellationRequested) };
        }
    }

    /// <returns>Whether this voter stands for election.</returns>
    private async Task<bool> OnResigned(long term, bool isSuccessor)
    {
        if (term != Log.Term)
            return false;
        Volatile.Write(ref _resignedTerm, term);
        _heartbeat = null;
        Timer.ForgetLeader();
        if (!isSuccessor)
            return false;
        _abstention = null;
        await Timer.Expire();
        return !_isRetired;
    }

    private async Task<bool> GrantPreVote(Guid sender, long term, Wire.Position end)
    {
        // An election is in progress on a slow disk. A second candidate would split the votes.
        if (Log.IsSavingVote)
            return false;

        // Both followers have timed out. The one with the longer log stands, or else the one with the greater seat.
        if (IsCurrent(_preVoting) && (Log.End, Log.Self.Id).CompareTo(((end.Term, end.Index), sender)) > 0)
            return false;

        // The first follower to time out starts the election. If its log is shorter, this one takes its place.
        if (_heartbeat is { } last && last.Term == Log.Term && Since(last.At) >= Timing.MinTimeout)
        {
            Timer.ForgetLeader();
            if (Log.End.CompareTo((end.Term, end.Index)) > 0)
                _ = Timer.Expire();
        }

        var poll = await PreVoteAsync(RaftPeer.GetId(sender), term + 1, end.Index, end.Term, 0, CancellationToken.None);
        if (poll.Value == PreVoteResult.Accepted && !IsCurrent(_abstention))
            Abstain(poll.Term, PreVoteTime);
        return poll.Value == PreVoteResult.Accepted;
    }

    private async Task<Wire.Reply> Append(ClusterMemberId sender, long term, Wire.Append append)
    {
        var (index, previousTerm, entries) = (append.PreviousIndex, append.PreviousTerm, append.Entries.AsEnumerable());
        if (Log.Base is var start && index < start.Index) // The trimmed entries are committed, so they match.
            (index, previousTerm, entries) = (start.Index, start.Term, entries.Skip((int)(start.Index - index)));
        var producer = new LogEntryProducer<LogEntry>([.. entries.Select(e => new LogEntry(e))]);
        var result = await AppendEntriesAsync(
            sender,
            term,
            producer,
            index,
            previousTerm,
            append.Committed,
            0,
            CancellationToken.None
        );
        if (result.Term <= term)
            await Timer.OnHeartbeat();
        if (result.Value.Result != HeartbeatResult.Rejected)
            await ApplyVoters();

        // The leader may count this voter only if the request ends with an entry of its own term.
        var lastTerm = append.Entries.LastOrDefault()?.Term ?? append.PreviousTerm;
        return new()
        {
            Term = result.Term,
            LastIndex = result.Value.LastIndex,
            Outcome =
                result.Value.Result == HeartbeatResult.Rejected ? Wire.Outcome.Rejected
                : lastTerm == term ? Wire.Outcome.AcceptedInTerm
                : Wire.Outcome.Accepted,
        };
    }

    private static Wire.Outcome ToOutcome(bool isAccepted) => isAccepted ? Wire.Outcome.Accepted : default;

    private static TimeSpan Since(long ticks) => TimeSpan.FromMilliseconds(Environment.TickCount64 - ticks);

    private bool IsCurrent(Period? period) => period?.Term == Log.Term && Since(period.Start) < period.Length;

    /// <summary>Leaves the election that ends a term to another voter.</summary>
    private void Abstain(long term, TimeSpan time) => _abstention = new(term, Environment.TickCount64, time);

    private List<RaftPeer> GetFollowers(ImmutableArray<Seat> seats) =>
        [.. Members.Where(m => m.IsRemote && seats.Contains(m.Seat))];

    /// <summary>
    /// Returns false if the last leader confirms its leadership, because load on either host can delay heartbeats.
    /// A leader that stays silent for longer than load explains is replaced regardless.
    /// </summary>
    private async Task<bool> CheckLeader()
    {
        if (_heartbeat is { } last && last.Term == Log.Term && Since(last.At) < Packets.SlowTimeout)
        {
            foreach (var leader in Log.Voters.Where(v => v.Id == last.Seat))
            {
                var reply = await Send(leader, new() { Term = last.Term }, Packets.SlowCheckInterval);
                if (reply is { Outcome: Wire.Outcome.Accepted })
                    return false;
            }
        }

        if (Log.IsSavingVote || !MayStand)
            return false;
        _preVoting = new(Log.Term, Environment.TickCount64, RequestTimeout);
        return true;
    }

    /// <summary>Returns the followers that have the whole log, once there are enough or the rest have failed.</summary>
    private async Task<List<RaftPeer>> WaitUntilStored(LeaderTerm leader, List<RaftPeer> followers, int needed)
    {
        var (index, start) = (Log.LastIndex, Environment.TickCount64);
        while (true)
        {
            var stored = followers.FindAll(m => m.Matched >= index);
            var timeout = followers.Except(stored).All(m => m.IsFailing) ? RequestTimeout : Packets.MaxWait;
            if (stored.Count >= needed || Since(start) >= timeout)
                return stored;
            await Task.Delay(PollInterval, leader.Token);
        }
    }

    /// <summary>Gives the library the latest voters in the log.</summary>
    private async Task ApplyVoters()
    {
        while (_appliedVoters != Log.Voters)
        {
            ImmutableArray<Seat> voters;
            await using (var change = await ChangeConfigurationAsync(LifecycleToken))
            {
                voters = Log.Voters;
                foreach (var removed in change.Members.Values.Where(m => !voters.Contains(m.Seat)))
                    change.MarkAsRemoved(removed);
                foreach (var added in voters.Except(change.Members.Values.Select(m => m.Seat)))
                    change.MarkAsAdded(new(this, added, isRemote: added != Log.Self));
            }

            _appliedVoters = voters;
        }
    }

    /// <summary>The last request from a leader.</summary>
    private sealed record Heartbeat(Guid Seat, long Term, long At);

    /// <summary>A period that also ends with its term.</summary>
    private sealed record Period(long Term, long Start, TimeSpan Length);

    private sealed class Timing : IClusterMemberConfiguration
    {
        public static TimeSpan MinTimeout => TimeSpan.FromMilliseconds(ElectionTimer.Range.LowerValue);

        public ElectionTimeout ElectionTimeout => ElectionTimer.Range;

        /// <summary>A leader refuses pre-votes, even while its last round is waiting for a slow follower.</summary>
        public bool AggressiveLeaderStickiness => true;

        /// <summary>The heartbeat interval, as a share of the shortest election timeout.</summary>
        public double HeartbeatThreshold => 0.25;

        public bool Standby => false;

        public bool IsLeaderLeaseEnabled => false;
    }
}
