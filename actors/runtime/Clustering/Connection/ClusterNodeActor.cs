using Akka.Cluster;
using Akka.Remote;
using IpvlanActors.Runtime.Clustering.Membership;
using IpvlanActors.Runtime.Clustering.Merge;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Runtime.Clustering.Replication;

namespace IpvlanActors.Runtime.Clustering.Connection;

/// <summary>Tells the supervisor that a registration has been accepted, refused or has timed out.</summary>
internal sealed record RegistrationEnded;

/// <summary>
/// Represents this host in the cluster. Registers it, serves the registry's requests, and monitors membership.
/// </summary>
/// <param name="supervisor">The local actor that receives membership changes and sends the registrations.</param>
/// <param name="host">The local actors that receive the registry's messages.</param>
internal sealed class ClusterNodeActor(
    NodeContext node,
    IActorRef supervisor,
    ClusterListeners host,
    CatalogueGate gate,
    RegistrationLease lease
) : UntypedActor, IWithTimers
{
    public const string Name = "node";

    /// <summary>The timeout for requests to and from the registry.</summary>
    internal static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan RegisterRetryInterval = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Registration repeats, because a registry restored from a backup must rediscover every host. An agent skips it
    /// while its <see cref="RegistrationLease"/> holds.
    /// </summary>
    private static readonly TimeSpan RegisterRefreshInterval = TimeSpan.FromSeconds(5);

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ClusterRoster _roster = ClusterRoster.Get(Context.System);
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly HostRequestHandler _host = new(node, host.Networks);
    private readonly HostReportProvider _report = new(node);

    /// <summary>The registration that is waiting for a reply, or null.</summary>
    private RegisterHostRequest? _registration;

    private bool _registerAgain;
    private bool _wasRefused;
    private long _registrationSentAt;
    private int? _registrationSentTo;
    private bool _admitted;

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
    }

    protected override void PostStop() => _cluster.Unsubscribe(Self);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Admitted when !_admitted:
                _admitted = true;
                ScheduleRegistration(TimeSpan.Zero);
                break;
            case Admitted:
            case Register when !_admitted:
                break;
            case Register when _registration is not null:
                _registerAgain = true;
                break;
            case RegistryChanged:
                if (_wasRefused)
                    ScheduleRegistration(TimeSpan.Zero);
                break;
            case Register register:
                SendRegistration(register.IsRefresh);
                break;
            case HostKnown known:
                OnAccepted(known);
                supervisor.Tell(new RegistrationEnded());
                break;
            case RegistryRefused { IsCopy: true } copy:
                _log.Error("{Refusal}", copy.Reason.Text);
                node.Ended.TrySetResult(IdentityEnd.Duplicated);
                break;
            case RegistryRefused refused:
                _wasRefused = true;
                lease.OnRefused();
                host.Host.Tell(refused);
                ScheduleRegistration(RegisterRetryInterval);
                supervisor.Tell(new RegistrationEnded());
                break;
            case SurrenderRequest surrender:
                _host.Handle(surrender).PipeTo(Sender);
                break;
            case PrepareUpdateRequest update:
                _host.Handle(update).PipeTo(Sender);
                break;
            case HostReportRequest { MergingHost: { } merging } request:
                supervisor.Forward(new MergeAnnounced(merging, _report.GetPart(request)));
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
            ClusterEvent.MemberStatusChange c => $"member {Format(c.Member.Address)} is {c.Member.Status}",
            ClusterEvent.UnreachableMember c => $"member {Format(c.Member.Address)} is unreachable",
            ClusterEvent.ReachableMember c => $"member {Format(c.Member.Address)} is reachable again",
            _ => $"membership event: {change.GetType().Name}",
        };

    private static string Format(Address address) => $"{address.Host}:{address.Port}";

    private void SendRegistration(bool isRefresh)
    {
        var (needsMerge, roster) = (gate.NeedsMerge(), _roster.Current);
        if (
            isRefresh
            && !needsMerge
            && lease.Renew(node.View.Current.Host, roster, node.ReadModels.Catalogue.Current) is var (known, offset)
        )
        {
            node.Writers.Clock.Current = new(offset);
            host.Host.Tell(known); // That actor may have restarted, or failed to store the list of hosts.
            ScheduleRegistration(RegisterRefreshInterval);
            return;
        }

        (_wasRefused, _registrationSentAt) = (false, node.Clock.GetTimestamp());
        (_registration, _registrationSentTo) = (_report.BuildRegistration(needsMerge), roster.Registry?.Id.Uid);
        supervisor.Tell(_registration);
    }

    private void OnAccepted(HostKnown known)
    {
        var offset = known.At is { } at
            ? ClockOffset.Estimate(at, node.Clock.GetUtcNow(), node.Clock.GetElapsedTime(_registrationSentAt))
            : null;
        if (offset is not null)
            node.Writers.Clock.Current = new(offset);
        lease.OnAccepted(known, _registrationSentTo, offset);
        host.Host.Tell(known);
        if (_registration is not null)
            gate.OnRegistered(_registration, known);
        ScheduleRegistration(
            known.LaterIncarnation > 0 || node.View.Current.Host.MustConfirm
                ? RegisterRetryInterval
                : RegisterRefreshInterval
        );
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

    /// <summary>Schedules the next registration. Only one is in flight at a time.</summary>
    private void ScheduleRegistration(TimeSpan delay)
    {
        delay = _registerAgain ? TimeSpan.Zero : delay;
        Timers.StartSingleTimer("register", new Register(IsRefresh: delay == RegisterRefreshInterval), delay);
        (_registration, _registerAgain) = (null, false);
    }

    /// <param name="IsRefresh">Whether only time has passed since an accepted registration.</param>
    internal sealed record Register(bool IsRefresh = false);

    /// <summary>The registry has started or has published its state, so a refused registration may succeed.</summary>
    internal sealed record RegistryChanged;
}
