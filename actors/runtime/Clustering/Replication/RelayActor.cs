using Akka.Cluster;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Replication;

/// <summary>
/// Serves a member's feeds and roster to its agents, and its list of agents to the other members. It does nothing until
/// the first request, so a cluster without agents has no relay traffic.
/// </summary>
/// <param name="store">This host's copies of all feeds.</param>
internal sealed class RelayActor(
    NodeContext node,
    Latest<SortedMap<FeedId, Feed>> store,
    IActorRef feeds,
    IActorRef uplink,
    RegistrationLease lease
) : UntypedActor, IWithTimers
{
    public const string Name = "relay";

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ClusterRoster _roster = ClusterRoster.Get(Context.System);
    private readonly RelayTiming _timing = new(Cluster.Get(Context.System));
    private readonly Dictionary<Address, Session> _sessions = [];
    private readonly RecentNotices _notices = new(node.Clock);
    private readonly AgentTable _table = new();
    private readonly RelayPacing _pacing = new();
    private readonly FeedDifferences _differences = new();
    private readonly PeerFeed _rosterFeed = new();
    private readonly PeerFeed _agentsFeed = new();
    private ImmutableArray<Peer> _listedByOthers = [];
    private long _publishedAt;
    private long _endpointsPublishedAt;
    private SortedMap<FeedId, Feed> _seen = SortedMap<FeedId, Feed>.Empty;
    private SortedMap<FeedId, Feed> _forAgents = SortedMap<FeedId, Feed>.Empty;
    private SortedMap<FeedId, Feed> _forMembers = SortedMap<FeedId, Feed>.Empty;
    private bool _isAdmitted;
    private bool _isServing;
    private bool _havePeersChanged;

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>The attached agents, including those that have recently announced that they are stopping.</summary>
    private IEnumerable<Peer> Agents => _sessions.Values.Select(s => s.Caller).Where(c => c.IsAgent);

    private IEnumerable<Session> MembersFirst => _sessions.Values.OrderBy(s => s.Caller.IsAgent);

    protected override void PostStop()
    {
        _cluster.Unsubscribe(Self);
        Broadcast(new RelayGone(_cluster.SelfUniqueAddress.Uid), includeMembers: true);
    }

    /// <summary>Skips <see cref="PostStop"/>, because callers never return to a relay that has stopped.</summary>
    protected override void PreRestart(Exception reason, object message)
    {
        _cluster.Unsubscribe(Self);
        if (_isAdmitted)
            Self.Tell(new Admitted());
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Admitted:
                _isAdmitted = true;
                break;
            case RelayRequest request
                when request.RelayInstanceId != _cluster.SelfUniqueAddress.Uid || _cluster.IsTerminated:
                Sender.Tell(new RelayGone(request.RelayInstanceId));
                break;
            case RelayRequest request:
                if (_isAdmitted && _roster.Current.IsSelfMember && request.Caller.Address == Sender.Path.Address)
                    OnRequest(request with { Caller = _roster.Current.RankBehindPrimary(request.Caller) });
                break;
            case AgentsListed listed:
                _listedByOthers = listed.Agents;
                OnPeersChanged();
                break;
            case DropAgent drop:
                _table.Remove(drop.Agent);
                _roster.SetAgents([.. _table.Agents]);
                OnPeersChanged();
                break;
            case ClusterEvent.IClusterDomainEvent:
                OnPeersChanged();
                break;
            case FailureNotice notice when _notices.TryAdd(notice.Host):
                Broadcast(notice, includeMembers: true);
                uplink.Tell(notice);
                break;
            case NotifyAgents notify when _notices.TryAdd(notify.Notice.Host):
                Broadcast(notify.Notice, includeMembers: false);
                break;
            case FailureNotice or NotifyAgents:
                break;
            case Signal.FeedsChanged:
                store.NextChange.PipeTo(Self, success: () => Signal.FeedsChanged);
                OnFeedsChanged(store.Current);
                break;
            case Signal.Heartbeat:
                OnHeartbeatDue();
                OnPeersChanged();
                break;
            case Signal.PublishEndpoints:
                _endpointsPublishedAt = node.Clock.GetTimestamp();
                Publish();
                break;
            case Signal.Publish:
                Publish();
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void OnRequest(RelayRequest request)
    {
        if (!_isServing)
            StartServing();
        if (UpdateSession(request))
            OnPeersChanged();
        if (request.Caller is { IsAgent: true, Host: { } host })
        {
            OnAgentDigest(FeedId.Routes(host), request.Routes);
            OnAgentDigest(FeedId.Endpoints(host), request.Endpoints);
        }
    }

    private void OnAgentDigest(FeedId feed, FeedDigest digest)
    {
        if (digest.CompareTo(store.Current.GetValueOrDefault(feed, Feed.Empty).Digest) > 0)
            feeds.Tell(new AgentDigest(feed, digest));
    }

    private void OnFeedsChanged(SortedMap<FeedId, Feed> current)
    {
        var changed = current.ChangedSince(_seen);
        _seen = current;
        if (changed.Any(id => !id.IsEndpoints))
            Schedule(Signal.Publish, _pacing.Pause, _publishedAt);
        if (changed.Any(id => id.IsEndpoints))
            Schedule(Signal.PublishEndpoints, _pacing.GetEndpointPause(_sessions.Count), _endpointsPublishedAt);
    }

    private void StartServing()
    {
        _isServing = true;
        uplink.Tell(new AgentsPresent());
        _cluster.Subscribe(
            Self,
            ClusterEvent.InitialStateAsEvents,
            typeof(ClusterEvent.IMemberEvent),
            typeof(ClusterEvent.IReachabilityEvent)
        );
        Timers.StartPeriodicTimer(Signal.Heartbeat, Signal.Heartbeat, _cluster.Settings.HeartbeatInterval);
        Self.Tell(Signal.FeedsChanged);
    }

    private void OnPeersChanged()
    {
        _havePeersChanged = true;
        Schedule(Signal.Publish, _pacing.Pause, _publishedAt);
    }

    private void Schedule(Signal signal, TimeSpan pause, long since)
    {
        if (Timers.IsTimerActive(signal))
            return;
        var remaining = pause - node.Clock.GetElapsedTime(since);
        Timers.StartSingleTimer(signal, signal, remaining > TimeSpan.Zero ? remaining : TimeSpan.Zero);
    }

    private void Publish()
    {
        if (_havePeersChanged)
        {
            _havePeersChanged = false;
            var roster = _roster.Current;
            if (_table.Update(Agents.Concat(_listedByOthers), agent => IsExpected(agent, roster)))
                _roster.SetAgents([.. _table.Agents]);
            _agentsFeed.Write(Agents);
            _rosterFeed.Write(_roster.Current.Peers);
        }

        if (!SendChanges())
            return;
        _pacing.OnSent(node.Clock.GetElapsedTime(_publishedAt));
        _publishedAt = node.Clock.GetTimestamp();
    }

    /// <summary>
    /// Returns whether to keep listing an unreachable agent. If its host ID is in use at another address, only the
    /// registry's host keeps it, because the registry must decide whether the host has moved or was copied.
    /// </summary>
    private bool IsExpected(Peer agent, Roster roster) =>
        agent.Host is { } host
        && node.ReadModels.Catalogue.Current.Hosts.ContainsKey(host)
        && (
            !roster.Primaries.TryGetValue(host, out var primary)
            || primary == agent
            || (primary.Address != agent.Address && roster.Registry == roster.Self)
        );

    /// <returns>Whether the caller is new or has changed.</returns>
    private bool UpdateSession(RelayRequest request)
    {
        var session = _sessions.GetValueOrDefault(request.Caller.Address);
        var isNew = session?.Caller != request.Caller;
        if (session is null || isNew)
        {
            var sender = new RelaySender(Random.Shared.NextInt64(long.MaxValue / 2), _differences);
            session = new(request.Caller, sender, _timing.StartDetector(request.Caller.Address));
            _sessions[request.Caller.Address] = session;
        }

        if (!isNew && session.SentAt != 0)
            _pacing.OnAcknowledged(node.Clock.GetElapsedTime(session.SentAt));
        session.ReplyTo = request.Caller.IsStaying ? Sender : ActorRefs.Nobody;
        session.Detector.HeartBeat();
        // Retries that queued up while the connection was opening arrive together, and need only one reply.
        if (session.Sender.OnRequest(request.Acknowledged) is not { } lost)
            Send(session, isHeartbeatDue: false);
        else if (node.Clock.GetElapsedTime(session.SentAt) >= _timing.Heartbeat / 2)
            Send(session, lost);
        return isNew;
    }

    /// <summary>Sends changes to the waiting callers. Members get the catalogue directly from the registry.</summary>
    /// <returns>Whether anything other than endpoints changed.</returns>
    private bool SendChanges()
    {
        var all = store.Current;
        var forAgents = all.SetItem(FeedId.Roster, _rosterFeed.Feed);
        var hasChanged = forAgents.ChangedSince(_forAgents).Any(id => !id.IsEndpoints);
        (_forAgents, _forMembers) = (forAgents, all.Remove(FeedId.Catalogue).SetItem(FeedId.Agents, _agentsFeed.Feed));
        foreach (var session in MembersFirst)
            Send(session, isHeartbeatDue: false);
        return hasChanged;
    }

    /// <summary>Drops the callers that have timed out, and sends a heartbeat to the others.</summary>
    private void OnHeartbeatDue()
    {
        _differences.Clear();
        foreach (var (address, session) in _sessions)
        {
            if (session.Detector.IsAvailable)
                Send(session, isHeartbeatDue: true);
            else
                _sessions.Remove(address);
        }
    }

    private void Broadcast(IClusterMessage message, bool includeMembers)
    {
        foreach (var session in MembersFirst.Where(s => includeMembers || s.Caller.IsAgent))
            session.ReplyTo.Tell(message, Self);
    }

    private void Send(Session session, bool isHeartbeatDue)
    {
        if (session.Sender.Next(session.Caller.IsAgent ? _forAgents : _forMembers, isHeartbeatDue) is { } batch)
            Send(session, batch);
    }

    private void Send(Session session, RelayBatch batch)
    {
        session.ReplyTo.Tell(new RelayReply(batch, session.Caller.IsAgent ? lease.GetStanding() : null), Self);
        session.SentAt = node.Clock.GetTimestamp();
    }

    private sealed record Session(Peer Caller, RelaySender Sender, RelayTiming.Detector Detector)
    {
        public long SentAt { get; set; }

        public IActorRef ReplyTo { get; set; } = ActorRefs.Nobody;
    }

    private enum Signal
    {
        FeedsChanged,
        Heartbeat,
        Publish,
        PublishEndpoints,
    }
}

/// <summary>Tells the relay which agents the other members list.</summary>
internal sealed record AgentsListed(ImmutableArray<Peer> Agents);

/// <summary>Tells the relay to drop an unreachable agent, whose host was forgotten or has a new address.</summary>
internal sealed record DropAgent(Address Agent);

/// <summary>Tells the relay to pass on a notice that it received from another member.</summary>
internal sealed record NotifyAgents(FailureNotice Notice);
