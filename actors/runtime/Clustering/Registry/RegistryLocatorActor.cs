using Akka.Cluster;
using Akka.Remote;
using IpvlanActors.Client.Remoting;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Registry;

/// <param name="Registry">The running registry, or null if it has stopped or its host has gone.</param>
internal sealed record RegistryLocated(IActorRef? Registry);

/// <summary>Tells the locator that a command, and not only the periodic registration, waits for the registry.</summary>
internal sealed record RegistryNeeded;

/// <summary>
/// Finds the registry whenever it starts or moves, and notifies <paramref name="subscriber"/>. Akka's singleton proxy
/// is not used because it buffers indefinitely, so a request that had timed out could be executed hours later.
/// </summary>
internal sealed class RegistryLocatorActor(TimeProvider clock, IActorRef subscriber) : UntypedActor, IWithTimers
{
    private static readonly TimeSpan DiscoveryInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan MaxDiscoveryDelay = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan IdleDelayPerHost = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MaxIdleDelay = TimeSpan.FromSeconds(7);

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ClusterRoster _roster = ClusterRoster.Get(Context.System);
    private IActorRef? _registry;
    private Discovery? _discovery;
    private bool _isNeeded = true;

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
        Context.System.EventStream.Subscribe(Self, typeof(DisassociatedEvent));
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
            case RegistryNeeded:
                _isNeeded |= _registry is null;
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
            case DisassociatedEvent closed when closed.RemoteAddress == _registry?.Path.Address:
                // A request or its reply may have been lost. It is resent once the registry responds again.
                Context.Unwatch(_registry);
                StartDiscovery();
                break;
            case Terminated or DisassociatedEvent or ClusterEvent.IClusterDomainEvent:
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

    /// <summary>
    /// All agents learn of a new registry at the same time. Idle ones spread their first attempt, so that a command
    /// does not wait behind their TLS handshakes, and all of them back off.
    /// </summary>
    private void Discover(Peer member)
    {
        var roster = _roster.Current;
        if (_discovery?.Member != member.Id)
            _discovery = new(member.Id, 0, After(GetIdleDelay(roster.Peers.Length, Random.Shared.NextDouble())));
        var attempts = _discovery.Attempts;
        if (!roster.IsSelfMember && (attempts > 0 || !_isNeeded) && clock.GetTimestamp() < _discovery.RetryAt)
            return;
        _discovery = new(
            member.Id,
            attempts + 1,
            After(Backoff.GetDelay(attempts, DiscoveryInterval, MaxDiscoveryDelay))
        );
        Context.ActorSelection(member.Address + ClusterPaths.Registry).Tell(new Identify(member.Address.ToString()));
    }

    /// <summary>Returns how long an idle agent waits. Its pending registration must not time out meanwhile.</summary>
    /// <param name="random">A value from 0 to 1.</param>
    internal static TimeSpan GetIdleDelay(int hosts, double random) =>
        TimeSpan.FromTicks(Math.Min(hosts * IdleDelayPerHost.Ticks, MaxIdleDelay.Ticks)) * (0.2 + (0.8 * random));

    private long After(TimeSpan delay) => clock.GetTimestamp() + (long)(delay.TotalSeconds * clock.TimestampFrequency);

    private void OnRegistryFound(IActorRef registry)
    {
        var roster = _roster.Current;
        if (roster.Registry is not { } member || !IsAt(registry, member))
            return;

        // Until the member counts as unreachable, a new process at its address can answer for another cluster.
        if (PeerTable.Of(Context.System).Find(member.Address)?.HasReplaced(member.Id.Uid) == true)
            return;
        if (roster.IsSelfMember)
            Context.Watch(registry);
        else
            _unwatched = member.Id;

        Timers.Cancel(new Tick());
        (_registry, _instance, _isNeeded) = (registry, member.Id.Uid, false);
        subscriber.Tell(new RegistryLocated(registry));
    }

    private sealed record Discovery(UniqueAddress Member, int Attempts, long RetryAt);

    private sealed record Tick;
}
