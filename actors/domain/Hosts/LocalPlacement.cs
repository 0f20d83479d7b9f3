using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Domain.Hosts;

/// <summary>
/// Places a registry whose journal is in SQLite. It runs on the voters' leader, or else on the one host with the role:
/// the one that was promoted last, or the one that is configured to run it.
/// </summary>
public sealed class LocalPlacement : RegistryPlacement
{
    /// <summary>
    /// How long to wait for the host that reportedly runs the registry to confirm it. Peers keep naming a failed
    /// registry host for about ten seconds, and its replacement may start sooner.
    /// </summary>
    public static readonly TimeSpan ConfirmationTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Returns whether the host joins its cluster with the registry role.</summary>
    public static bool HasRole(HostState host, bool isConfigured) =>
        host.Mode is RegistryMode.Promoted || (isConfigured && host.Mode is RegistryMode.Configured);

    /// <summary>Returns whether the host runs the registry during a tenure of its replica.</summary>
    /// <param name="isOldest">The host is the oldest member with the registry role.</param>
    public static bool Runs(HostState host, Tenure tenure, bool isOldest) =>
        tenure.Election > 0 || (isOldest && HasRole(host, isConfigured: true));

    /// <summary>Returns whether a group belongs to the host's cluster and no later registry has replaced it.</summary>
    public static bool IsCurrent(HostState host, Guid cluster, long term) =>
        host.Cluster is { } known && known.Id == cluster && term >= Math.Max(known.Term, host.Promotion?.Term ?? 0);

    /// <summary>Returns whether a member's promotion has ended, because voters have taken over since.</summary>
    public static bool HasEnded(HostState host, Promotion promotion) =>
        !host.Voters.IsEmpty && promotion.Term <= host.Cluster!.Term;

    /// <summary>Decides whether a host that has the registry role may keep it when it joins through a member.</summary>
    /// <param name="isConfirmed">The registry host that the member names has answered, or had time to.</param>
    public static JoinDecision DecideJoin(HostState host, MembershipReport member, bool isConfirmed)
    {
        var isSameCluster = host.Cluster?.Id == member.Cluster;
        if (!member.Voters.IsEmpty && (!isSameCluster || IsCurrent(host, member.Cluster, member.Term)))
            return isSameCluster && !host.Voters.IsEmpty ? JoinDecision.Join : JoinDecision.RecordVoters;
        if (host.Cluster is not { } known)
            return JoinDecision.Join;

        // A promoted host keeps the role unless another host has taken over since.
        if (isSameCluster && member.Term > Math.Max(known.Term, host.Promotion?.Term ?? 0))
            return JoinDecision.StepDown;
        if ((isSameCluster && host.Promotion is not null) || member.Registry == default || member.Registry == host.Id)
            return JoinDecision.Join;
        return isConfirmed ? JoinDecision.StepDown : JoinDecision.AwaitConfirmation;
    }

    /// <summary>Returns the host that takes over when a standalone host joins another cluster, or null.</summary>
    public static Promotion? GetSuccessor(HostState host, MembershipReport member) =>
        member.Cluster != default && !host.HasHadPeers && host.Cluster?.Id != member.Cluster
            ? new(member.Registry, member.Term)
            : null;

    public override RoleChoice ChooseRole(HostState host, bool isConfigured, RegistryMode? decided) =>
        decided is RegistryMode.Replaced || host.Mode is RegistryMode.Replaced or RegistryMode.HandedOver
            ? new(HasRole: false, null) { IsMoveObsolete = !isConfigured && host.Voters.IsEmpty }
            : new(HasRole(host, isConfigured), host.Promotion) { IgnoresQuorum = decided is RegistryMode.Promoted };

    public override PlacementStep Review(HostState host, ImmutableArray<RoleHolder> holders)
    {
        var self = holders.FirstOrDefault(h => h.IsSelf);
        var current = holders.Where(h => h.IsSelf || h.Promotion is null || !HasEnded(host, h.Promotion));
        if (FindSuccessor(host, current) is not { } successor)
        {
            return new()
            {
                Down = [.. holders.Where(h => h.IsLost && self?.Promotion?.Supersedes(h.Promotion) == true)],
            };
        }

        var isRecorded = self is not null || host.Mode is RegistryMode.Replaced or RegistryMode.Replicated;
        return new() { Record = isRecorded ? successor.Promotion : null, Rejoins = self is not null };
    }

    /// <summary>
    /// Includes the promotions, so that all hosts of one side have the same rank. Some journal the new term
    /// immediately, but the promoted host does so only when its registry has recovered.
    /// </summary>
    public override long GetTermToReport(HostState host, IEnumerable<Promotion> announced) =>
        announced.Select(p => p.Term).Append(base.GetTermToReport(host, announced)).Max();

    public override ImmutableArray<HostId> GetVotersToRecord(MembershipReport member) => member.Voters;
}
