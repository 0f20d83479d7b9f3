using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Domain.Hosts;

/// <summary>The reason for a host to survey the members.</summary>
public enum VoterDuty
{
    None,

    /// <summary>The host runs an unreplicated registry, and may found a group.</summary>
    Found,

    /// <summary>The host leads the voters, and keeps them complete.</summary>
    Lead,

    /// <summary>The host knows voters but no leader, and checks whether they can still elect one.</summary>
    Recover,
}

/// <summary>What a host knows about the voters' leader during one cluster connection.</summary>
public sealed record VoterState
{
    /// <summary>The latest announcement that this host has made or received.</summary>
    public Leadership? Latest { get; private init; }

    /// <summary>This host's announcement, which it repeats to each host. Null if there is a later one.</summary>
    public Leadership? Announcement => Own == Latest ? Own : null;

    private Leadership? Own { get; init; }

    private bool HasProposedRecovery { get; init; }

    /// <summary>Returns the voters without an election or a leader, or null if the host knows none.</summary>
    public static Leadership? GetJournaledGroup(HostState host) =>
        host.Voters.IsEmpty ? null : new(host.Cluster!.Id, host.Cluster.Term, 0, 0, 0, host.Voters);

    /// <param name="isRunning">The registry runs on this host.</param>
    /// <param name="hasRegistry">The registry runs on a reachable host.</param>
    /// <param name="isReady">Returns whether the registry has accepted its own host and has enough hosts.</param>
    public static VoterDuty GetDuty(
        HostState host,
        Tenure? tenure,
        bool isRunning,
        bool hasRegistry,
        Func<bool> isReady
    ) =>
        (tenure is { Election: > 0 }, isRunning) switch
        {
            (true, true) => VoterDuty.Lead,
            (false, true)
                when isReady() && host.Cluster is { } known && LocalPlacement.IsCurrent(host, known.Id, known.Term) =>
                VoterDuty.Found,
            (false, false) when !host.Voters.IsEmpty && !hasRegistry => VoterDuty.Recover,
            _ => VoterDuty.None,
        };

    /// <summary>Announces that this host leads, or that it has stopped leading.</summary>
    /// <param name="instance">The ID of this host's actor system.</param>
    public VoterState OnTenure(HostState host, Tenure? tenure, VoterGroup group, int instance)
    {
        var own =
            tenure is { Election: > 0 }
                ? new(group.Cluster, group.Term, tenure.Election, instance, tenure.Revision, tenure.Voters)
            : Own is null ? null
            : Own with { Instance = 0 };
        return Follow(host, own) with { Own = own };
    }

    /// <summary>
    /// Accepts another host's announcement if it is the latest. Ignores a reminder of a group that the host knows,
    /// because it may list the voters of an earlier moment.
    /// </summary>
    public VoterState OnAnnounced(HostState host, Leadership? announced) =>
        announced is { Election: 0 } && !host.Voters.IsEmpty && announced.Term == host.Cluster!.Term
            ? this
            : Follow(host, announced);

    /// <summary>Returns the announcement whose term or voters the host has yet to journal, or null.</summary>
    public Leadership? GetUnjournaled(HostState host) =>
        Latest is { } known && (known.Term != host.Cluster!.Term || !known.Voters.SequenceEqual(host.Voters))
            ? known
            : null;

    /// <summary>Decides on one survey. Hosts answer at different moments, so a recovery needs two that agree.</summary>
    /// <param name="promotions">The promotions that members announce. One that has not ended is a recovery.</param>
    public (VoterState State, VoterStep? Step) Decide(
        HostState host,
        VoterDuty duty,
        VoterPolicy policy,
        IEnumerable<Promotion> promotions
    )
    {
        var step = duty switch
        {
            VoterDuty.Found => policy.DecideAlone(),
            VoterDuty.Lead => policy.DecideAsLeader(),
            VoterDuty.Recover when promotions.All(p => LocalPlacement.HasEnded(host, p)) => policy.DecideWithoutLeader(
                host.Cluster!.Term
            ),
            _ => null,
        };
        var isRecovery = step is VoterStep.Promote;
        return (this with { HasProposedRecovery = isRecovery }, isRecovery && !HasProposedRecovery ? null : step);
    }

    private VoterState Follow(HostState host, Leadership? announced)
    {
        var latest = IsCurrent(Latest) ? Latest : null;
        return this with { Latest = IsCurrent(announced) && announced!.Supersedes(latest) ? announced : latest };

        bool IsCurrent(Leadership? leadership) =>
            leadership is not null && LocalPlacement.IsCurrent(host, leadership.Cluster, leadership.Term);
    }
}
