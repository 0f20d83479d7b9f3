using Akka.Cluster;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Replication;

/// <summary>The state of this host's requests to one member's relay. Runs inside <see cref="UplinkActor"/>.</summary>
internal sealed class Uplink(UniqueAddress member, ActorSelection relay, RelayTiming timing)
{
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromSeconds(10);

    private readonly RelayReceiver _receiver = new(FeedsActor.MaxCatalogueItems);
    private readonly RelayTiming.Detector _detector = timing.StartDetector(member.Address);
    private readonly PeerFeed _peers = new();
    private int _unanswered;

    public UniqueAddress Member => member;

    public ActorSelection Relay => relay;

    /// <summary>Whether the member has reported that this instance of it no longer exists.</summary>
    public bool IsGone { get; set; }

    /// <summary>Whether the member has replied recently, or still has time for its first reply.</summary>
    public bool IsResponsive => !IsGone && _detector.IsResponsive;

    /// <summary>Whether the member is responsive or only slow.</summary>
    public bool IsHealthy => !IsGone && _detector.IsAvailable;

    /// <summary>Whether the member's roster has ever listed this agent.</summary>
    public bool HasWorked { get; set; }

    /// <summary>Whether the link is new, and the member's machine is not known to be down.</summary>
    public bool IsOpening => !HasWorked && !IsGone && _detector.IsPromising;

    /// <summary>When to repeat the last request.</summary>
    public TimeSpan RetryAt { get; private set; }

    public SortedMap<FeedId, Feed> Feeds => _receiver.Feeds;

    /// <summary>The member's roster if this host is an agent, and otherwise the member's own agents.</summary>
    public IReadOnlyCollection<Peer> Peers => _peers.Peers;

    public void Request(Peer caller, FeedDigest routes, FeedDigest endpoints, IActorRef replyTo, TimeSpan now)
    {
        // Once connected, the member holds each request until its next heartbeat.
        var delay = timing.Heartbeat * (_receiver.Acknowledged == 0 ? 0.25 : 1.25);
        RetryAt = now + Backoff.GetDelay(_unanswered++, delay, MaxRetryDelay);
        relay.Tell(
            new RelayRequest(caller, member.Uid, _receiver.Acknowledged, routes) { Endpoints = endpoints },
            replyTo
        );
    }

    /// <returns>False if the batch was ignored.</returns>
    public bool TryApply(RelayBatch batch, Func<FeedId, FeedDigest, Feed?>? findCopy = null)
    {
        if (!_receiver.TryApply(batch, findCopy))
            return false;
        _detector.HeartBeat();
        _unanswered = 0;
        return true;
    }

    /// <summary>Updates <see cref="Peers"/> from the given feed, and returns whether they changed.</summary>
    public bool ReadPeers(FeedId id) => Feeds.TryGetValue(id, out var feed) && feed != _peers.Feed && _peers.Read(feed);
}

/// <summary>Applies the heartbeat settings of Akka.Cluster to agents, so that all hosts time out alike.</summary>
internal sealed class RelayTiming(Cluster cluster)
{
    private readonly TimeSpan _pause = cluster.Settings.FailureDetectorConfig.GetTimeSpan("acceptable-heartbeat-pause");
    private readonly SlowPeers _slowPeers = SlowPeers.Get(cluster);

    public TimeSpan Heartbeat => cluster.Settings.HeartbeatInterval;

    /// <summary>Creates a failure detector whose deadline is already running.</summary>
    public Detector StartDetector(Address peer) => new(this, peer);

    internal sealed class Detector(RelayTiming timing, Address peer)
    {
        private long _lastMessageAt = TimeProvider.System.GetTimestamp();

        /// <summary>Whether the peer has sent a message within the normal timeout.</summary>
        public bool IsResponsive =>
            TimeProvider.System.GetElapsedTime(_lastMessageAt) < timing._pause + timing.Heartbeat;

        /// <summary>Whether the peer is responsive or only slow.</summary>
        public bool IsAvailable => IsResponsive || timing._slowPeers.IsSlow(peer, _lastMessageAt);

        /// <summary>Whether the peer has had no time to connect yet, or its kernel acknowledges data.</summary>
        public bool IsPromising =>
            TimeProvider.System.GetElapsedTime(_lastMessageAt) < timing.Heartbeat
            || timing._slowPeers.IsSlow(peer, _lastMessageAt);

        public void HeartBeat() => _lastMessageAt = TimeProvider.System.GetTimestamp();
    }
}
