namespace IpvlanActors.Domain.Clustering;

/// <summary>The next change to the voters. Each step leaves the group in a state that survives a crash.</summary>
public abstract record VoterStep
{
    private VoterStep() { }

    /// <summary>Starts replicating the journal of the registry that runs on this host.</summary>
    public sealed record Found : VoterStep;

    /// <param name="Outgoing">The removal that makes room once the host has caught up, or null.</param>
    public sealed record Add(VoterStatus Host, Remove? Outgoing = null) : VoterStep;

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

    private const double ClockToleranceSeconds = 3600;

    /// <summary>The voters that have been silent for long enough to be replaced.</summary>
    public ImmutableHashSet<HostId> Overdue { get; init; } = [];

    /// <summary>The hosts that began to answer too recently to displace a voter that works.</summary>
    public ImmutableHashSet<HostId> Newcomers { get; init; } = [];

    /// <summary>The hosts that are known to be excluded from voting, including those that were not queried.</summary>
    public ImmutableHashSet<HostId> Excluded { get; init; } = [];

    /// <summary>Every host is reachable or has been replaced at its address, and every member has answered.</summary>
    public bool IsComplete { get; init; }

    /// <summary>The number of voters that the cluster should have.</summary>
    public int Size => Hosts.Except(Excluded).Count < GroupSize || KeepsOneVoter ? 1 : GroupSize;

    private IEnumerable<VoterStatus> All => Others.Prepend(Own);

    private bool KeepsOneVoter => All.Any(s => s.KeepsOneVoter);

    private ImmutableArray<Seat> Followers => Own.Replica.Voters.RemoveAll(v => v.Id == Own.Replica.Seat);

    private ImmutableArray<VoterStatus> Candidates =>
        [
            .. Others
                .Where(s =>
                    s is { IsEligible: true, IsExcluded: false, Intent: not VoterIntent.Leave }
                    && Hosts.Contains(s.Host)
                )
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

    /// <summary>Returns the number of the leader's entries that each responding follower lacks.</summary>
    public ImmutableDictionary<HostId, long> GetLag() =>
        Followers
            .Select(Find)
            .OfType<VoterStatus>()
            .ToImmutableDictionary(s => s.Host, s => Math.Max(0, Own.Replica.End.Index - s.Replica.End.Index));

    /// <summary>Decides for a host that runs an unreplicated registry, once every host supports voting.</summary>
    public VoterStep? DecideAlone() =>
        Size == GroupSize && Own.IsEligible && Candidates.Length >= GroupSize - (Own.IsExcluded ? 0 : 1)
            ? new VoterStep.Found()
            : null;

    /// <summary>
    /// Returns whether a host that was not queried could fill a vacancy, or add a rack. Agents are queried only then.
    /// </summary>
    /// <param name="rack">The host's rack, or null if it is unknown.</param>
    public bool MayNeed(Rack? rack)
    {
        var staying = All.Where(s => s == Own || Own.Replica.Voters.Any(v => v.Host == s.Host))
            .Where(s => s is { IsExcluded: false, Intent: not VoterIntent.Leave } && !Overdue.Contains(s.Host))
            .ToList();
        var silent = Followers.Count(v => Find(v) is null && !Overdue.Contains(v.Host));
        return staying.Count + silent + Candidates.Length < Size
            || (rack is not null && FindCrowded().Any() && staying.TrueForAll(s => s.Rack?.Matches(rack) == false));
    }

    public VoterStep? DecideAsLeader()
    {
        // A new leader may not have received its own list of hosts yet. One that cannot write is stepping down.
        if (Own.Replica.Failure.Length > 0 || Others.Any(s => s.CatalogueVersion > Own.CatalogueVersion))
            return null;
        return RemoveUnusable()
            ?? MoveLeadership()
            ?? LeaveWrongClock()
            ?? LeaveSlowDisk()
            ?? Resize()
            ?? Spread()
            ?? (VoterStep?)Dismiss()
            ?? Dissolve();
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

        // A seat without entries has not received the whole journal yet, and no log lists it.
        var holders = All.Where(s => s.Replica is { HasSeat: true, End.Index: > 0 } && s.Replica.Group.Term == term)
            .ToList();
        var best = holders.OrderByDescending(s => s.Replica.End).ThenBy(s => s.Host).FirstOrDefault();
        if (best is not null && HasMajority(best.Replica.Voters, v => holders.Exists(s => s.Replica.Seat == v.Id)))
            return null;
        best ??= All.OrderBy(s => s.IsExcluded).ThenByDescending(s => s.CatalogueVersion).ThenBy(s => s.Host).First();
        return best.Host == Own.Host
            ? new VoterStep.Promote("most voters have lost their copy of the journal")
            : new VoterStep.Remind(best.Host);
    }

    private static bool HasMajority(ImmutableArray<Seat> voters, Func<Seat, bool> isPresent) =>
        2 * voters.Count(isPresent) > voters.Length;

    private VoterStatus? Find(Seat seat) => Others.FirstOrDefault(s => s.Host == seat.Host);

    private bool IsHealthy(Seat seat) =>
        Find(seat) is { } status && IsStoring(Own, status) && status.Replica.Seat == seat.Id;

    private VoterStep? RemoveUnusable() => Followers.Select(RemoveIfUnusable).FirstOrDefault(s => s is not null);

    private VoterStep? RemoveIfUnusable(Seat seat) =>
        Find(seat) switch
        {
            _ when !Hosts.Contains(seat.Host) => Remove(seat, "it was removed or revoked"),
            { Intent: VoterIntent.Leave } => ReplaceOrRemove(seat, "it is leaving the cluster"),
            { Replica: { Failure: "" } replica } when replica.Seat != seat.Id => Remove(
                seat,
                "it has lost its copy of the journal"
            ),
            { IsExcluded: true } => ReplaceOrRemove(seat, "it is excluded from voting"),
            _ when Overdue.Contains(seat.Host) => Replace(seat, "it is unavailable"),
            _ => null,
        };

    private VoterStep? ReplaceOrRemove(Seat seat, string reason) =>
        (Size == GroupSize ? (VoterStep?)Replace(seat, reason) : null) ?? Remove(seat, reason);

    private VoterStep.Add? Replace(Seat seat, string reason) =>
        Remove(seat, reason) is { } removal && ChooseCandidate(seat) is { } candidate ? new(candidate, removal) : null;

    /// <summary>Prefers a fast disk, then the rack with the fewest voters, then a host known to be in it.</summary>
    private VoterStatus? ChooseCandidate(Seat? outgoing = null) =>
        Candidates.MinBy(s => (s.HasSlowDisk, CountNeighbours(s, outgoing), s.Rack is null));

    /// <summary>Counts the other voters that are known to be in a host's rack.</summary>
    private int CountNeighbours(VoterStatus host, Seat? outgoing = null) =>
        All.Count(other =>
            other.Host != host.Host
            && other.Host != outgoing?.Host
            && Own.Replica.Voters.Any(v => v.Host == other.Host)
            && host.Rack?.Matches(other.Rack) == true
        );

    private IEnumerable<Seat> FindCrowded() => Followers.Where(s => Find(s) is { } voter && CountNeighbours(voter) > 0);

    /// <summary>Moves a seat to a rack without a voter. Each move adds a rack, so they cannot repeat.</summary>
    private VoterStep.Add? Spread()
    {
        if (Own.Rack is null || !Followers.All(s => IsHealthy(s) && Find(s)!.Rack is not null))
            return null;
        var candidate = Candidates.FirstOrDefault(s =>
            s is { Rack: not null, HasSlowDisk: false } && CountNeighbours(s) == 0 && !Newcomers.Contains(s.Host)
        );
        return candidate is not null
            ? FindCrowded()
                .Select(s => new VoterStep.Add(candidate, new(s, "its rack has another voter")))
                .FirstOrDefault()
            : null;
    }

    /// <summary>Returns null unless every remaining voter works. With two voters, both are needed.</summary>
    private VoterStep.Remove? Remove(Seat seat, string reason) =>
        Followers.Remove(seat).All(IsHealthy) ? new(seat, reason) : null;

    private VoterStep? MoveLeadership()
    {
        var mustGo = Own.Intent == VoterIntent.Leave || !Hosts.Contains(Own.Host);
        if (mustGo || Own.IsExcluded)
        {
            if (Followers.IsEmpty)
                return AddCandidate();
            var successors = Followers.Where(s => IsHealthy(s) && (mustGo || !Find(s)!.IsExcluded));
            return successors.Select(s => new VoterStep.HandOver(s)).FirstOrDefault();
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
        if (!Candidates.Contains(next))
            return null;
        if (Own.Replica.Voters.Length < GroupSize)
            return new VoterStep.Add(next);
        return RemoveAny("a promoted host takes its place") is { } removal ? new VoterStep.Add(next, removal) : null;
    }

    /// <summary>A leader whose clock is wrong rejects the certificates of healthy hosts.</summary>
    private VoterStep.HandOver? LeaveWrongClock() => HandOverIf(s => CountSameClocks(s) > CountSameClocks(Own));

    /// <summary>Every change waits for the leader's disk, but for only one follower's.</summary>
    private VoterStep.HandOver? LeaveSlowDisk() =>
        Own.HasSlowDisk
            ? HandOverIf(s =>
                s is { HasSlowDisk: false, IsDiskUnmeasured: false }
                && (s.UnixTime is null || CountSameClocks(s) >= CountSameClocks(Own))
            )
            : null;

    private VoterStep.HandOver? HandOverIf(Func<VoterStatus, bool> isBetter) =>
        Followers
            .Where(s =>
                Own.Intent != VoterIntent.Lead
                && IsHealthy(s)
                && Find(s) is { IsExcluded: false, Intent: not VoterIntent.Leave } follower
                && isBetter(follower)
            )
            .Select(s => new VoterStep.HandOver(s))
            .FirstOrDefault();

    /// <summary>Counts the hosts whose clock agrees with this one's, including itself.</summary>
    private int CountSameClocks(VoterStatus host) =>
        All.Count(other =>
            (other.UnixTime, host.UnixTime) is ({ } first, { } second)
            && Math.Abs((double)first - second) <= ClockToleranceSeconds
        );

    /// <summary>A group does not grow from one voter to two unless a third can follow.</summary>
    private VoterStep? Resize() =>
        Own.Replica.Voters.Length switch
        {
            var count when count > Size => RemoveAny("the cluster keeps one voter"),
            var count when count < Size && count + Candidates.Length >= Size => AddCandidate(),
            _ => null,
        };

    private VoterStep.Add? AddCandidate() => ChooseCandidate() is { } candidate ? new(candidate) : null;

    private VoterStep.Remove? RemoveAny(string reason) =>
        Followers.Select(s => Remove(s, reason)).FirstOrDefault(s => s is not null);

    private VoterStep.Dismiss? Dismiss() =>
        Others
            .Where(s => s.Replica.HasSeat && s.Replica.Group == Own.Replica.Group)
            .Select(s => new Seat(s.Host, s.Replica.Seat))
            .Except(Own.Replica.Voters)
            .Select(s => new VoterStep.Dismiss(s))
            .FirstOrDefault();

    /// <summary>Returns to an unreplicated registry.</summary>
    private VoterStep.Promote? Dissolve() =>
        KeepsOneVoter && Followers.IsEmpty && IsComplete ? new("ipvland.registry.voters is 1") : null;
}
