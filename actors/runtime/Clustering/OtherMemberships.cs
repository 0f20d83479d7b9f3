using Akka.Actor;
using Akka.Cluster;
using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>
/// Hosts that are members of another membership than this one, and which of the two gives way. Lives inside
/// <see cref="MembershipActor"/>.
/// </summary>
internal sealed class OtherMemberships(Cluster cluster, IActorRef supervisor)
{
    /// <summary>
    /// Gossip takes a moment: a host that is just joining is told apart from one that is a member elsewhere.
    /// </summary>
    public static readonly TimeSpan Settle = TimeSpan.FromSeconds(2);

    /// <summary>Since when each address has a host that is a member elsewhere.</summary>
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
    /// Of two memberships one gives way, and both sides come to the same end about which. Where one side counts the
    /// other and not the other way round, the one that is not counted has been removed, and joins again.
    /// </summary>
    /// <param name="isAnswer">Only who was asked knows which instance of this host it speaks to.</param>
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
