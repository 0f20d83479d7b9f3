using Akka.Cluster;
using IpvlanActors.Domain.Clustering;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Replication;

namespace IpvlanActors.Runtime.Clustering.Membership;

/// <summary>Enters a cluster as its founder, a member or an agent. Runs inside <see cref="MembershipActor"/>.</summary>
internal sealed class ClusterJoiner(Cluster cluster, MembershipSettings settings, IActorRef uplink, ILoggingAdapter log)
{
    /// <summary>Akka retries a join only for a limited time.</summary>
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The registry runs only on members. Seeds are members because all hosts connect to them anyway.
    /// </summary>
    private readonly bool _mustBeMember =
        cluster.SelfRoles.Contains(MemberRoles.Registry)
        || settings.Seeds.Take(SearchContacts.MaxSeeds).Contains(cluster.SelfAddress.ToString());

    private (string Address, TimeSpan At)? _attempt;

    /// <summary>The cluster that this host has attached to as an agent, or default if none.</summary>
    public Guid AttachedCluster { get; private set; }

    public void Form(string reason, TimeSpan now)
    {
        if (Join(cluster.SelfAddress.ToString(), now))
            log.Info("forming the cluster on this host: {Why}", reason);
    }

    /// <summary>Joins through a member, or attaches to it if its cluster has enough members.</summary>
    /// <returns>False if this join was already in progress.</returns>
    public bool Enter(string address, MembershipReport member, TimeSpan now)
    {
        if (!member.IsFull || _mustBeMember)
            return Join(address, now);
        AttachedCluster = member.Cluster;
        uplink.Tell(new Attach(new(Address.Parse(address), member.InstanceId)));
        return true;
    }

    /// <returns>False if this join was already in progress.</returns>
    public bool Join(string address, TimeSpan now)
    {
        if (_attempt is { } attempt && attempt.Address == address && now - attempt.At < RetryInterval)
            return false;
        _attempt = (address, now);
        cluster.JoinSeedNodes([Address.Parse(address)]);
        return true;
    }
}
