namespace IpvlanActors.Domain.ServiceAddresses;

/// <summary>A holder or a ready member on another host, as the directory lists it.</summary>
/// <param name="Claim">The claim, or 0 unless it is a holder.</param>
/// <param name="IsCurrent">Whether its daemon is reachable, so that the entry is up to date.</param>
public readonly record struct ServicePeer(HostId Host, long Claim, bool IsReady, bool IsCurrent);

/// <summary>What one host knows about a service address, apart from its probes.</summary>
/// <param name="IsRouted">Whether probes go to the holder's host, because ARP and NDP cannot find the address.</param>
public sealed record ServiceSituation(HostId Self, bool IsRouted, ImmutableArray<ServicePeer> Peers)
{
    /// <summary>This host's claim, or 0 unless it has the holder.</summary>
    public long Claim { get; init; }

    public bool IsHolderReady { get; init; }

    /// <summary>Whether this host has a ready member that is not the holder.</summary>
    public bool HasStandby { get; init; }

    /// <summary>Whether the daemon has just started, and may lack the latest claims.</summary>
    public bool IsStarting { get; init; }

    /// <summary>Whether the parent link is missing, down or has no carrier.</summary>
    public bool IsLinkDown { get; init; }
}

/// <summary>The replies to one round of probes.</summary>
/// <param name="Responder">The MAC address that replied for the target, empty for a ping, or null if none did.</param>
/// <param name="HasWitness">Whether any other machine replied. Otherwise this host may be cut off.</param>
/// <param name="OwnMac">The MAC address from which this host serves the address.</param>
public sealed record ProbeOutcome(string? Responder, bool HasWitness, string OwnMac)
{
    /// <summary>Whether a probe was sent. After a link flap, the route to the holder can be missing.</summary>
    public bool HasTarget { get; init; } = true;
}

/// <summary>The change that a host makes.</summary>
public enum HolderMove : byte
{
    None,

    /// <summary>Announce the address again, because clients may have missed it or learned a rival's.</summary>
    Announce,

    /// <summary>Take an address that has no holder, with <see cref="HolderState.NextClaim"/>.</summary>
    TakeVacant,

    /// <summary>Take it from a holder that does not respond. A holder thereby raises its own claim.</summary>
    TakeOver,

    /// <summary>Release it for a standby.</summary>
    HandOver,

    /// <summary>Release it for a higher claim.</summary>
    YieldToClaim,

    /// <summary>Release it for another machine that responds at the address, and announce that machine.</summary>
    YieldToRival,
}

/// <summary>What a host remembers between rounds. It starts empty, because the claims are in the journal.</summary>
public sealed record HolderState
{
    public static HolderState Initial { get; } = new();

    /// <summary>The highest claim that this host has seen.</summary>
    public long Highest { get; init; }

    /// <summary>The other host whose claim counts, and that claim, or null.</summary>
    public (HostId Host, long Claim)? Watched { get; init; }

    /// <summary>Whether the daemon of <see cref="Watched"/> was reachable at the last step.</summary>
    public bool IsWatchedCurrent { get; init; }

    /// <summary>The last <see cref="ProbeOutcome.Responder"/> since <see cref="Watched"/> changed, or null.</summary>
    public string? Responder { get; init; }

    /// <summary>The responder from which this host has taken the address, while that one keeps its claim.</summary>
    public string? Predecessor { get; init; }

    /// <summary>The number of consecutive rounds without a reply. Only the first counts without a witness.</summary>
    public int Misses { get; init; }

    /// <summary>The number of consecutive rounds with a reply.</summary>
    public int Replies { get; init; }

    /// <summary>The number of rounds that remain in which a release lets the first standby skip the wait.</summary>
    public int FastRounds { get; init; }

    /// <summary>The number of replies that remain in which a successor that has yielded too goes first.</summary>
    public int DeferringRounds { get; init; }

    /// <summary>The number of rounds that remain in which the claims, and not the probes, end a rivalry.</summary>
    public int ArbitratedRounds { get; init; }

    /// <summary>The number of rounds that remain for the daemons to reconnect after this host was cut off.</summary>
    public int ReconnectingRounds { get; init; }

    /// <summary>The number of rounds since clients last had a reason to learn another MAC address.</summary>
    public int Age { get; init; }

    /// <summary>This host's claim at the last step.</summary>
    public long Claim { get; init; }

    public long NextClaim => Highest + 1;

    /// <summary>Whether the next round must include witnesses.</summary>
    public bool NeedsWitness => Misses > 0 || FastRounds > 0;
}

/// <summary>
/// Decides which host has a service address. Every host with a member applies the rule locally, so it needs neither
/// the registry nor a majority. See actors/design/services.md.
/// </summary>
public static class HolderRule
{
    /// <summary>The number of rounds after which the first standby takes over.</summary>
    public const int MissLimit = 4;

    private const int MissesPerRank = 2;
    private const int MaxFastRounds = 10;
    private const int MaxDeferringRounds = 10;
    private const int MaxArbitratedRounds = 25;
    private const int MaxReconnectingRounds = 50;
    private const int AnnouncementInterval = 150;

    /// <summary>The rounds for which a holder tolerates a rival. Each reason to stay adds to them.</summary>
    private const int BaseYieldRounds = 2;

    private const int LowerMacRounds = 2;
    private const int SuccessorRounds = 4;

    private static readonly TimeSpan RoundDuration = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan FastRoundDuration = TimeSpan.FromMilliseconds(40);

    /// <summary>Returns how long the next round waits for replies.</summary>
    public static TimeSpan GetRoundDuration(HolderState state) =>
        state.FastRounds > 0 ? FastRoundDuration : RoundDuration;

    /// <summary>Returns whether the probes in flight are obsolete, so that a new round must start.</summary>
    public static bool StartsRound(HolderState before, HolderState after) =>
        (before.Watched, before.Claim) != (after.Watched, after.Claim);

    /// <param name="round">The round that has just ended, or null if only the situation may have changed.</param>
    public static (HolderState State, HolderMove Move) Step(
        HolderState state,
        ServiceSituation situation,
        ProbeOutcome? round
    )
    {
        var next = Follow(state, situation);
        round = StartsRound(state, next) ? null : round;
        if (round is not null)
            next = Count(next, situation, round);
        return (next, situation.Claim > 0 ? DecideAsHolder(next, situation, round) : Decide(next, situation, round));
    }

    /// <summary>
    /// Returns whether this host leaves the address to a silent holder. If it never got a reply while the holder's
    /// daemon reports it as ready, only the path between them is broken, and they would take it from each other.
    /// </summary>
    public static bool TrustsHolder(HolderState state, ServiceSituation situation) =>
        state.Responder is null && HasReadyHolder(state, situation);

    /// <summary>Returns whether the daemon of the watched holder is reachable and reports it as ready.</summary>
    public static bool HasReadyHolder(HolderState state, ServiceSituation situation) =>
        FindWatched(state, situation) is { IsCurrent: true, IsReady: true };

    private static HolderState Follow(HolderState state, ServiceSituation situation)
    {
        var highest = situation.Peers.Select(p => p.Claim).Append(situation.Claim).Append(state.Highest).Max();
        // An unreachable host's claim is void once it has been superseded, except to the holder that superseded it.
        var watched = situation
            .Peers.Where(p => p.Claim > 0 && (p.IsCurrent || p.Claim == highest || situation.Claim > 0))
            .Max(p => ((long Claim, HostId Host)?)(p.Claim, p.Host));
        var next = state with
        {
            Highest = highest,
            Watched = watched is var (claim, host) ? (host, claim) : null,
            Claim = situation.Claim,
        };
        next = next with { IsWatchedCurrent = FindWatched(next, situation) is { IsCurrent: true } };

        // News from a rival's daemon shows that the claims will decide. The loser may be slow to remove the address.
        var hasNews = state.Watched != next.Watched || (next.IsWatchedCurrent && !state.IsWatchedCurrent);
        if (state.Claim != next.Claim)
            next = next with { ArbitratedRounds = 0 };
        else if (hasNews && next.Claim > 0)
            next = next with { ArbitratedRounds = MaxArbitratedRounds };
        if (!StartsRound(state, next))
            return next;

        var wasReleased = next is { Watched: null, Claim: 0 } && (state.Claim > 0 || state.Watched?.Claim == highest);
        // If a release is slow, the rival yields too. The successor must then be the one to take the address again.
        var rival =
            !situation.IsRouted && state.Claim > 0 && next.Claim == 0 && state.Watched == next.Watched
                ? state.Responder
                : null;
        return next with
        {
            Responder = rival,
            DeferringRounds = rival is not null && rival != state.Predecessor ? MaxDeferringRounds : 0,
            Predecessor = state.Claim == 0 && next.Claim > 0 && next.Watched is not null ? state.Responder : null,
            Misses = 0,
            Replies = 0,
            Age = 0,
            FastRounds = wasReleased && rival is null && GetRank(situation) == 0 ? MaxFastRounds : 0,
        };
    }

    private static HolderState Count(HolderState state, ServiceSituation situation, ProbeOutcome round)
    {
        var isProbing = situation.Claim > 0 ? IsOutbid(state, situation) : situation.HasStandby;
        var isCutOff = situation.IsLinkDown || (state.Misses > 0 && round is { Responder: null, HasWitness: false });
        // Without a probe, only an unreachable daemon suggests a failed holder, unless this host is the cause.
        var isEvidence =
            round.HasTarget || state is { Watched: null } or { IsWatchedCurrent: false, ReconnectingRounds: 0 };
        var misses =
            round.Responder is not null || !isProbing ? 0
            : IsWitnessed(situation, round) && isEvidence ? Math.Min(state.Misses, int.MaxValue - 1) + 1
            : 1;
        return state with
        {
            Responder = round.Responder ?? state.Responder,
            // Short rounds do not count towards the usual limit.
            Misses = state.FastRounds > 0 ? Math.Min(misses, 1) : misses,
            Replies = round.Responder is null ? 0 : Math.Min(state.Replies, int.MaxValue - 1) + 1,
            FastRounds = Math.Max(state.FastRounds - 1, 0),
            ArbitratedRounds = Math.Max(state.ArbitratedRounds - 1, 0),
            ReconnectingRounds = Math.Clamp(state.ReconnectingRounds + (isCutOff ? 2 : -1), 0, MaxReconnectingRounds),
            DeferringRounds = Math.Max(state.DeferringRounds - (round.Responder is null ? 0 : 1), 0),
            Age =
                round.Responder is not null ? 0
                : state.Age < 2 * AnnouncementInterval ? state.Age + 1
                : AnnouncementInterval + 1,
        };
    }

    private static HolderMove Decide(HolderState state, ServiceSituation situation, ProbeOutcome? round)
    {
        if (round is not { Responder: null } || !situation.HasStandby || TrustsHolder(state, situation))
            return HolderMove.None;
        if (state.FastRounds > 0 && IsWitnessed(situation, round))
            return HolderMove.TakeVacant;
        // On a LAN, probes also find a holder that the directory does not list yet.
        if (situation is { IsRouted: true, IsStarting: true })
            return HolderMove.None;
        var limit = (MissLimit * (state.DeferringRounds > 0 ? 2 : 1)) + (MissesPerRank * GetRank(situation));
        return state.Misses < limit ? HolderMove.None
            : state.Watched is null && state.Responder is null ? HolderMove.TakeVacant
            : HolderMove.TakeOver;
    }

    private static HolderMove DecideAsHolder(HolderState state, ServiceSituation situation, ProbeOutcome? round)
    {
        var isOutbid = IsOutbid(state, situation);
        if (isOutbid && (state.Replies > 0 || state.IsWatchedCurrent))
            return HolderMove.YieldToClaim;
        if (!situation.IsHolderReady && (situation.HasStandby || situation.Peers.Any(IsStandby)))
            return HolderMove.HandOver;
        if (isOutbid && state.Misses >= MissLimit)
            return HolderMove.TakeOver;
        if (situation.IsRouted || round is null)
            return HolderMove.None;
        if (round.Responder is not { } rival)
            return state.Age is 1 or 2 or 10 || state.Age % AnnouncementInterval == 0 ? HolderMove.Announce : default;
        if (state.ArbitratedRounds > 0)
            return HolderMove.Announce;

        // The rival's daemon is down or out of reach. The two wait for different times, so that only one yields.
        var isSuccessor = rival == state.Predecessor;
        var hasLowerMac = string.CompareOrdinal(round.OwnMac, rival) < 0;
        var yieldAfter = BaseYieldRounds + (isSuccessor ? SuccessorRounds : 0) + (hasLowerMac ? LowerMacRounds : 0);
        return state.Replies >= yieldAfter ? HolderMove.YieldToRival
            : isSuccessor ? HolderMove.Announce
            : HolderMove.None;
    }

    private static bool IsOutbid(HolderState state, ServiceSituation situation) =>
        state.Watched is var (host, claim) && (claim, host).CompareTo((situation.Claim, situation.Self)) > 0;

    /// <summary>A host needs no witness if it knows no other host that could have the address.</summary>
    private static bool IsWitnessed(ServiceSituation situation, ProbeOutcome round) =>
        round.HasWitness || situation.Peers.IsEmpty;

    private static bool IsStandby(ServicePeer peer) => peer is { Claim: 0, IsReady: true, IsCurrent: true };

    private static int GetRank(ServiceSituation situation) =>
        situation
            .Peers.Where(p => IsStandby(p) && p.Host.CompareTo(situation.Self) < 0)
            .DistinctBy(p => p.Host)
            .Count();

    private static ServicePeer? FindWatched(HolderState state, ServiceSituation situation) =>
        situation.Peers.Where(p => (p.Host, p.Claim) == state.Watched).Cast<ServicePeer?>().FirstOrDefault();
}
