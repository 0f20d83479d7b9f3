using Akka.Actor;
using Akka.Cluster;
using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>
/// Tracks hosts in other memberships and decides which membership yields. Runs inside <see cref="MembershipActor"/>.
/// </summary>
internal sealed class OtherMemberships(Cluster cluster, IActorRef supervisor)
{
    /// <summary>Allows for gossip delay, so that a joining host is not mistaken for a member elsewhere.</summary>
    public static readonly TimeSpan Settle = TimeSpan.FromSeconds(2);

    /// <summary>When each address was first seen in another membership.</summary>
    private readonly Dictionary<string, TimeSpan> _since = [];

    public bool IsSettled(string address, TimeSpan now, TimeSpan time) =>
        !_since.TryAdd(address, now) && now - _since[address] >= time;

    /// <param name="reached">Members of this host's own membership.</param>
    public void Forget(HashSet<string> reached, TimeSpan now)
    {
        foreach (var back in _since.Keys.Where(a => reached.Contains(a) && now - _since[a] > Settle * 2).ToList())
            _since.Remove(back);
    }

    /// <summary>
    /// Decides which of two memberships yields. Both sides reach the same result. If only one host lists the other as a
    /// member, the unlisted host has been removed and rejoins.
    /// </summary>
    /// <param name="isAnswer">The report is a reply. Only then does its sender know this host's instance.</param>
    public void Compare(Address address, MembershipReport own, MembershipReport other, bool isAnswer, TimeSpan now)
    {
        var isWithUs = cluster.State.Members.Any(m => m.UniqueAddress == new UniqueAddress(address, other.InstanceId));
        if (!other.IsMember || other.CountsYou)
        {
            if (isAnswer || !other.IsMember)
                _since.Remove(address.ToString());
            return;
        }

        if ((!isWithUs && !isAnswer) || !IsSettled(address.ToString(), now, Settle))
            return;
        if (isWithUs)
            supervisor.Tell(Removed.Instance);
        else if (own.GivesWayTo(other))
            supervisor.Tell(new JoinInstead(address));
    }
}
