using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using Akka.Remote;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>A registry request from the host system. The reply goes to <paramref name="Asker"/>.</summary>
internal sealed record ToRegistry(IRegistryRequest Request, IActorRef Asker) : INoSerializationVerificationNeeded;

/// <summary>
/// Represents this host in the cluster. Relays requests to and from the registry, and monitors membership.
/// </summary>
/// <param name="supervisor">The actor in the host system that receives membership changes.</param>
/// <param name="host">The actors in the host system that receive the registry's messages.</param>
/// <param name="registry">A <see cref="RegistryProxyActor"/>.</param>
internal sealed class ClusterNodeActor(
    NodeContext node,
    IActorRef supervisor,
    ClusterListeners host,
    IActorRef registry,
    CatalogueGate gate
) : UntypedActor, IWithTimers
{
    public const string Name = "node";

    /// <summary>The timeout for registry requests.</summary>
    internal static readonly TimeSpan Patience = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan RegisterPatience = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RegisterEvery = TimeSpan.FromSeconds(2);

    /// <summary>Registration repeats, because a registry restored from a backup must rediscover every host.</summary>
    private static readonly TimeSpan RegisterAgainEvery = TimeSpan.FromSeconds(5);

    private static readonly RegistryRefused NoMember = new(
        new(
            RefusalCodes.RegistryUnreachable,
            "cannot contact the registry because this host has not joined the cluster yet. Check "
                + "'ipvlanctl cluster status', then retry."
        )
    );

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly RegistryQuestions _registry = new(registry);
    private readonly HostQuestions _host = new(node, host.Networks);
    private readonly List<ToRegistry> _waiting = [];
    private readonly OwnReport _report = new(node);

    /// <summary>The registration that is waiting for a reply, or null.</summary>
    private RegisterHostRequest? _registration;

    private bool _registerAgain;
    private long _registering;
    private bool _leaving;
    private bool _admitted;

    /// <summary>
    /// Requests wait until registration completes or times out, because the registry refuses unknown hosts.
    /// </summary>
    private bool _keepsWaiting = true;

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        _cluster.Subscribe(
            Self,
            ClusterEvent.InitialStateAsEvents,
            typeof(ClusterEvent.IMemberEvent),
            typeof(ClusterEvent.IReachabilityEvent)
        );
        Context.System.EventStream.Subscribe(Self, typeof(ThisActorSystemQuarantinedEvent));
        Timers.StartSingleTimer("nobody", Nobody.Instance, Patience);
    }

    protected override void PostStop()
    {
        _cluster.Unsubscribe(Self);
        foreach (var waiting in _waiting)
            waiting.Asker.Tell(NoMember);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Admitted when !_admitted:
                (_admitted, _keepsWaiting) = (true, true);
                RegisterIn(TimeSpan.Zero);
                break;
            case Admitted:
                break;
            case Nobody when !_admitted:
                WaitNoMore();
                break;
            case Nobody:
                break;
            case ToRegistry request when _keepsWaiting:
                _waiting.Add(request);
                break;
            // The proxy would buffer the request and send it to the first registry it finds.
            case ToRegistry request when !_admitted:
                request.Asker.Tell(NoMember);
                break;
            case ToRegistry request:
                _leaving |= request.Request is LeaveClusterRequest;
                if (request.Request is ForgetHostRequest forget)
                    DownWithoutRegistry(forget.Host);
                _registry.Ask(request.Request, Patience).PipeTo(request.Asker);
                break;
            case Register when _leaving || !_admitted:
                break;
            case Register when _registration is not null:
                _registerAgain = true;
                break;
            case Register:
                _registering = node.Clock.GetTimestamp();
                _registration = _report.Registration(gate.NeedsMerge());
                _registry.Ask(_registration, RegisterPatience).PipeTo(Self);
                break;
            case HostKnown known:
                WaitNoMore();
                Compare(known.At);
                host.Host.Tell(known);
                if (_registration is not null)
                    gate.OnRegistered(_registration, known);
                RegisterIn(known.Later > 0 || node.View.Current.Host.MustConfirm ? RegisterEvery : RegisterAgainEvery);
                break;
            case RegistryRefused refused:
                WaitNoMore();
                host.Host.Tell(refused);
                RegisterIn(RegisterEvery);
                break;
            case SurrenderRequest surrender:
                _host.Ask(surrender).PipeTo(Sender);
                break;
            case HostReportRequest request:
                Report(request);
                break;
            case LendRequest lend:
                _host.Ask(lend).PipeTo(Sender);
                break;
            case ThisActorSystemQuarantinedEvent by:
                supervisor.Tell(new CastOut(by.RemoteAddress));
                break;
            case ClusterEvent.IClusterDomainEvent:
                _log.Info("{Member}", Words(message));
                supervisor.Tell(message);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private static string Words(object change) =>
        change switch
        {
            ClusterEvent.MemberStatusChange c => $"member {c.Member.Address.HostPort()} is {c.Member.Status}",
            ClusterEvent.UnreachableMember c => $"member {c.Member.Address.HostPort()} is unreachable",
            ClusterEvent.ReachableMember c => $"member {c.Member.Address.HostPort()} is reachable again",
            _ => $"membership event: {change.GetType().Name}",
        };

    private void WaitNoMore()
    {
        _keepsWaiting = false;
        _waiting.ForEach(w => Self.Tell(w));
        _waiting.Clear();
    }

    private void Compare(DateTimeOffset? told)
    {
        if (told is { } at)
        {
            node.ReadModels.Clock.Current = new(
                ClockOffset.Of(at, node.Clock.GetUtcNow(), node.Clock.GetElapsedTime(_registering))
            );
        }
    }

    /// <summary>Waits for the first scan of the kernel, without which running containers could be missing.</summary>
    private void Report(HostReportRequest request)
    {
        var scanned = node.ReadModels.Kernel.NextChange;
        if (node.ReadModels.Kernel.Current.IsSurveyed)
            Sender.Tell(_report.Part(request));
        else
            scanned.PipeTo(Self, Sender, success: () => request);
    }

    /// <summary>
    /// Downs a lost host without waiting for the registry, which cannot move while its previous host is still a member.
    /// </summary>
    private void DownWithoutRegistry(HostId lost)
    {
        if (MemberRoles.RegistryOf(_cluster.State) is null && new ClusterDirectory(Context.System).DownLost(lost))
        {
            _log.Warning(
                "marked host {Host} as down for 'ipvlanctl cluster forget'. Its address blocks cannot be released "
                    + "until the registry is available",
                lost
            );
        }
    }

    /// <summary>Schedules the next registration. Only one is in flight at a time.</summary>
    private void RegisterIn(TimeSpan delay)
    {
        Timers.StartSingleTimer("register", Register.Instance, _registerAgain ? TimeSpan.Zero : delay);
        (_registration, _registerAgain) = (null, false);
    }

    private sealed class Nobody : INoSerializationVerificationNeeded
    {
        public static readonly Nobody Instance = new();
    }

    internal sealed class Register : INoSerializationVerificationNeeded
    {
        public static readonly Register Instance = new();
    }
}
