using Akka.Cluster;
using Akka.Util;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Replication;

/// <summary>Selects the members that this host requests feeds from. Runs inside <see cref="UplinkActor"/>.</summary>
internal sealed class UplinkSet(UniqueAddress self, Func<UniqueAddress, Uplink> open, Action<Uplink> onClosed)
{
    /// <summary>Both members send everything, so the failure of one delays nothing.</summary>
    private const int UplinksPerAgent = 2;

    private readonly Dictionary<Address, Uplink> _links = [];
    private Uplink? _source;
    private IReadOnlyCollection<Peer> _last = [];

    /// <summary>The members in the last roster that this agent received, in order of preference.</summary>
    private List<Peer> _candidates = [];

    public IReadOnlyCollection<Uplink> All => _links.Values;

    /// <summary>Whether this agent uses the roster of a link that has failed.</summary>
    public bool IsBridging => _source is null && _last.Count > 0;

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
    public void UpdateAsMember(Roster roster) =>
        CloseAllExcept([.. roster.Members.Where(m => IsRelay(m) && m.IsReachable).Select(m => Open(m.Id))]);

    /// <summary>
    /// Links an agent to the two healthy members that it prefers. Other links close once those two work.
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

        var preferred = new List<Uplink>();
        foreach (var member in _candidates.TakeWhile(_ => preferred.Count(l => l.IsHealthy) < UplinksPerAgent))
            preferred.Add(Open(member.Id));
        if (preferred.Exists(working.Contains) && preferred.TrueForAll(l => !l.IsHealthy || working.Contains(l)))
            CloseAllExcept(preferred);
        SelectSource(working.Intersect(All)); // a closed link's roster would never be updated
        _last = _source?.Peers ?? (All.Any(l => l.IsOpening) ? _last : []);
        return _last;
    }

    /// <summary>Picks the link whose roster to use. If the members are partitioned, it is on the larger side.</summary>
    private void SelectSource(IEnumerable<Uplink> working) =>
        _source = working.MaxBy(l =>
            (l.IsResponsive, l.Peers.Count(p => p is { IsAgent: false, IsReachable: true }), l == _source)
        );

    private bool IsRelay(Peer peer) =>
        peer is { IsAgent: false, IsStaying: true } && peer.Id != self && peer.Supports(Capability.Relaying);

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
