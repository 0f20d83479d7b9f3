using Akka.Cluster;
using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Runtime.Clustering.Protocol;

/// <summary>Published in the cluster actor system when the roster changes other than through Akka.Cluster.</summary>
internal sealed record RosterChanged;

/// <summary>
/// Provides the current <see cref="Roster"/>, so that other code need not distinguish members from agents. A member
/// combines Akka's cluster state with the list of agents. An agent uses the roster that a member relays.
/// </summary>
internal sealed class ClusterRoster(ActorSystem system) : IExtension
{
    private readonly Cluster _cluster = Cluster.Get(system);
    private readonly Lock _lock = new();
    private ImmutableArray<Peer> _agents = [];
    private ImmutableArray<Peer> _relayed = [];
    private ClusterEvent.CurrentClusterState? _state;
    private Roster? _roster;
    private Leadership? _leadership;

    /// <summary>The members that this host is attached to while it is an agent.</summary>
    public ImmutableArray<Address> Uplinks { get; set; } = [];

    /// <summary>The current roster. The instance changes only when its content does.</summary>
    public Roster Current
    {
        get
        {
            lock (_lock)
            {
                if (_cluster.State is var state && ReferenceEquals(state, _state))
                    return _roster!;
                _state = state;
                var next = new Roster(GetPeers(state), _cluster.SelfUniqueAddress, _leadership);
                return _roster = _roster?.Peers.SequenceEqual(next.Peers) == true ? _roster : next;
            }
        }
    }

    public static ClusterRoster Get(ActorSystem system) => new Provider().Apply(system);

    public void SetLeadership(Leadership? leadership)
    {
        lock (_lock)
        {
            if (leadership == _leadership)
                return;
            (_leadership, _state, _roster) = (leadership, null, null);
        }

        system.EventStream.Publish(new RosterChanged());
    }

    public void SetAgents(ImmutableArray<Peer> agents) => Set(agents, []);

    /// <summary>
    /// Sets an agent's roster. Its agents also serve as the initial list if this host becomes a member.
    /// </summary>
    public void SetRelayed(ImmutableArray<Peer> peers) => Set(peers.RemoveAll(p => !p.IsAgent), peers);

    private void Set(ImmutableArray<Peer> agents, ImmutableArray<Peer> relayed)
    {
        lock (_lock)
            (_agents, _relayed, _state) = (agents, relayed, null);
        system.EventStream.Publish(new RosterChanged());
    }

    private IEnumerable<Peer> GetPeers(ClusterEvent.CurrentClusterState state)
    {
        if (state.Members.IsEmpty)
            return _relayed;
        var addresses = state.Members.Select(m => m.Address).ToHashSet();
        return state
            .Members.Select(m =>
                Peer.From(m, state.Members.Count(o => o.IsOlderThan(m))) with
                {
                    IsReachable = !state.Unreachable.Contains(m),
                }
            )
            .Concat(_agents.Where(a => !addresses.Contains(a.Address)));
    }

    private sealed class Provider : ExtensionIdProvider<ClusterRoster>
    {
        public override ClusterRoster CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
