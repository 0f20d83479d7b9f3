using Akka.Cluster;

namespace IpvlanActors.Runtime.Clustering.Membership;

/// <summary>
/// Marks unreachable members as down if they block a rejoin and there is no split brain resolver. Akka removes no
/// member while another is unreachable, and does not admit a host until its previous instance is removed. Hosts marked
/// as down rejoin when they return.
/// </summary>
internal sealed class UnreachableMemberEvictor(Cluster cluster, bool hasResolver, ILoggingAdapter log)
{
    /// <summary>How long a downed member may await removal, which blocks its host from rejoining.</summary>
    private static readonly TimeSpan RemovalTimeout = TimeSpan.FromSeconds(3);

    private TimeSpan? _downSince;

    public void DownBlockingMembers(TimeSpan now)
    {
        var state = cluster.State;
        if (hasResolver || state.Members.All(m => m.Status != MemberStatus.Down))
        {
            _downSince = null;
            return;
        }

        _downSince ??= now;
        if (now - _downSince < RemovalTimeout)
            return;
        foreach (
            var member in state.Unreachable.Where(m => m.Status is not (MemberStatus.Down or MemberStatus.Exiting))
        )
        {
            log.Warning(
                "marking unreachable member {Member} as down because it prevents another host from rejoining. It will "
                    + "rejoin when it is reachable again",
                member.Address
            );
            cluster.Down(member.Address);
        }
    }
}
