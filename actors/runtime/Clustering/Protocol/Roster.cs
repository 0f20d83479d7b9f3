using Akka.Cluster;
using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Runtime.Clustering.Protocol;

/// <summary>A snapshot of the cluster's members and agents. It is empty while this host is in no cluster.</summary>
internal sealed class Roster
{
    private readonly Dictionary<HostId, Peer> _primaries = [];

    public Roster(IEnumerable<Peer> peers, UniqueAddress self, Leadership? leadership = null)
    {
        Leadership = leadership;
        Peers = [.. peers.OrderBy(p => p.Order).ThenBy(p => p.Id.Uid)];
        Members = Peers.RemoveAll(p => p.IsAgent);
        Self = Peers.FirstOrDefault(p => p.Id == self);
        foreach (var peer in Peers.Where(p => p is { IsReachable: true, Host: not null }))
            _primaries.TryAdd(peer.Host!.Value, peer);
    }

    /// <summary>All members and agents, oldest first.</summary>
    public ImmutableArray<Peer> Peers { get; }

    /// <summary>The Akka.Cluster members, oldest first.</summary>
    public ImmutableArray<Peer> Members { get; }

    public Peer? Self { get; }

    public bool IsSelfMember => Self is { IsAgent: false };

    public bool HasAgents => Peers.Length > Members.Length;

    /// <summary>
    /// The peer that represents each reachable host. If several share an ID (a copied data directory, or a stale member
    /// at a previous address), all hosts pick the oldest.
    /// </summary>
    public IReadOnlyDictionary<HostId, Peer> Primaries => _primaries;

    /// <summary>The voters and their last known leader, or null if the cluster has no voters.</summary>
    public Leadership? Leadership { get; }

    /// <summary>The member that runs the registry, or null if it is absent or unreachable.</summary>
    public Peer? Registry => (Leadership is null ? Oldest : Leader) is { IsReachable: true } registry ? registry : null;

    /// <summary>
    /// The oldest member with the registry role. Akka's "role leader" has the lowest address instead.
    /// </summary>
    public Peer? Oldest =>
        Members.FirstOrDefault(m =>
            m.HasRole(MemberRoles.Registry) && m.Status is MemberStatus.Up or MemberStatus.Leaving
        );

    /// <summary>The promotions that members announce.</summary>
    public IEnumerable<Promotion> Promotions => Members.Select(MemberRoles.GetPromotion).OfType<Promotion>();

    /// <summary>The member that leads the voters, or null.</summary>
    public Peer? Leader =>
        Members.FirstOrDefault(m =>
            m.Id.Uid == Leadership?.Instance && (m.IsStaying || m.Status == MemberStatus.Leaving)
        );

    /// <summary>
    /// Makes an agent younger than the peer that already represents its host at another address. An agent reports its
    /// own start time, so a copied host with a slow clock would otherwise displace the original.
    /// </summary>
    public Peer RankBehindPrimary(Peer agent) =>
        agent is { IsAgent: true, Host: { } host }
        && _primaries.TryGetValue(host, out var primary)
        && primary.Address != agent.Address
        && agent.IsOlderThan(primary)
            ? agent with
            {
                Order = Math.Max(primary.Order + 1, int.MaxValue),
            }
            : agent;

    /// <summary>Returns the older peer that represents the same host, or null.</summary>
    public Peer? FindOlderDuplicate(Peer peer) =>
        peer.Host is { } host && _primaries.TryGetValue(host, out var primary) && primary.IsOlderThan(peer)
            ? primary
            : null;
}
