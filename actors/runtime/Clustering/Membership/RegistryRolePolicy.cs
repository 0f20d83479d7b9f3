using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Runtime.Clustering.Membership;

/// <summary>
/// Decides whether this host runs the SQLite registry when it joins the cluster. The host gives up the role if another
/// machine has taken over. After losing its journal, it resumes the role if peers report that the registry last ran
/// here.
/// </summary>
internal sealed class RegistryRolePolicy(
    NodeContext node,
    MembershipSettings settings,
    IActorRef supervisor,
    IActorRef hostActor
)
{
    /// <summary>
    /// How long to wait for the host that reportedly runs the registry to confirm it. Peers keep naming a failed
    /// registry host for about ten seconds, and its replacement may start sooner.
    /// </summary>
    private static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(30);

    private TimeSpan? _waitingSince;
    private Promotion? _reclaimed;

    /// <summary>The registry host according to peers, or null if no confirmation from it is pending.</summary>
    public HostId? UnconfirmedHost { get; private set; }

    /// <summary>Returns an identity that survives the loss of the data directory, or an empty string.</summary>
    public static string GetMachineId(NodeContext node) =>
        node.Machine.Length > 0 ? $"{node.HostName}@{node.Machine}" : "";

    /// <summary>
    /// Returns the host that takes over the registry when this standalone host joins another cluster, or null in any
    /// other situation.
    /// </summary>
    public Promotion? GetSuccessor(MembershipReport member) =>
        member.Cluster != default
        && node.View.Current.Host is { HasHadPeers: false } host
        && host.Cluster?.Id != member.Cluster
            ? new(member.Registry, member.Term)
            : null;

    /// <param name="member">The report of the member to join through.</param>
    /// <returns>Whether this host may join with the registry role, or null if undecided.</returns>
    public bool? MayJoin(MembershipReport member, ClusterSearch search, TimeSpan now)
    {
        UnconfirmedHost = null;
        if (IsReclaiming(member, search, now))
            return null;
        if (!settings.OwnsRegistry || node.View.Current.Host.Cluster is not { } known)
            return true;
        // If an operator moved the registry here, keep the role unless another host has taken over since.
        // RegistryPlacement resolves competing moves.
        if (member.Cluster == known.Id && node.View.Current.Host.Promotion is { } promotion)
            return member.Term <= Math.Max(known.Term, promotion.Term);
        if (member.Cluster == known.Id && member.Term > known.Term)
            return false;
        if (member.Registry == default || member.Registry == node.Host)
        {
            _waitingSince = null;
            return true;
        }

        _waitingSince ??= now;
        if (now - _waitingSince >= GracePeriod || search.HasReportedMembership(member.Registry, now))
            return false;
        UnconfirmedHost = member.Registry;
        return null;
    }

    /// <summary>
    /// Moves the registry back to this host after the host lost its journal. Saves the registry's generation number
    /// (term) reported by peers, so that the registry restarts with a higher one.
    /// </summary>
    /// <returns>True if the host must wait before joining the cluster.</returns>
    private bool IsReclaiming(MembershipReport member, ClusterSearch search, TimeSpan now)
    {
        if (_reclaimed is not null && _reclaimed == node.View.Current.Host.Promotion)
        {
            supervisor.Tell(new RegistryReclaimed());
            return true;
        }

        var reports = search.GetReports(member.Cluster, now);
        if (!HasLostTerm(member) || reports.Any(r => r.Term > member.Term) || !reports.Any(NamesThisMachine))
            return false;
        _waitingSince ??= now;
        if (now - _waitingSince >= GracePeriod || reports.Any(r => r.Registry == r.Host))
            return false;
        UnconfirmedHost = reports.FirstOrDefault(r => r.Registry != default)?.Registry;
        if (UnconfirmedHost is not null)
            return true;

        if (!settings.OwnsRegistry)
        {
            _reclaimed = new(node.Host, member.Term + 1);
            hostActor.Tell(new PersistPromotion(new(node.Now(), _reclaimed)), ActorRefs.NoSender);
        }

        hostActor.Tell(new ClusterDiscovered(member.Cluster, member.Term, GetMachineId(node)));
        return true;

        bool NamesThisMachine(MembershipReport report) =>
            report.Term == member.Term
            && report.RegistryMachine.Length > 0
            && report.RegistryMachine == GetMachineId(node);
    }

    /// <summary>
    /// Returns whether this host's journal has no record of the registry's latest generation (term). This distinguishes
    /// data loss from a deliberate handover of the registry.
    /// </summary>
    private bool HasLostTerm(MembershipReport member) =>
        !settings.IsShared
        && (
            node.View.Current.Host.Cluster is { } known && known.Id == member.Cluster
                ? member.Term > known.Term
                : !settings.OwnsRegistry
        );
}
