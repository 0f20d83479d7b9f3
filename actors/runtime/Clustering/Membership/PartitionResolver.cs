using Akka.Cluster;
using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Runtime.Clustering.Membership;

/// <summary>
/// Detects that the cluster has split into separate Akka clusters, and decides which side must join the other. Runs
/// inside <see cref="MembershipActor"/>.
/// </summary>
/// <param name="findMember">Returns an instance's status in this host's Akka cluster, or null if it has none.</param>
internal sealed class PartitionResolver(Func<UniqueAddress, MemberStatus?> findMember, IActorRef supervisor)
{
    /// <summary>
    /// How long a split must last to count as real. Until gossip spreads, a new member appears to be in another
    /// cluster.
    /// </summary>
    public static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(2);

    /// <summary>Replaces that time if one host lists the other, which slow gossip explains more often.</summary>
    public static readonly TimeSpan OneSidedSettleTime = TimeSpan.FromSeconds(6);

    /// <summary>How long one member's confirmation outweighs the denial of another, whose gossip may lag.</summary>
    private static readonly TimeSpan ConfirmationLifetime = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan RivalLifetime = TimeSpan.FromSeconds(10);

    /// <summary>When each address was first seen in another partition.</summary>
    private readonly Dictionary<string, TimeSpan> _firstSeenAt = [];

    /// <summary>When each of those addresses last reported that it is in another partition.</summary>
    private readonly Dictionary<string, TimeSpan> _lastSeenAt = [];

    /// <summary>The hosts that may be in a partition that outranks this one, and the time of the last sign.</summary>
    private readonly Dictionary<string, TimeSpan> _rivals = [];

    /// <summary>When a member last replied that this host is a member too, or null.</summary>
    private TimeSpan? _confirmedAt;

    /// <summary>The hosts to query in every round, whether or not this member looks for missing hosts.</summary>
    public IEnumerable<string> Rivals => _rivals.Keys;

    /// <summary>
    /// The host whose partition this one is about to join, or null. Reports refer to it, so that the other members
    /// move concurrently.
    /// </summary>
    public string? Winner { get; private set; }

    /// <param name="reachable">The reachable members of this host's own partition.</param>
    public void Expire(HashSet<string> reachable, TimeSpan now)
    {
        foreach (var (address, firstSeenAt) in _firstSeenAt)
        {
            var lastSeenAt = _lastSeenAt.GetValueOrDefault(address, firstSeenAt);
            if (reachable.Contains(address) && now - lastSeenAt > SettleTime * 2)
                Forget(address);
        }

        foreach (var (address, _) in _rivals.Where(r => now - r.Value > RivalLifetime))
            RemoveRival(address);
    }

    /// <summary>
    /// Decides which of two partitions must join the other. Both sides reach the same result. If only one of two hosts
    /// lists the other as a member, the unlisted host has usually been removed and rejoins.
    /// </summary>
    /// <remarks>
    /// A partition can also list a member of the other one for ever, because that host still answers heartbeats: it was
    /// not removed during the split, or both sides admitted it. Two such hosts name different registries.
    /// </remarks>
    /// <param name="sentAt">
    /// When the query was sent, or null if the report is unsolicited. Only a query tells the peer our Akka instance ID.
    /// </param>
    /// <returns>Whether to query the peer, because an unsolicited report suggests that this host was removed.</returns>
    public bool Compare(Address address, MembershipReport own, MembershipReport other, TimeSpan? sentAt, TimeSpan now)
    {
        var (peer, listed) = (address.ToString(), findMember(new(address, other.InstanceId)));
        if (listed is not null && other is { IsMember: true, RecipientIsMember: true })
        {
            _confirmedAt = sentAt is null ? _confirmedAt : now;
            foreach (var referral in other.Referrals)
                _rivals[referral] = now;
        }

        var isOutranked = own.Cluster == other.Cluster && other.Outranks(own);
        var losesToOtherRegistry = isOutranked && (own.Registry != other.Registry || own.Registry == default);
        if (!other.IsMember || (other.RecipientIsMember && (listed is not null || !losesToOtherRegistry)))
        {
            if (sentAt is not null || !other.IsMember)
                Forget(peer);
            return false;
        }

        if (_firstSeenAt.ContainsKey(peer))
            _lastSeenAt[peer] = now;
        if (isOutranked)
            _rivals[peer] = now;
        else
            RemoveRival(peer);

        // A downed peer would get a query that denies its membership, and respond with a query of its own.
        if (sentAt is null)
            return listed is not (null or MemberStatus.Down);

        var isSuperseded = isOutranked && other.Term > own.Term;
        var isEvident = !other.RecipientIsMember && (listed is null || isSuperseded);
        if (isOutranked && (isEvident || isSuperseded))
            Winner = peer;

        // A slow peer's replies can describe the time before this host joined, so only a later query confirms a split.
        _firstSeenAt.TryAdd(peer, now);
        var duration = sentAt - _firstSeenAt[peer];
        if (duration < SettleTime)
            return false;
        var isConfirmed = now - _confirmedAt < ConfirmationLifetime;
        if (isEvident ? own.ShouldYieldTo(other) : losesToOtherRegistry && duration >= OneSidedSettleTime)
            supervisor.Tell(new JoinInstead(address));
        else if (listed is not null && !isConfirmed)
            supervisor.Tell(new RemovedFromCluster());
        return false;
    }

    private void Forget(string address)
    {
        _firstSeenAt.Remove(address);
        _lastSeenAt.Remove(address);
        RemoveRival(address);
    }

    private void RemoveRival(string address)
    {
        _rivals.Remove(address);
        if (Winner == address)
            Winner = null;
    }
}
