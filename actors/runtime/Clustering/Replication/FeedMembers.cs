using Akka.Cluster;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Replication;

/// <summary>Finds the member that publishes a feed (data replicated to all hosts), and members with a copy.</summary>
internal sealed class FeedMembers(Cluster cluster)
{
    private readonly ClusterRoster _roster = ClusterRoster.Get(cluster.System);

    public Roster Roster => _roster.Current;

    public void Subscribe(IActorRef subscriber) =>
        cluster.Subscribe(
            subscriber,
            ClusterEvent.InitialStateAsEvents,
            typeof(ClusterEvent.IMemberEvent),
            typeof(ClusterEvent.IReachabilityEvent)
        );

    public void Unsubscribe(IActorRef subscriber) => cluster.Unsubscribe(subscriber);

    public bool IsSelf(Member member) => member.UniqueAddress == cluster.SelfUniqueAddress;

    public IEnumerable<HostId> Hosts => Roster.Peers.Select(p => p.Host).OfType<HostId>();

    /// <summary>
    /// Checks whether the member at this address publishes the given replicated data (feed). Among members that share a
    /// host ID, the publisher is the oldest reachable one (<see cref="Roster.Primaries"/>).
    /// </summary>
    public bool IsWriter(FeedId feed, Address address) => FindWriter(feed)?.Address == address;

    /// <summary>
    /// Picks the member to request missing data from: the feed's publisher, if reachable, for two of every three
    /// attempts, and otherwise each peer in turn.
    /// </summary>
    public Address? SelectSource(FeedId feed, int attempt)
    {
        var peers = GetRecipients().ToList();
        var isWriterTurn = attempt % 3 != 2 || peers.Count == 0;
        if (
            isWriterTurn
            && FindWriter(feed) is { IsReachable: true } writer
            && (peers.Contains(writer.Address) || (writer.IsAgent && Roster.IsSelfMember))
        )
        {
            return writer.Address;
        }

        return peers.Count == 0 ? null : peers[attempt % peers.Count];
    }

    /// <summary>
    /// Returns where this host sends its changes: to all reachable members, or to an agent's uplinks.
    /// </summary>
    public IEnumerable<Address> GetRecipients() =>
        Roster is { IsSelfMember: true } roster
            ? roster
                .Members.Where(m =>
                    m.Id != cluster.SelfUniqueAddress
                    && !m.HasRole(MemberRoles.Service)
                    && m is { IsReachable: true, Status: not (MemberStatus.Down or MemberStatus.Removed) }
                )
                .Select(m => m.Address)
            : _roster.Uplinks;

    private Peer? FindWriter(FeedId feed)
    {
        var roster = Roster;
        return feed.Host is { } host
                ? roster.Primaries.GetValueOrDefault(host) ?? roster.Peers.FirstOrDefault(p => p.Host == host)
            : roster.Leadership is not null ? roster.Leader
            : roster
                .Members.Where(m =>
                    m.HasRole(MemberRoles.Registry)
                    && m.Status is MemberStatus.Up or MemberStatus.Leaving or MemberStatus.Exiting
                )
                .MaxBy(m => m.IsReachable);
    }
}
