using Akka.Cluster;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Tests.Unit.Placement;

/// <summary>
/// Models one member's view of Akka.Cluster as a growing set of facts that members copy from each other. As in Akka,
/// the leader changes little while any observer reports a member as unreachable. As in <see cref="ClusterRoster"/>,
/// such a report does not count on a host that has heartbeats from that member.
/// </summary>
internal sealed class SimGossip(SimConnection self)
{
    private const int FailureTimeout = 8 * Ticks.Second;
    private const int WeaklyUpDelay = 2 * Ticks.Second;
    private const int NotUp = 1_000_000;

    private readonly List<Fact> _facts = [];
    private readonly HashSet<int> _known = [];
    private readonly List<Entry> _members = [];
    private readonly HashSet<SimConnection> _removed = [];
    private int _convergedAt;

    /// <summary>The members, or null if they have changed since the last call of <see cref="Peers"/>.</summary>
    private List<Peer>? _peers;

    /// <summary>The connection that formed this Akka cluster, or null before joining.</summary>
    public SimConnection? Founder { get; private set; }

    public MemberStatus? Status => _removed.Contains(self) ? MemberStatus.Removed : Find(self)?.Status;

    public List<Peer> Peers =>
        _peers ??= [
            .. _members.Select(m =>
                m.Connection.Peer with
                {
                    Status = m.Status,
                    Order = m.Order,
                    IsReachable = m.Connection == self || m.IsReachable || m.IsHeard,
                }
            ),
        ];

    private PlacementWorld World => self.World;

    public void Form()
    {
        Founder = self;
        Tell(self, MemberStatus.Up);
    }

    /// <summary>Handles a join request. A host's earlier instance must be removed first.</summary>
    /// <returns>Whether to welcome the host.</returns>
    public bool Admit(SimConnection joiner)
    {
        if (
            Status is not (MemberStatus.Up or MemberStatus.WeaklyUp or MemberStatus.Joining)
            || _removed.Contains(joiner)
        )
        {
            return false;
        }

        if (_members.Find(m => m.Connection.Machine == joiner.Machine && m.Connection != joiner) is { } earlier)
        {
            Observe(earlier, isReachable: false);
            Tell(earlier.Connection, MemberStatus.Down);
            return false;
        }

        Tell(joiner, MemberStatus.Joining);
        return true;
    }

    /// <summary>Returns whether a connection was removed. Akka then quarantines it.</summary>
    public bool HasRemoved(SimConnection connection) => _removed.Contains(connection);

    public void OnWelcome(SimGossip member)
    {
        if (Founder is not null)
            return;
        (Founder, _convergedAt) = (member.Founder, World.Now);
        member._facts.ForEach(Learn);
    }

    public void Leave() => Tell(self, MemberStatus.Leaving);

    public void Down(Func<Peer, bool> isDown)
    {
        foreach (var peer in Peers.Where(isDown).ToList())
            Tell(_members.Find(m => m.Connection.Peer.Id == peer.Id)!.Connection, MemberStatus.Down);
    }

    public void Tick()
    {
        for (var i = 0; i < _members.Count; i++)
        {
            var (entry, other) = (_members[i], _members[i].Connection);
            if (other == self)
                continue;
            if (other.IsOpen && World.Exchange(self.Machine, other.Machine))
            {
                (entry.HeardAt, _peers) = (World.Now, entry.IsHeard ? _peers : null);
                entry.IsHeard = true;
                if (other.Gossip.Find(self) is not null && World.Random.Next(2) == 0)
                    Pull(entry);
            }

            Observe(entry, World.Now - entry.HeardAt < FailureTimeout);
        }

        if (World.Now % 2 == 0 && _members.Exists(m => m.Status != MemberStatus.Up))
            Lead();
        else if (World.Now % 2 == 0)
            _convergedAt = World.Now;
    }

    private static int Rank(MemberStatus status) => status == MemberStatus.WeaklyUp ? 1 : 2 * (int)status;

    private Entry? Find(SimConnection connection)
    {
        foreach (var member in _members)
        {
            if (member.Connection == connection)
                return member;
        }

        return null;
    }

    private void Pull(Entry entry)
    {
        var other = entry.Connection;
        for (; entry.Copied < other.Gossip._facts.Count; entry.Copied++)
            Learn(other.Gossip._facts[entry.Copied]);
        if (self.IsAdmitted && other.IsAdmitted && other.Daemon.Catalogue.Cluster == self.Daemon.Host.Cluster?.Id)
            self.Daemon.Receive(other.Daemon.Catalogue);
    }

    private void Lead()
    {
        var active = _members.FindAll(m => m.Status != MemberStatus.Down && (m.Connection == self || m.IsReachable));
        if (active.MinBy(m => (!IsFull(m), m.Connection.Machine.Number))?.Connection != self)
            return;
        var hasConverged = _members.TrueForAll(m =>
            m.Status is MemberStatus.Down or MemberStatus.Exiting
            || (
                m.Observations.All(o => o.Value.IsReachable || Find(o.Key)?.Status == MemberStatus.Down)
                && (!IsFull(m) || (m.Connection.IsOpen && m.Connection.Gossip._facts.Count == _facts.Count))
            )
        );
        _convergedAt = hasConverged ? World.Now : _convergedAt;
        foreach (var member in _members.ToList())
        {
            Tell(
                member.Connection,
                (hasConverged, member.Status) switch
                {
                    (true, MemberStatus.Joining or MemberStatus.WeaklyUp) => MemberStatus.Up,
                    (true, MemberStatus.Leaving) => MemberStatus.Exiting,
                    (true, MemberStatus.Exiting) => MemberStatus.Removed,
                    (true, MemberStatus.Down) when !member.IsReachable => MemberStatus.Removed,
                    (false, MemberStatus.Joining) when World.Now - _convergedAt >= WeaklyUpDelay =>
                        MemberStatus.WeaklyUp,
                    _ => member.Status,
                }
            );
        }

        static bool IsFull(Entry member) => member.Status is MemberStatus.Up or MemberStatus.Leaving;
    }

    private void Observe(Entry member, bool isReachable)
    {
        if (!isReachable && member.IsHeard)
            (member.IsHeard, _peers) = (false, null);
        if (isReachable != (member.Observations.GetValueOrDefault(self)?.IsReachable ?? true))
            Learn(new(World.NextNumber(), member.Connection, default, self, isReachable));
    }

    private void Tell(SimConnection subject, MemberStatus status)
    {
        if (!_removed.Contains(subject) && (Find(subject) is not { } known || Rank(status) > Rank(known.Status)))
            Learn(new(World.NextNumber(), subject, status));
    }

    private void Learn(Fact fact)
    {
        if (!_known.Add(fact.Number))
            return;
        _facts.Add(fact);
        if (_removed.Contains(fact.Subject))
            return;
        _peers = null;
        if (Find(fact.Subject) is not { } entry)
        {
            _members.Add(
                entry = new(fact.Subject) { HeardAt = World.Now, Order = NotUp + fact.Subject.Machine.Number }
            );
        }

        if (fact.Observer is { } observer)
        {
            if (!_removed.Contains(observer) && !(entry.Observations.GetValueOrDefault(observer)?.Number > fact.Number))
                entry.Observations[observer] = fact;
        }
        else if (fact.Status == MemberStatus.Removed)
        {
            _members.Remove(entry);
            _removed.Add(fact.Subject);
            _members.ForEach(m => m.Observations.Remove(fact.Subject));
        }
        else
        {
            entry.Status = Rank(fact.Status) > Rank(entry.Status) ? fact.Status : entry.Status;
            entry.Order = fact.Status == MemberStatus.Up ? Math.Min(entry.Order, fact.Number) : entry.Order;
        }
    }

    /// <summary>A member's new status or, if there is an observer, its reachability from there.</summary>
    private sealed record Fact(
        int Number,
        SimConnection Subject,
        MemberStatus Status,
        SimConnection? Observer = null,
        bool IsReachable = true
    );

    private sealed class Entry(SimConnection connection)
    {
        public SimConnection Connection => connection;

        public Dictionary<SimConnection, Fact> Observations { get; } = [];

        public MemberStatus Status { get; set; }

        public long Order { get; set; }

        public int HeardAt { get; set; }

        public bool IsHeard { get; set; }

        /// <summary>The number of this member's facts that have been copied.</summary>
        public int Copied { get; set; }

        public bool IsReachable => Observations.Values.All(o => o.IsReachable);
    }
}
