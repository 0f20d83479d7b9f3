using Akka.Actor;
using Akka.Cluster;
using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Runtime.Membership;

/// <summary>
/// Detects that the cluster has split into separate Akka clusters, and decides which side must join the other. Runs
/// inside <see cref="MembershipActor"/>.
/// </summary>
internal sealed class PartitionResolver(Cluster cluster, IActorRef supervisor)
{
    /// <summary>
    /// How long a split must last to count as real. Until gossip spreads, a new member appears to be in another
    /// cluster.
    /// </summary>
    public static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(2);

    /// <summary>When each address was first seen in another partition.</summary>
    private readonly Dictionary<string, TimeSpan> _firstSeenAt = [];

    /// <summary>Joins a partition that runs an older ipvland version, if the split has lasted long enough.</summary>
    public void JoinLegacyWhenSettled(string address, TimeSpan now)
    {
        if (IsSettled(address, now, SettleTime * 2))
            supervisor.Tell(new JoinInstead(Address.Parse(address), IsLegacy: true));
    }

    private bool IsSettled(string address, TimeSpan now, TimeSpan settleTime) =>
        !_firstSeenAt.TryAdd(address, now) && now - _firstSeenAt[address] >= settleTime;

    /// <param name="reachable">The reachable members of this host's own partition.</param>
    public void RemoveRejoined(HashSet<string> reachable, TimeSpan now)
    {
        foreach (
            var address in _firstSeenAt
                .Keys.Where(a => reachable.Contains(a) && now - _firstSeenAt[a] > SettleTime * 2)
                .ToList()
        )
        {
            _firstSeenAt.Remove(address);
        }
    }

    /// <summary>
    /// Decides which of two partitions must join the other. Both sides reach the same result. If only one of two hosts
    /// lists the other as a member, the unlisted host has been removed and rejoins.
    /// </summary>
    /// <param name="isReply">
    /// Whether the peer's report answers our request. Only then does the peer know our Akka instance ID.
    /// </param>
    public void Compare(Address address, MembershipReport own, MembershipReport other, bool isReply, TimeSpan now)
    {
        var isLocalMember = cluster.State.Members.Any(m =>
            m.UniqueAddress == new UniqueAddress(address, other.InstanceId)
        );
        if (!other.IsMember || other.RecipientIsMember)
        {
            if (isReply || !other.IsMember)
                _firstSeenAt.Remove(address.ToString());
            return;
        }

        if ((!isLocalMember && !isReply) || !IsSettled(address.ToString(), now, SettleTime))
            return;
        if (isLocalMember)
            supervisor.Tell(RemovedFromCluster.Instance);
        else if (own.ShouldYieldTo(other))
            supervisor.Tell(new JoinInstead(address));
    }
}
