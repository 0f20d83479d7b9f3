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

    private readonly LogStore _store;
    private readonly Packets _packets;
    private readonly Action<Exception> _onFailure;
    private ImmutableArray<Seat> _appliedVoters = [];
    private ByteString _successor = ByteString.Empty;
    private long _abstainsUntil;
    private Guid _lastLeader;

    [System.Diagnostics.CodeAnalysis.SetsRequiredMembers]
    public RaftNode(RaftLog log, LogStore store, Packets packets, Action<Exception> onFailure)
        : base(new Timing()) =>
        (Log, AuditTrail, _store, _packets, _onFailure) = (log, LibraryLog.For(log), store, packets, onFailure);

    public RaftLog Log { get; }

    public Ballots Ballots { get; } = new();

    /// <summary>Whether this voter may ask for votes. The library must count them by the log's latest voters.</summary>
    public bool MayStand =>
        _appliedVoters == Log.Voters && Environment.TickCount64 >= Volatile.Read(ref _abstainsUntil);

    /// <summary>The followers that lack committed entries, and have stored nothing for a request timeout.</summary>
    public ImmutableArray<HostId> Stalled =>
        [
            .. Members
                .Where(m => m.IsRemote && m.Matched < Log.Committed)
                .Where(m => Environment.TickCount64 - m.ConfirmedAt > RequestTimeout.TotalMilliseconds)
                .Select(m => m.Seat.Host),
        ];

    public override async Task StartAsync(CancellationToken token = default)
    {
        await ApplyVoters();

        // The library makes an only voter the leader without an election. It needs a term and an entry of its own.
        if (Log.Voters is [var only] && only == Log.Self)
        {
            var term = await AuditTrail.IncrementTermAsync(RaftPeer.GetId(only.Id), token);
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
            await Replicate(leader, new() { Voters = { voters.Select(Mapping.ToProto) } });
        }
        finally
        {
            await ApplyVoters();
        }
    }

    public async Task HandOver(LeaderTerm leader, Seat successor)
    {
        _successor = successor.Id.ToBytes();
        Abstain();
        try
        {
            var deadline = Environment.TickCount64 + (long)RequestTimeout.TotalMilliseconds;
            await Replicate(leader, new());
            while (
                Members.Any(m => m.Seat == successor && m.Matched < Log.LastIndex) && Environment.TickCount64 < deadline
            )
            {
                await ForceReplicationAsync(leader.Token);
            }
        }
        finally
        {
            await ResignAsync(CancellationToken.None);
            _successor = ByteString.Empty;
        }
    }

    public async Task<Wire.Copy> CreateCopy()
    {
        await Log.Apply();
        var (index, events) = await _store.Export();
        return new() { Position = Log.Describe(index), Events = { events } };
    }

    /// <summary>Asks a silent leader that may be slow whether it still leads.</summary>
    public async Task<bool> HasSlowLeader() =>
        Log.Voters.FirstOrDefault(v => v.Id == _lastLeader) is var leader
        && leader != default
        && _packets.MayBeSlow(leader.Host)
        && await Send(leader, new() { Term = Log.Term }, Packets.SlowCheckInterval)
            is { Outcome: Wire.Outcome.Accepted };

    /// <returns>The reply, or null if the voter is unreachable, lacks its seat or has lost writes.</returns>
    public async Task<Wire.Reply?> Send(Seat to, Wire.Request request, TimeSpan? timeout = null)
    {
        (request.Group, request.Seat, request.Successor) = (Log.Group, to.Id.ToBytes(), _successor);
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
            Volatile.Write(ref _abstainsUntil, long.MaxValue);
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
            Abstain();
        switch (request)
        {
            case { PreVote: { } end }:
                var poll = await PreVoteAsync(sender, term + 1, end.Index, end.Term, 0, none);
                return new() { Term = poll.Term, Outcome = ToOutcome(poll.Value == PreVoteResult.Accepted) };
            case { Vote: { } end }:
                var vote = await VoteAsync(sender, term, end.Index, end.Term, 0, none);
                return new() { Term = vote.Term, Outcome = ToOutcome(vote.Value) };
            case { Append: { } append }:
                _lastLeader = term >= Log.Term ? request.Sender.Seat.ToGuid() : _lastLeader;
                return await Append(sender, term, append);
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
                return new() { Term = Log.Term, Outcome = ToOutcome(Leader is { IsRemote: false }) };
        }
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

    private void Abstain() =>
        Volatile.Write(ref _abstainsUntil, Environment.TickCount64 + (long)HandOverTime.TotalMilliseconds);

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

    private sealed class Timing : IClusterMemberConfiguration
    {
        /// <summary>An election starts after this many milliseconds without a leader.</summary>
        public ElectionTimeout ElectionTimeout => new() { LowerValue = 1_500, UpperValue = 2_200 };

        /// <summary>The heartbeat interval, as a share of the shortest election timeout.</summary>
        public double HeartbeatThreshold => 0.25;

        public bool Standby => false;

        public bool IsLeaderLeaseEnabled => false;
    }
}
