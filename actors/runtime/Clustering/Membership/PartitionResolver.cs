using Akka.Cluster;
using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Runtime.Clustering.Membership;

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

    /// <summary>How long one member's confirmation outweighs the denial of another, whose gossip may lag.</summary>
    private static readonly TimeSpan ConfirmationLifetime = TimeSpan.FromSeconds(10);

    /// <summary>When each address was first seen in another partition.</summary>
    private readonly Dictionary<string, TimeSpan> _firstSeenAt = [];

    /// <summary>When each of those addresses last reported that it is in another partition.</summary>
    private readonly Dictionary<string, TimeSpan> _lastSeenAt = [];

    /// <summary>When a member last replied that this host is a member too, or null.</summary>
    private TimeSpan? _confirmedAt;

    /// <param name="reachable">The reachable members of this host's own partition.</param>
    public void RemoveRejoined(HashSet<string> reachable, TimeSpan now)
    {
        foreach (
            var address in _firstSeenAt
                .Keys.Where(a =>
                    reachable.Contains(a) && now - _lastSeenAt.GetValueOrDefault(a, _firstSeenAt[a]) > SettleTime * 2
                )
                .ToList()
        )
        {
            Forget(address);
        }
    }

    /// <summary>
    /// Decides which of two partitions must join the other. Both sides reach the same result. If only one of two hosts
    /// lists the other as a member, the unlisted host has been removed and rejoins.
    /// </summary>
    /// <param name="sentAt">
    /// When the query was sent, or null if the report is unsolicited. Only a query tells the peer our Akka instance ID.
    /// </param>
    /// <returns>Whether to query the peer, because an unsolicited report suggests that this host was removed.</returns>
    public bool Compare(Address address, MembershipReport own, MembershipReport other, TimeSpan? sentAt, TimeSpan now)
    {
        var listed = cluster.State.Members.FirstOrDefault(m =>
            m.UniqueAddress == new UniqueAddress(address, other.InstanceId)
        );
        if (listed is not null && sentAt is not null && other.RecipientIsMember)
            _confirmedAt = now;
        if (!other.IsMember || other.RecipientIsMember)
        {
            if (sentAt is not null || !other.IsMember)
                Forget(address.ToString());
            return false;
        }

        if (_firstSeenAt.ContainsKey(address.ToString()))
            _lastSeenAt[address.ToString()] = now;

        // A downed peer would get a query that denies its membership, and respond with a query of its own.
        if (sentAt is null)
            return listed is { Status: not MemberStatus.Down };

        // A slow peer's replies can describe the time before this host joined, so only a later query confirms a split.
        if (_firstSeenAt.TryAdd(address.ToString(), now) || sentAt - _firstSeenAt[address.ToString()] < SettleTime)
            return false;
        if (listed is not null && now - _confirmedAt < ConfirmationLifetime)
            return false;
        if (listed is not null)
            supervisor.Tell(new RemovedFromCluster());
        else if (own.ShouldYieldTo(other))
            supervisor.Tell(new JoinInstead(address));
        return false;
    }

    private void Forget(string address)
    {
        _firstSeenAt.Remove(address);
        _lastSeenAt.Remove(address);
    }
}
