namespace IpvlanActors.Domain.Clustering;

/// <summary>The next change to the voters. Each step leaves the group in a state that survives a crash.</summary>
public abstract record VoterStep
{
    private VoterStep() { }

    /// <summary>Starts replicating the journal of the registry that runs on this host.</summary>
    public sealed record Found : VoterStep;

    public sealed record Add(VoterStatus Host) : VoterStep;

    public sealed record Remove(Seat Seat, string Reason) : VoterStep;

    public sealed record HandOver(Seat Successor) : VoterStep;

    /// <summary>Makes a host give up a seat that has been removed.</summary>
    public sealed record Dismiss(Seat Seat) : VoterStep;

    /// <summary>Sends the latest voters to the host chosen for recovery, whose backup may predate them.</summary>
    public sealed record Remind(HostId Host) : VoterStep;

    /// <summary>Ends the group, and recovers the registry on this host from the hosts' reports.</summary>
    public sealed record Promote(string Reason) : VoterStep;
}

/// <summary>Chooses the voters, from the answers of all reachable members to one round of queries.</summary>
/// <param name="Others">The other members that have answered.</param>
/// <param name="Hosts">The hosts that are registered and not revoked.</param>
public sealed record VoterPolicy(VoterStatus Own, ImmutableArray<VoterStatus> Others, ImmutableHashSet<HostId> Hosts)
{
    /// <summary>The number of voters, and of hosts from which the journal is replicated.</summary>
    public const int GroupSize = 3;

    /// <summary>The voters that have been silent for long enough to be replaced.</summary>
    public ImmutableHashSet<HostId> Overdue { get; init; } = [];

    /// <summary>Every host is reachable or has been replaced at its address, and every member has answered.</summary>
    public bool IsComplete { get; init; }

    private IEnumerable<VoterStatus> All => Others.Prepend(Own);

    private bool KeepsOneVoter => All.Any(s => s.KeepsOneVoter);

    private int Size => Hosts.Count < GroupSize || KeepsOneVoter ? 1 : GroupSize;

    private ImmutableArray<Seat> Followers => Own.Replica.Voters.RemoveAll(v => v.Id == Own.Replica.Seat);

    private ImmutableArray<VoterStatus> Candidates =>
        [
            .. Others
                .Where(s => s is { IsEligible: true, Intent: not VoterIntent.Leave } && Hosts.Contains(s.Host))
                .Where(s => Own.Replica.Voters.All(v => v.Host != s.Host))
                .OrderBy(s => s.Host),
        ];

    /// <summary>
    /// Returns the hosts that a complete survey needs. A restored journal keeps its old list until a registry runs, so
    /// the catalogue's list applies if it shows that one of those hosts has been removed since.
    /// </summary>
    public static ImmutableArray<KnownMember> GetExpectedHosts(
        ImmutableArray<KnownMember> journaled,
        Func<HostId, bool> wasRemoved,
        Func<ImmutableArray<KnownMember>> getListed
    ) => journaled.Any(m => wasRemoved(m.Host)) ? getListed() : journaled;

    /// <summary>Returns whether a member can write its log, and stores the entries that the leader sends it.</summary>
    public static bool IsStoring(VoterStatus leader, VoterStatus member) =>
        member.Replica.Failure.Length == 0 && !leader.Replica.Stalled.Contains(member.Host);

    /// <summary>Decides for a host that runs an unreplicated registry, once every host supports voting.</summary>
    public VoterStep? DecideAlone() =>
        Size == GroupSize && Own.IsEligible && Candidates.Length >= GroupSize - 1 ? new VoterStep.Found() : null;

    public VoterStep? DecideAsLeader()
    {
        // A new leader may not have received its own list of hosts yet. One that cannot write is stepping down.
        if (Own.Replica.Failure.Length > 0 || Others.Any(s => s.CatalogueVersion > Own.CatalogueVersion))
            return null;
        return RemoveUnusable() ?? MoveLeadership() ?? Resize() ?? (VoterStep?)Dismiss() ?? Dissolve();
    }

    /// <summary>
    /// Decides for a member that knows no leader. A group can never elect one again if the hosts themselves report that
    /// most seats are gone. Silence proves nothing, so it never causes a recovery.
    /// </summary>
    /// <param name="term">The term of the latest group that this host knows.</param>
    public VoterStep? DecideWithoutLeader(long term)
    {
        if (!IsComplete || All.Any(s => s.Replica.Failure.Length > 0 || s.Replica.Group.Term > term))
            return null;
        var holders = All.Where(s => s.Replica.HasSeat && s.Replica.Group.Term == term).ToList();
        var best = holders.OrderByDescending(s => s.Replica.End).ThenBy(s => s.Host).FirstOrDefault();
        if (best is not null && HasMajority(best.Replica.Voters, v => holders.Exists(s => s.Replica.Seat == v.Id)))
            return null;
        best ??= All.OrderByDescending(s => s.CatalogueVersion).ThenBy(s => s.Host).First();
        return best.Host == Own.Host
            ? new VoterStep.Promote("most voters have lost their copy of the journal")
            : new VoterStep.Remind(best.Host);
    }

    private static bool HasMajority(ImmutableArray<Seat> voters, Func<Seat, bool> isPresent) =>
        2 * voters.Count(isPresent) > voters.Length;

    private VoterStatus? Find(Seat seat) => Others.FirstOrDefault(s => s.Host == seat.Host);

    private bool IsHealthy(Seat seat) =>
        Find(seat) is { } status && IsStoring(Own, status) && status.Replica.Seat == seat.Id;

    private VoterStep.Remove? RemoveUnusable() =>
        Followers
            .Select(s => GetRemovalReason(s) is { } reason ? Remove(s, reason) : null)
            .FirstOrDefault(s => s != null);

    private string? GetRemovalReason(Seat seat) =>
        Find(seat) switch
        {
            _ when !Hosts.Contains(seat.Host) => "it was removed or revoked",
            { Intent: VoterIntent.Leave } => "it is leaving the cluster",
            { Replica: { Failure: "" } replica } when replica.Seat != seat.Id => "it has lost its copy of the journal",
            _ when Overdue.Contains(seat.Host) && !Candidates.IsEmpty => "it is unavailable",
            _ => null,
        };

    /// <summary>Returns null unless every remaining voter works. With two voters, both are needed.</summary>
    private VoterStep.Remove? Remove(Seat seat, string reason) =>
        Followers.Remove(seat).All(IsHealthy) ? new(seat, reason) : null;

    private VoterStep? MoveLeadership()
    {
        if (Own.Intent == VoterIntent.Leave || !Hosts.Contains(Own.Host))
        {
            if (Followers.IsEmpty)
                return AddCandidate();
            return Followers.Where(IsHealthy).Select(s => new VoterStep.HandOver(s)).FirstOrDefault();
        }

        if (
            Own.Intent == VoterIntent.Lead
            || Others.Where(s => s.Intent == VoterIntent.Lead).MinBy(s => s.Host) is not { } next
        )
        {
            return null;
        }

        if (Followers.FirstOrDefault(s => s.Host == next.Host) is var seat && IsHealthy(seat))
            return new VoterStep.HandOver(seat);
        return !Candidates.Contains(next) ? null
            : Own.Replica.Voters.Length < GroupSize ? new VoterStep.Add(next)
            : RemoveAny("a promoted host takes its place");
    }

    /// <summary>A group does not grow from one voter to two unless a third can follow.</summary>
    private VoterStep? Resize() =>
        Own.Replica.Voters.Length switch
        {
            var count when count > Size => RemoveAny("the cluster keeps one voter"),
            var count when count < Size && count + Candidates.Length >= Size => AddCandidate(),
            _ => null,
        };

    private VoterStep.Add? AddCandidate() => Candidates is [var first, ..] ? new(first) : null;

    private VoterStep.Remove? RemoveAny(string reason) =>
        Followers.Select(s => Remove(s, reason)).FirstOrDefault(s => s is not null);

    private VoterStep.Dismiss? Dismiss() =>
        Others
            .Where(s => s.Replica.HasSeat && s.Replica.Group == Own.Replica.Group)
            .Select(s => new Seat(s.Host, s.Replica.Seat))
            .Except(Own.Replica.Voters)
            .Select(s => new VoterStep.Dismiss(s))
            .FirstOrDefault();

    /// <summary>Returns to an unreplicated registry, which earlier releases can join.</summary>
    private VoterStep.Promote? Dissolve() =>
        KeepsOneVoter && Followers.IsEmpty && IsComplete ? new("ipvland.registry.voters is 1") : null;
}
