namespace IpvlanActors.Domain.Clustering;

/// <summary>The state of the cluster as seen by a host that is being promoted.</summary>
public sealed record PromotionView
{
    /// <summary>The host is in the cluster. If it can run the registry, it is also a full member.</summary>
    public bool HasJoined { get; init; }

    /// <summary>The registry runs on a reachable host, which may be this one.</summary>
    public bool HasRegistry { get; init; }

    public bool IsRegistryHere { get; init; }

    /// <summary>Since the request, most voters have confirmed that this host leads them.</summary>
    public bool IsConfirmed { get; init; }

    /// <summary>The host is in the cluster, but is neither a voter nor a member with the registry role.</summary>
    public bool IsSuperseded { get; init; }

    /// <summary>Voters have been announced. The host journals them shortly afterwards.</summary>
    public bool HasAnnouncedVoters { get; init; }

    /// <summary>The host has journaled voters.</summary>
    public bool HasVoters { get; init; }

    /// <summary>Most of the journaled voters are reachable.</summary>
    public bool ReachesMostVoters { get; init; }

    /// <summary>A number that changes whenever a registration of this host has ended.</summary>
    public long Registration { get; init; }

    /// <summary>The registry accepted the last registration.</summary>
    public bool IsRegistered { get; init; }

    /// <summary>The registry refused the last registration because it recovers, and a host is unreachable.</summary>
    public bool IsRecoveryBlocked { get; init; }
}

/// <summary>The phases of <c>cluster promote</c>, followed by its results.</summary>
public enum PromotionPhase
{
    /// <summary>Waits for the host to be in the cluster.</summary>
    Joining,

    /// <summary>Asks the voters' leader to hand over, which needs no recovery.</summary>
    AskingVoters,

    /// <summary>There is no leader to ask. The caller validates and journals a forced promotion.</summary>
    Forcing,

    /// <summary>Waits for the host to rejoin with the registry role.</summary>
    Rejoining,

    /// <summary>Waits for the registry on this host to accept it, or to be blocked by an unreachable host.</summary>
    Recovering,

    /// <summary>The promotion has lost. Waits for any voters that it lost to, so that they can be asked.</summary>
    AwaitingVoters,

    /// <summary>Asks voters that took over during the promotion. Their only host may be rejoining.</summary>
    AskingNewVoters,

    HandedOver,
    Recovered,
    Superseded,
    TimedOut,
}

/// <summary>The progress of one <c>cluster promote</c>. All times are measured from its start.</summary>
public sealed record PromotionProgress
{
    /// <summary>Shorter than the timeout of ipvlanctl.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(55);

    /// <summary>How long a host may take to join the cluster before it counts as absent.</summary>
    private static readonly TimeSpan JoinTimeout = TimeSpan.FromSeconds(10);

    /// <summary>How long reachable voters may take to elect a leader. Some of them may have lost their seats.</summary>
    private static readonly TimeSpan ElectionTimeout = TimeSpan.FromSeconds(20);

    public PromotionPhase Phase { get; private init; }

    public bool IsAskingVoters => Phase is PromotionPhase.AskingVoters or PromotionPhase.AskingNewVoters;

    public bool HasEnded => Phase >= PromotionPhase.HandedOver;

    private TimeSpan LastLeaderAt { get; init; }

    /// <summary>The registry ran on another host, which briefly leaves the cluster to give up its role.</summary>
    private bool IsPlanned { get; init; }

    /// <summary>The time from which a missing host counts as absent.</summary>
    private TimeSpan RejoinedBy { get; init; }

    /// <summary>The last registration with the previous registry, or null if the registry has not moved.</summary>
    private long? StaleRegistration { get; init; }

    /// <summary>Takes every step that is possible now. Call it whenever the view changes, and periodically.</summary>
    public PromotionProgress Advance(PromotionView view, TimeSpan now) =>
        Step(view, now) is var next && next.Phase == Phase ? next : next.Advance(view, now);

    /// <summary>Ends <see cref="PromotionPhase.Forcing"/>.</summary>
    public PromotionProgress OnForced() => To(PromotionPhase.Rejoining);

    /// <summary>Voters that take over end the promotion, even if they make this host one of them.</summary>
    private static bool HasLost(PromotionView view) =>
        view.IsSuperseded || view is { HasVoters: true, IsRegistryHere: false };

    private PromotionProgress Step(PromotionView view, TimeSpan now) =>
        Phase switch
        {
            PromotionPhase.Joining when view.HasJoined || now >= JoinTimeout => view.HasVoters
                ? To(PromotionPhase.AskingVoters) with
                {
                    LastLeaderAt = now,
                }
                : Force(view, now),

            _ when IsAskingVoters && view.IsRegistryHere && view.IsConfirmed => To(PromotionPhase.HandedOver),
            PromotionPhase.AskingVoters when !view.HasRegistry && (!view.ReachesMostVoters || HasElectionFailed(now)) =>
                Force(view, now),
            PromotionPhase.AskingNewVoters when !view.HasRegistry && HasElectionFailed(now) => To(
                PromotionPhase.Superseded
            ),
            _ when IsAskingVoters && now >= Timeout => To(PromotionPhase.TimedOut),
            _ when IsAskingVoters && view.HasRegistry => this with { LastLeaderAt = now },

            PromotionPhase.Rejoining when view.IsRegistryHere || HasLost(view) || now >= Timeout => this with
            {
                Phase = PromotionPhase.Recovering,
                StaleRegistration = view.Registration,
                RejoinedBy = IsPlanned ? now + JoinTimeout : now,
            },

            PromotionPhase.Recovering when HasLost(view) => To(PromotionPhase.AwaitingVoters),
            PromotionPhase.Recovering when HasRecovered(view, now) => To(PromotionPhase.Recovered),
            PromotionPhase.Recovering when now >= Timeout => To(PromotionPhase.TimedOut),

            PromotionPhase.AwaitingVoters when view.HasVoters => To(PromotionPhase.AskingNewVoters) with
            {
                LastLeaderAt = now,
            },
            PromotionPhase.AwaitingVoters when !view.HasAnnouncedVoters || now >= Timeout => To(
                PromotionPhase.Superseded
            ),
            _ => this,
        };

    private PromotionProgress To(PromotionPhase phase) => this with { Phase = phase };

    private PromotionProgress Force(PromotionView view, TimeSpan now) =>
        view.IsRegistryHere
            ? To(PromotionPhase.Recovering) with
            {
                RejoinedBy = now,
            }
            : To(PromotionPhase.Forcing) with
            {
                IsPlanned = view.HasRegistry,
            };

    private bool HasElectionFailed(TimeSpan now) => now - LastLeaderAt >= ElectionTimeout;

    private bool HasRecovered(PromotionView view, TimeSpan now) =>
        view.IsRegistryHere
        && view.Registration != StaleRegistration
        && (view.IsRegistered || (view.IsRecoveryBlocked && now >= RejoinedBy));
}
