using Akka.Cluster;
using Akka.Remote;
using IpvlanActors.Runtime.Clustering.Membership;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Registry;

namespace IpvlanActors.Runtime.Clustering.Connection;

/// <summary>A request from this host to the registry. The reply goes to <paramref name="ReplyTo"/>.</summary>
internal sealed record RegistryRequestEnvelope(IRegistryRequest Request, IActorRef ReplyTo);

/// <summary>
/// Represents this host in the cluster. Relays requests to and from the registry, and monitors membership.
/// </summary>
/// <param name="supervisor">The local actor that receives membership changes.</param>
/// <param name="host">The local actors that receive the registry's messages.</param>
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
    internal static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan RegistrationTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RegisterRetryInterval = TimeSpan.FromSeconds(2);

    /// <summary>Registration repeats, because a registry restored from a backup must rediscover every host.</summary>
    private static readonly TimeSpan RegisterRefreshInterval = TimeSpan.FromSeconds(5);

    private static readonly RegistryRefused NotJoined = new(
        new(
            RefusalCodes.RegistryUnreachable,
            "cannot contact the registry because this host has not joined the cluster yet. Check "
                + "'ipvlanctl cluster status', then retry."
        )
    );

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly RetryingRegistryClient _registry = new(registry);
    private readonly HostRequestHandler _host = new(node, host.Networks);
    private readonly List<RegistryRequestEnvelope> _buffered = [];
    private readonly HostReportProvider _report = new(node);

    /// <summary>The registration that is waiting for a reply, or null.</summary>
    private RegisterHostRequest? _registration;

    private bool _registerAgain;
    private long _registrationSentAt;
    private bool _leaving;
    private bool _admitted;

    /// <summary>
    /// Requests wait until registration completes or times out, because the registry refuses unknown hosts.
    /// </summary>
    private bool _isBuffering = true;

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
        Timers.StartSingleTimer("nobody", new AdmissionTimedOut(), RequestTimeout);
    }

    protected override void PostStop()
    {
        _cluster.Unsubscribe(Self);
        foreach (var waiting in _buffered)
            waiting.ReplyTo.Tell(NotJoined);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Admitted when !_admitted:
                (_admitted, _isBuffering) = (true, true);
                ScheduleRegistration(TimeSpan.Zero);
                break;
            case Admitted:
                break;
            case AdmissionTimedOut when !_admitted:
                FlushBuffered();
                break;
            case AdmissionTimedOut:
                break;
            case RegistryRequestEnvelope request when _isBuffering:
                _buffered.Add(request);
                break;
            // Reject until this host is in a cluster, or the request would go to whichever registry is found first.
            case RegistryRequestEnvelope request when !_admitted:
                request.ReplyTo.Tell(NotJoined);
                break;
            case RegistryRequestEnvelope request:
                _leaving |= request.Request is LeaveClusterRequest;
                if (request.Request is ForgetHostRequest forget)
                    DownWithoutRegistry(forget.Host);
                _registry.Ask(request.Request, RequestTimeout).PipeTo(request.ReplyTo);
                break;
            case Register when _leaving || !_admitted:
                break;
            case Register when _registration is not null:
                _registerAgain = true;
                break;
            case Register:
                _registrationSentAt = node.Clock.GetTimestamp();
                _registration = _report.BuildRegistration(gate.NeedsMerge());
                _registry.Ask(_registration, RegistrationTimeout).PipeTo(Self);
                break;
            case HostKnown known:
                FlushBuffered();
                UpdateClockOffset(known.At);
                host.Host.Tell(known);
                if (_registration is not null)
                    gate.OnRegistered(_registration, known);
                ScheduleRegistration(
                    known.LaterIncarnation > 0 || node.View.Current.Host.MustConfirm
                        ? RegisterRetryInterval
                        : RegisterRefreshInterval
                );
                break;
            case RegistryRefused refused:
                FlushBuffered();
                host.Host.Tell(refused);
                ScheduleRegistration(RegisterRetryInterval);
                break;
            case SurrenderRequest surrender:
                _host.Handle(surrender).PipeTo(Sender);
                break;
            case PrepareUpdateRequest update:
                _host.Handle(update).PipeTo(Sender);
                break;
            case HostReportRequest request:
                SendReport(request);
                break;
            case RecallRequest recall:
                _host.Handle(recall).PipeTo(Sender);
                break;
            case LendRequest lend:
                _host.Handle(lend).PipeTo(Sender);
                break;
            case ThisActorSystemQuarantinedEvent quarantined:
                supervisor.Tell(new QuarantinedByPeer(quarantined.RemoteAddress));
                break;
            case ClusterEvent.IClusterDomainEvent:
                _log.Info("{Member}", DescribeEvent(message));
                supervisor.Tell(message);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private static string DescribeEvent(object change) =>
        change switch
        {
            ClusterEvent.MemberStatusChange c => $"member {c.Member.Address.HostPort()} is {c.Member.Status}",
            ClusterEvent.UnreachableMember c => $"member {c.Member.Address.HostPort()} is unreachable",
            ClusterEvent.ReachableMember c => $"member {c.Member.Address.HostPort()} is reachable again",
            _ => $"membership event: {change.GetType().Name}",
        };

    private void FlushBuffered()
    {
        _isBuffering = false;
        _buffered.ForEach(w => Self.Tell(w));
        _buffered.Clear();
    }

    private void UpdateClockOffset(DateTimeOffset? registryTime)
    {
        if (registryTime is { } at)
        {
            node.ReadModels.Clock.Current = new(
                ClockOffset.Estimate(at, node.Clock.GetUtcNow(), node.Clock.GetElapsedTime(_registrationSentAt))
            );
        }
    }

    /// <summary>Sends this host's state to the registry, once the first kernel scan has found all containers.</summary>
    private void SendReport(HostReportRequest request)
    {
        var scanned = node.ReadModels.Kernel.NextChange;
        if (node.ReadModels.Kernel.Current.IsScanComplete)
            Sender.Tell(_report.GetPart(request));
        else
            scanned.PipeTo(Self, Sender, success: () => request);
    }

    /// <summary>
    /// Marks an unreachable host as down when no registry is running to do so. The registry cannot move to a new host
    /// while its old host is still a cluster member.
    /// </summary>
    private void DownWithoutRegistry(HostId lost)
    {
        if (
            ClusterRoster.Get(Context.System).Current is { Registry: null, IsSelfMember: true }
            && new ClusterDirectory(Context.System).DownUnreachable(lost)
        )
        {
            _log.Warning(
                "marked host {Host} as down for 'ipvlanctl cluster forget'. Its address blocks cannot be released "
                    + "until the registry is available",
                lost
            );
        }
    }

    /// <summary>Schedules the next registration. Only one is in flight at a time.</summary>
    private void ScheduleRegistration(TimeSpan delay)
    {
        Timers.StartSingleTimer("register", new Register(), _registerAgain ? TimeSpan.Zero : delay);
        (_registration, _registerAgain) = (null, false);
    }

    private sealed record AdmissionTimedOut;

    internal sealed record Register;
}
