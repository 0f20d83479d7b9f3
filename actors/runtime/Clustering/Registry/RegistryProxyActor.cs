using Akka.Cluster;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Registry;

/// <summary>The registry stopped after a request was sent to it. The request may have taken effect.</summary>
internal sealed record RegistryStopped;

/// <summary>
/// Routes requests to the registry, and buffers them while it starts or moves. Akka's singleton proxy buffers
/// indefinitely, so a request that had timed out could be executed hours later.
/// </summary>
/// <param name="requestTimeout">The caller's timeout, after which a buffered request is dropped.</param>
internal sealed class RegistryProxyActor(TimeProvider clock, TimeSpan requestTimeout) : UntypedActor, IWithTimers
{
    private static readonly TimeSpan DiscoveryInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan MaxDiscoveryDelay = TimeSpan.FromSeconds(4);

    private readonly ClusterRoster _roster = ClusterRoster.Get(Context.System);
    private readonly Queue<PendingRequest> _pending = [];

    /// <summary>
    /// Recently sent idempotent requests, whose callers are notified if the registry stops. Most are already complete,
    /// but the proxy does not see replies.
    /// </summary>
    private readonly Queue<PendingRequest> _sent = [];
    private IActorRef? _registry;
    private Discovery? _discovery;

    /// <summary>
    /// The registry's member if an agent found it, or null. Agents follow the roster instead of watching the registry,
    /// because Akka quarantines a watched non-member's peer when its heartbeats are late.
    /// </summary>
    private UniqueAddress? _unwatched;

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(RosterChanged));
        StartDiscovery();
    }

    protected override void OnReceive(object message)
    {
        if (_unwatched is not null && _unwatched != _roster.Current.Registry?.Id)
            StartDiscovery();

        switch (message)
        {
            case IRegistryRequest request when _registry is null:
                _pending.Enqueue(new(request, Sender, clock.GetTimestamp()));
                break;
            case IRegistryRequest request:
                Send(new(request, Sender, clock.GetTimestamp()));
                break;
            case Tick:
                DropExpired(_pending);
                if (_roster.Current.Registry is { } member)
                    Discover(member);
                break;
            case ActorIdentity { Subject: { } registry } when _registry is null:
                OnRegistryFound(registry);
                break;
            case ActorIdentity:
                break;
            case RosterChanged:
                if (_registry is null)
                    Self.Tell(new Tick());
                break;
            case Terminated terminated when terminated.ActorRef.Equals(_registry):
                StartDiscovery();
                break;
            case Terminated:
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>Starts looking for the registry after it has moved or its host has gone.</summary>
    private void StartDiscovery()
    {
        (_registry, _unwatched, _discovery) = (null, null, null);
        while (_sent.TryDequeue(out var sent))
            sent.ReplyTo.Tell(new RegistryStopped());
        Timers.StartPeriodicTimer(new Tick(), new Tick(), TimeSpan.Zero, DiscoveryInterval);
    }

    /// <summary>Agents back off, because all of them turn to a restarted registry at the same time.</summary>
    private void Discover(Peer member)
    {
        var attempts = _discovery is { } last && last.Member == member.Id ? last.Attempts : 0;
        if (!_roster.Current.IsSelfMember && attempts > 0 && clock.GetTimestamp() < _discovery!.RetryAt)
            return;
        var delay = Backoff.GetDelay(attempts, DiscoveryInterval, MaxDiscoveryDelay);
        _discovery = new(
            member.Id,
            attempts + 1,
            clock.GetTimestamp() + (long)(delay.TotalSeconds * clock.TimestampFrequency)
        );
        Context.ActorSelection(member.Address + ClusterPaths.Registry).Tell(new Identify(member.Address.ToString()));
    }

    private void OnRegistryFound(IActorRef registry)
    {
        var roster = _roster.Current;
        if (roster.IsSelfMember)
            Context.Watch(registry);
        else if (roster.Registry?.Address == registry.Path.Address)
            _unwatched = roster.Registry.Id;
        else
            return;

        Timers.Cancel(new Tick());
        _registry = registry;
        DropExpired(_pending);
        while (_pending.TryDequeue(out var pending))
            Send(pending);
    }

    private void Send(PendingRequest pending)
    {
        _registry!.Tell(pending.Request, pending.ReplyTo);
        DropExpired(_sent);
        if (RetryingRegistryClient.IsIdempotent(pending.Request))
            _sent.Enqueue(pending);
    }

    private void DropExpired(Queue<PendingRequest> queue)
    {
        while (queue.TryPeek(out var oldest) && clock.GetElapsedTime(oldest.QueuedAt) >= requestTimeout)
            queue.Dequeue();
    }

    private sealed record Discovery(UniqueAddress Member, int Attempts, long RetryAt);

    private sealed record PendingRequest(IRegistryRequest Request, IActorRef ReplyTo, long QueuedAt);

    private sealed record Tick;
}
