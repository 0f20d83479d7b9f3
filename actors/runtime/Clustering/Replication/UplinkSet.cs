using Akka.Cluster;
using Akka.Util;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Replication;

/// <summary>Selects the members that this host requests feeds from. Runs inside <see cref="UplinkActor"/>.</summary>
internal sealed class UplinkSet(
    UniqueAddress self,
    Func<UniqueAddress, Uplink> open,
    Action<Uplink> onClosed,
    TimeProvider clock
)
{
    /// <summary>Both members send everything, so the failure of one delays nothing.</summary>
    private const int UplinksPerAgent = 2;

    /// <summary>Up to this size, members can serve all agents' second links at once.</summary>
    private const int SmallCluster = 25;

    private static readonly TimeSpan SpareDelayPerHost = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan MaxSpareDelay = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan MoveDelayPerHost = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxMoveDelay = TimeSpan.FromMinutes(10);

    private readonly Dictionary<Address, Uplink> _links = [];

    /// <summary>This agent's share of each delay, which spreads the agents' new links.</summary>
    private readonly double _spread = 0.5 + (Random.Shared.NextDouble() / 2);

    /// <summary>Since when this agent has postponed its second link, or null if it does not.</summary>
    private long? _postponedAt = clock.GetTimestamp();
    private bool _hadSpare;

    /// <summary>The links in use. While they work, they outrank the members that this agent prefers.</summary>
    private List<Uplink> _settled = [];

    /// <summary>When to give up the settled links for the preferred members, or null if they are the same.</summary>
    private (long Since, TimeSpan Delay)? _move;
    private Uplink? _source;
    private IReadOnlyCollection<Peer> _last = [];

    /// <summary>The members in the last roster that this agent received, in order of preference.</summary>
    private List<Peer> _candidates = [];

    public IReadOnlyCollection<Uplink> All => _links.Values;

    /// <summary>Whether this agent uses the roster of a link that has failed.</summary>
    public bool IsBridging => _source is null && _last.Count > 0;

    public bool IsMoveDue => _move is var (since, delay) && clock.GetElapsedTime(since) >= delay;

    /// <summary>Whether the wait for a second link has ended.</summary>
    public bool IsSpareDue =>
        _postponedAt is { } since
        && _source is { Peers.Count: var hosts }
        && clock.GetElapsedTime(since) >= GetDelay(SpareDelayPerHost, hosts - SmallCluster, MaxSpareDelay);

    public Uplink? Find(Address member) => _links.GetValueOrDefault(member);

    /// <summary>Returns the link to a member, replacing any link to another instance at its address.</summary>
    public Uplink Open(UniqueAddress member) =>
        Find(member.Address) is { } link && link.Member == member ? link : _links[member.Address] = open(member);

    /// <summary>Opens a link to a member that the search has found, which supersedes the last roster.</summary>
    public void Attach(UniqueAddress member)
    {
        _candidates.RemoveAll(c => c.Address == member.Address && c.Id != member);
        Open(member);
    }

    /// <summary>Links a member to all other members.</summary>
    public void UpdateAsMember(Roster roster)
    {
        (_settled, _move, _postponedAt) = ([], null, null);
        CloseAllExcept([.. roster.Members.Where(m => IsRelay(m) && m.IsReachable).Select(m => Open(m.Id))]);
    }

    /// <summary>
    /// Links an agent to two healthy members. Other links close once those two work.
    /// </summary>
    /// <returns>
    /// The roster to use, which is empty if no member lists this agent. The last one remains while a replacement link
    /// opens, because a search would burden the seeds just when members have failed.
    /// </returns>
    public IReadOnlyCollection<Peer> UpdateAsAgent()
    {
        var working = All.Where(l => l.IsHealthy && l.Peers.Any(p => p.Id == self && p.IsReachable)).ToList();
        working.ForEach(l => l.HasWorked = true);
        SelectSource(working);
        if (_source is not null)
        {
            _candidates =
            [
                .. _source.Peers.Where(p => IsRelay(p) && p.Status != MemberStatus.Joining).OrderBy(GetRank),
            ];
        }

        var wanted = CountWantedLinks(working.Count);
        if (IsMoveDue)
            (_settled, _move) = ([], null);
        var kept = _settled.Intersect(working).Select(l => l.Member).ToList();
        var ranked = _candidates.OrderBy(m => !(m.IsReachable && kept.Contains(m.Id)));
        var chosen = new List<Uplink>();
        foreach (var member in ranked.TakeWhile(_ => chosen.Count(l => l.IsHealthy) < wanted))
            chosen.Add(Open(member.Id));
        if (chosen.Exists(working.Contains) && chosen.TrueForAll(l => !l.IsHealthy || working.Contains(l)))
            Settle(chosen);
        SelectSource(working.Intersect(All)); // a closed link's roster would never be updated
        _hadSpare = working.Intersect(All).Count() >= UplinksPerAgent;
        _last = _source?.Peers ?? (All.Any(l => l.IsOpening) ? _last : []);
        return _last;
    }

    /// <summary>
    /// In a large cluster, many agents start or lose a member together, when the members are busiest. One link is
    /// enough to work, so the second one waits, unless the first may lead to the minority of a partition.
    /// </summary>
    private int CountWantedLinks(int working)
    {
        if (_hadSpare && working < UplinksPerAgent)
            _postponedAt = clock.GetTimestamp();
        if (IsSpareDue)
            _postponedAt = null;
        var reachesMost = 2 * _candidates.Count(m => m.IsReachable) > _candidates.Count;
        return _postponedAt is not null && _source is not null && reachesMost ? 1 : UplinksPerAgent;
    }

    private TimeSpan GetDelay(TimeSpan perHost, int hosts, TimeSpan limit) =>
        TimeSpan.FromTicks(Math.Min(perHost.Ticks * hosts, limit.Ticks)) * _spread;

    /// <summary>
    /// A new link costs two handshakes and a copy of all feeds. When a member joins or returns, its agents therefore
    /// move to it at random times, after the changes that brought it in have ended.
    /// </summary>
    private void Settle(List<Uplink> chosen)
    {
        CloseAllExcept(chosen);
        _settled = chosen;
        _move = _candidates.Take(UplinksPerAgent).All(m => chosen.Exists(l => l.Member == m.Id))
            ? null
            : _move ?? (clock.GetTimestamp(), GetDelay(MoveDelayPerHost, _last.Count, MaxMoveDelay));
    }

    /// <summary>Picks the link whose roster to use. If the members are partitioned, it is on the larger side.</summary>
    private void SelectSource(IEnumerable<Uplink> working) =>
        _source = working.MaxBy(l =>
            (l.IsResponsive, l.Peers.Count(p => p is { IsAgent: false, IsReachable: true }), l == _source)
        );

    private bool IsRelay(Peer peer) => peer is { IsAgent: false, IsStaying: true } && peer.Id != self;

    /// <summary>
    /// Ranks by rendezvous hashing, which spreads agents evenly and moves few when the members change.
    /// </summary>
    private (bool, int) GetRank(Peer member) =>
        (!member.IsReachable, MurmurHash.StringHash($"{self.Address} {member.Address}"));

    private void CloseAllExcept(List<Uplink> kept)
    {
        foreach (var link in All.Except(kept).ToList())
        {
            _links.Remove(link.Member.Address);
            onClosed(link);
        }
    }
}
