using IpvlanActors.Domain.Feeds;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Replication;

/// <summary>The agents and members that request feeds from this member. Runs inside <see cref="RelayActor"/>.</summary>
internal sealed class RelaySessions(IActorRef relay, RelayTiming timing, TimeProvider clock)
{
    private readonly Dictionary<Address, Session> _sessions = [];
    private SortedMap<FeedId, Feed> _forAgents = SortedMap<FeedId, Feed>.Empty;
    private SortedMap<FeedId, Feed> _forMembers = SortedMap<FeedId, Feed>.Empty;

    public int Count => _sessions.Count;

    /// <summary>The attached agents, including those that have recently announced that they are stopping.</summary>
    public IEnumerable<Peer> Agents => _sessions.Values.Select(s => s.Caller).Where(c => c.IsAgent);

    /// <returns>Whether the caller is new or has changed.</returns>
    public bool OnRequest(RelayRequest request, IActorRef replyTo)
    {
        var session = _sessions.GetValueOrDefault(request.Caller.Address);
        var isNew = session?.Caller != request.Caller;
        if (session is null || isNew)
        {
            var sender = new RelaySender(Random.Shared.NextInt64(long.MaxValue / 2));
            session = new(request.Caller, sender, timing.StartDetector(request.Caller.Address));
            _sessions[request.Caller.Address] = session;
        }

        session.ReplyTo = request.Caller.IsStaying ? replyTo : ActorRefs.Nobody;
        session.Detector.HeartBeat();
        // Retries that queued up while the connection was opening arrive together, and need only one reply.
        if (session.Sender.OnRequest(request.Acknowledged) is not { } lost)
            Send(session, isHeartbeatDue: false);
        else if (clock.GetElapsedTime(session.SentAt) >= timing.Heartbeat / 2)
            Send(session, lost);
        return isNew;
    }

    /// <summary>Sends changes to the waiting callers. Members get the catalogue directly from the registry.</summary>
    /// <returns>Whether anything other than endpoints changed.</returns>
    public bool Publish(SortedMap<FeedId, Feed> feeds, Feed roster, Feed agents)
    {
        var forAgents = feeds.SetItem(FeedId.Roster, roster);
        var hasChanged = forAgents.ChangedSince(_forAgents).Any(id => !id.IsEndpoints);
        (_forAgents, _forMembers) = (forAgents, feeds.Remove(FeedId.Catalogue).SetItem(FeedId.Agents, agents));
        foreach (var session in _sessions.Values.OrderBy(s => s.Caller.IsAgent))
            Send(session, isHeartbeatDue: false);
        return hasChanged;
    }

    /// <summary>Drops the callers that have timed out, and sends a heartbeat to the others.</summary>
    public void OnHeartbeatDue()
    {
        foreach (var (address, session) in _sessions)
        {
            if (session.Detector.IsAvailable)
                Send(session, isHeartbeatDue: true);
            else
                _sessions.Remove(address);
        }
    }

    public void Broadcast(IClusterMessage message, bool includeMembers)
    {
        foreach (
            var session in _sessions
                .Values.Where(s => includeMembers || s.Caller.IsAgent)
                .OrderBy(s => s.Caller.IsAgent)
        )
        {
            session.ReplyTo.Tell(message, relay);
        }
    }

    private void Send(Session session, bool isHeartbeatDue)
    {
        if (session.Sender.Next(session.Caller.IsAgent ? _forAgents : _forMembers, isHeartbeatDue) is { } batch)
            Send(session, batch);
    }

    private void Send(Session session, RelayBatch batch)
    {
        session.ReplyTo.Tell(new RelayReply(batch), relay);
        session.SentAt = clock.GetTimestamp();
    }

    private sealed record Session(Peer Caller, RelaySender Sender, RelayTiming.Detector Detector)
    {
        public long SentAt { get; set; }

        public IActorRef ReplyTo { get; set; } = ActorRefs.Nobody;
    }
}
