using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Runtime.Protocol;

namespace IpvlanActors.Runtime.Feeds;

/// <summary>Finds the member that publishes a feed (data replicated to all hosts), and members with a copy.</summary>
internal sealed class FeedMembers(Cluster cluster)
{
    public void Subscribe(IActorRef subscriber) =>
        cluster.Subscribe(
            subscriber,
            ClusterEvent.InitialStateAsEvents,
            typeof(ClusterEvent.IMemberEvent),
            typeof(ClusterEvent.ReachableMember)
        );

    public void Unsubscribe(IActorRef subscriber) => cluster.Unsubscribe(subscriber);

    public bool IsSelf(Member member) => member.UniqueAddress == cluster.SelfUniqueAddress;

    public bool Contains(HostId host) => cluster.State.Members.Any(m => MemberRoles.GetHostId(m) == host);

    /// <summary>
    /// Checks whether the member at this address publishes the given replicated data (feed). Among members that share a
    /// host ID, the publisher is the oldest reachable one (<see cref="MemberRoles.GetPrimaryMembers"/>).
    /// </summary>
    public bool IsWriter(FeedId feed, Address address) => FindWriter(feed)?.Address == address;

    /// <summary>
    /// Picks the member to request missing data from: the feed's publisher, if reachable, for two of every three
    /// attempts, and otherwise each peer in turn.
    /// </summary>
    public Member? SelectSource(FeedId feed, int attempt)
    {
        var peers = GetReachablePeers().ToList();
        if (peers.Count == 0)
            return null;
        var writer = FindWriter(feed) is { } w ? peers.Find(m => m.UniqueAddress == w.UniqueAddress) : null;
        return writer is not null && attempt % 3 != 2 ? writer : peers[attempt % peers.Count];
    }

    public IEnumerable<Member> GetReachablePeers()
    {
        var state = cluster.State;
        return state.Members.Where(m =>
            !IsSelf(m)
            && !m.HasRole(MemberRoles.Service)
            && m.Status is not (MemberStatus.Down or MemberStatus.Removed)
            && !state.Unreachable.Contains(m)
        );
    }

    private Member? FindWriter(FeedId feed)
    {
        var state = cluster.State;
        Member? writer = null;
        foreach (var member in state.Members)
        {
            var isWriter = feed.Host is { } host
                ? MemberRoles.GetHostId(member) == host
                : member.HasRole(MemberRoles.Registry)
                    && member.Status is MemberStatus.Up or MemberStatus.Leaving or MemberStatus.Exiting;
            if (isWriter && (writer is null || Precedes(member, writer, state.Unreachable)))
                writer = member;
        }

        return writer;
    }

    private static bool Precedes(Member candidate, Member other, ImmutableHashSet<Member> unreachable) =>
        unreachable.Contains(candidate) == unreachable.Contains(other)
            ? candidate.IsOlderThan(other)
            : unreachable.Contains(other);
}
