using Akka.Cluster;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Routes;

namespace IpvlanActors.Runtime.Clustering.Replication;

/// <summary>
/// Requests feeds from the <see cref="RelayActor"/> of members. An agent gets the roster and all feeds from two of
/// them. A member gets the agents and host feeds of all others, once the cluster has agents.
/// </summary>
/// <param name="store">This host's copies of all feeds.</param>
/// <param name="referrals">Receives <see cref="ReferClients"/>, if this host serves clients.</param>
internal sealed class UplinkActor(
    NodeContext node,
    ClusterListeners host,
    Latest<SortedMap<FeedId, Feed>> store,
    IActorRef feeds,
    IActorRef referrals,
    RegistrationLease lease
) : UntypedActor, IWithTimers
{
    public const string Name = "uplink";

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ClusterRoster _roster = ClusterRoster.Get(Context.System);
    private readonly ActorSelection _localRelay = Context.ActorSelection($"/user/{RelayActor.Name}");
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly RecentNotices _notices = new(node.Clock);
    private readonly FeedId _ownRoutes = FeedId.Routes(node.Host);
    private readonly FeedId _ownEndpoints = FeedId.Endpoints(node.Host);
    private readonly long _start = node.Clock.GetTimestamp();
    private UplinkSet _links = null!;
    private Peer _self = null!;
    private ImmutableArray<Peer> _published = [];
    private List<Uplink> _healthy = [];
    private ImmutableArray<UniqueAddress> _referred = [];

    public ITimerScheduler Timers { get; set; } = null!;

    private TimeSpan Now => node.Clock.GetElapsedTime(_start);

    protected override void PreStart()
    {
        var timing = new RelayTiming(_cluster);
        _self = Peer.From(_cluster.SelfMember, node.Clock.GetUtcNow().ToUnixTimeMilliseconds()) with
        {
            Status = MemberStatus.Up,
            IsAgent = true,
        };
        _links = new(
            _self.Id,
            member => new(member, Context.ActorSelection($"{member.Address}/user/{RelayActor.Name}"), timing),
            link => feeds.Tell(new FeedsRelayed(link.Member.Address, SortedMap<FeedId, Feed>.Empty)),
            node.Clock
        );
        host.Events?.Subscribe(Self, typeof(PeerFailureDetected));
    }

    protected override void PostStop()
    {
        host.Events?.Unsubscribe(Self);
        _self = _self with { Status = MemberStatus.Removed };
        if (_self.IsAgent)
            _healthy.ForEach(Request);
    }

    /// <summary>Skips <see cref="PostStop"/>, because the host itself is not stopping.</summary>
    protected override void PreRestart(Exception reason, object message)
    {
        // The links are lost, and only an empty roster makes an agent search for members again.
        if (!_roster.Current.IsSelfMember)
            _roster.SetRelayed([]);
        Self.Tell(new AgentsPresent());
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Attach attach:
                _links.Attach(attach.Member);
                Start();
                break;
            case AgentsPresent:
                Start();
                break;
            case Tick when _links.IsBridging || _links.IsMoveDue || _links.IsSpareDue:
            case Tick when _roster.Current.IsSelfMember || !_healthy.SequenceEqual(_links.All.Where(l => l.IsHealthy)):
                Update();
                break;
            case Tick:
                SendDueRequests();
                break;
            case RelayReply reply when _links.Find(Sender.Path.Address) is { } link:
                lease.OnRelayed(reply.Standing);
                OnBatch(link, reply.Batch);
                break;
            case RelayGone gone when _links.Find(Sender.Path.Address) is { } link && link.Member.Uid == gone.InstanceId:
                link.IsGone = true;
                Update();
                break;
            case PeerFailureDetected failure when _roster.Current.IsSelfMember:
                _localRelay.Tell(new FailureNotice(failure.Host));
                break;
            case PeerFailureDetected failure:
                _healthy.ForEach(link => link.Relay.Tell(new FailureNotice(failure.Host)));
                break;
            case FailureNotice notice when _notices.TryAdd(notice.Host):
                _localRelay.Tell(new NotifyAgents(notice));
                host.Events?.Publish(new PeerFailureReported(notice.Host));
                break;
            case RelayReply or RelayGone or FailureNotice:
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void Start()
    {
        if (!Timers.IsTimerActive(nameof(Tick)))
            Timers.StartPeriodicTimer(nameof(Tick), new Tick(), _cluster.Settings.HeartbeatInterval / 2);
        Update();
    }

    private void OnBatch(Uplink link, RelayBatch batch)
    {
        if (!link.TryApply(batch, FindCopy))
            return;
        Request(link);
        if (batch.Parts.IsEmpty)
            return;
        feeds.Tell(new FeedsRelayed(link.Member.Address, link.Feeds));
        if (link.ReadPeers(_self.IsAgent ? FeedId.Roster : FeedId.Agents))
            Update();
    }

    /// <summary>Adjusts the links, and publishes the peers that they report.</summary>
    private void Update()
    {
        // An agent that takes a seat stays listed as an agent until the other members know that it has joined.
        if (
            _self.IsAgent
            && _roster.Current.Self is { IsAgent: false } member
            && (member.Status != MemberStatus.Joining || _published.IsEmpty)
        )
        {
            _self = _self with { IsAgent = false };
        }

        var peers = _self.IsAgent ? [.. _links.UpdateAsAgent()] : UpdateAsMember();
        _healthy = [.. _links.All.Where(l => l.IsHealthy)];
        _roster.Uplinks = [.. _healthy.Select(l => l.Member.Address)];
        SendDueRequests();
        if (_self.IsAgent && !peers.IsEmpty && !_referred.SequenceEqual(_healthy.Select(l => l.Member)))
        {
            _referred = [.. _healthy.Select(l => l.Member)];
            referrals.Tell(new ReferClients(_referred));
        }

        if (peers.SequenceEqual(_published))
            return;

        if (_self.IsAgent)
            PublishRoster(peers);
        else
            _localRelay.Tell(new AgentsListed(peers));
        _published = peers;
    }

    private ImmutableArray<Peer> UpdateAsMember()
    {
        _links.UpdateAsMember(_roster.Current);
        return
        [
            .. _links
                .All.Where(l => l.IsHealthy)
                .SelectMany(l => l.Peers)
                .Where(p => p is { IsAgent: true, IsReachable: true }),
        ];
    }

    private void PublishRoster(ImmutableArray<Peer> peers)
    {
        _roster.SetRelayed(peers);
        if (peers.IsEmpty)
            _log.Warning("lost contact with all cluster members. Routes stay installed while this host reconnects");
        if (_published.IsEmpty)
            _log.Info("attached to the cluster as an agent");
    }

    private void SendDueRequests()
    {
        foreach (var link in _links.All.Where(l => !l.IsGone && l.RetryAt <= Now))
            Request(link);
    }

    private void Request(Uplink link) =>
        link.Request(_self, GetDigest(_ownRoutes), GetDigest(_ownEndpoints), Self, Now);

    private FeedDigest GetDigest(FeedId feed) => store.Current.GetValueOrDefault(feed, Feed.Empty).Digest;

    /// <summary>
    /// Finds an endpoint feed that has arrived by another path, so that it is not stored once per link.
    /// </summary>
    private Feed? FindCopy(FeedId id, FeedDigest digest) =>
        id.IsEndpoints
            ? _links
                .All.Select(l => l.Feeds)
                .Prepend(store.Current)
                .Select(f => f.GetValueOrDefault(id))
                .FirstOrDefault(f => f?.Digest == digest)
            : null;

    private sealed record Tick;
}

/// <summary>Tells the uplink to attach this host to a member, as an agent.</summary>
internal sealed record Attach(UniqueAddress Member);

/// <summary>Tells a member's uplink that the cluster has agents, so it must request the other members' lists.</summary>
internal sealed record AgentsPresent;

/// <summary>Refers clients to this host, and to the others that they can fail over to.</summary>
internal sealed record ReferClients(ImmutableArray<UniqueAddress> Others);
