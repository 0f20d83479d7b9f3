using Akka.Cluster;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Registry;

/// <param name="Registry">The running registry, or null if it has stopped or its host has gone.</param>
internal sealed record RegistryLocated(IActorRef? Registry);

/// <summary>
/// Finds the registry whenever it starts or moves, and notifies <paramref name="subscriber"/>. Akka's singleton proxy
/// is not used because it buffers indefinitely, so a request that had timed out could be executed hours later.
/// </summary>
internal sealed class RegistryLocatorActor(TimeProvider clock, IActorRef subscriber) : UntypedActor, IWithTimers
{
    private static readonly TimeSpan DiscoveryInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan MaxDiscoveryDelay = TimeSpan.FromSeconds(4);

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ClusterRoster _roster = ClusterRoster.Get(Context.System);
    private IActorRef? _registry;
    private Discovery? _discovery;

    /// <summary>The UID of the member on which the registry was found.</summary>
    private int _instance;

    /// <summary>
    /// The registry's member if an agent found it, or null. Agents follow the roster instead of watching the registry,
    /// because Akka quarantines a watched non-member's peer when its heartbeats are late.
    /// </summary>
    private UniqueAddress? _unwatched;

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(RosterChanged));
        _cluster.Subscribe(Self, ClusterEvent.InitialStateAsEvents, typeof(ClusterEvent.IMemberEvent));
        StartDiscovery();
    }

    protected override void PostStop() => _cluster.Unsubscribe(Self);

    protected override void OnReceive(object message)
    {
        if (_registry is not null && HasMoved(_roster.Current))
        {
            Context.Unwatch(_registry);
            StartDiscovery();
        }

        switch (message)
        {
            case Tick:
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
            case ClusterEvent.IMemberEvent when _unwatched is not null:
                // The agent has become a member, so the registry can move without a RosterChanged message.
                _unwatched = null;
                Context.Watch(_registry);
                break;
            case Terminated or ClusterEvent.IClusterDomainEvent:
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>
    /// A dead leader does not terminate, and a deposed one keeps its actor, so the roster decides. An announcement
    /// counts even if its leader is not reachable yet, because this actor is not notified when that changes.
    /// </summary>
    private bool HasMoved(Roster roster) =>
        _unwatched is not null ? _unwatched != roster.Registry?.Id
        : roster.Leadership is { Instance: not 0 and var leader } ? leader != _instance
        : roster.Registry is { } member && !IsAt(_registry!, member);

    private bool IsAt(IActorRef registry, Peer member) =>
        member.Address == (registry.Path.Address.HasLocalScope ? _cluster.SelfAddress : registry.Path.Address);

    /// <summary>Starts looking for the registry after it has moved or its host has gone.</summary>
    private void StartDiscovery()
    {
        (_registry, _unwatched, _discovery) = (null, null, null);
        subscriber.Tell(new RegistryLocated(null));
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
        if (roster.Registry is not { } member || !IsAt(registry, member))
            return;
        if (roster.IsSelfMember)
            Context.Watch(registry);
        else
            _unwatched = member.Id;

        Timers.Cancel(new Tick());
        (_registry, _instance) = (registry, member.Id.Uid);
        subscriber.Tell(new RegistryLocated(registry));
    }

    private sealed record Discovery(UniqueAddress Member, int Attempts, long RetryAt);

    private sealed record Tick;
}
