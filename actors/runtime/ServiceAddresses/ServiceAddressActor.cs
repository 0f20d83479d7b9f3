using IpvlanActors.Domain.ServiceAddresses;
using IpvlanActors.Runtime.Directory;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Telemetry;

namespace IpvlanActors.Runtime.ServiceAddresses;

/// <summary>
/// Moves service addresses to and from this host's containers. It journals each move and has the reconciler apply it,
/// but gives up an address without waiting for a failing disk.
/// The node starts it when a network first has such an address. It has a thread of its own, so that other work cannot
/// delay a failover.
/// </summary>
public sealed class ServiceAddressActor(
    NodeContext node,
    IActorRef networks,
    IActorRef reconciler,
    Func<LinkName, IpFamily, IServiceProbe> openProbe
) : UntypedActor, IWithTimers
{
    private const string ConditionSource = "service addresses";

    private static readonly TimeSpan MoveTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ReleaseTimeout = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly ReadModels _models = node.ReadModels;
    private readonly Dictionary<LocalService, ServiceSession> _sessions = [];
    private readonly Dictionary<LocalService, HealthCondition> _failures = [];

    /// <summary>The endpoints that are members or holders.</summary>
    private readonly SortedDictionary<EndpointId, EndpointState> _candidates = [];

    private Dictionary<LocalService, (NetworkSpec Spec, ServiceAddress Service)> _services = [];
    private HostView _view = HostView.Empty;
    private List<object> _kernelInputs = [];

    public ITimerScheduler Timers { get; set; } = null!;

    public static FeatureActor Describe(Func<LinkName, IpFamily, IServiceProbe> openProbe) =>
        new("services", WhenNeeded, (node, networks, reconciler) =>
            Props.Create<ServiceAddressActor>(node, networks, reconciler, openProbe)
        );

    /// <summary>Completes when the actor is needed, which includes releasing an address that was removed.</summary>
    private static async Task WhenNeeded(ReadModels models)
    {
        if (models.View.Current.Endpoints.Values.Any(e => e.Held is { IsEmpty: false }))
            return;
        for (var change = Task.CompletedTask; ; await change)
        {
            change = models.ServiceNetworks.NextChange;
            if (!models.ServiceNetworks.Current.IsEmpty)
                return;
        }
    }

    protected override void PreStart() => Self.Tell(new Changed());

    protected override void PostStop()
    {
        foreach (var session in _sessions.Values)
            session.Dispose();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Changed:
                Task.WhenAny(
                        _models.View.NextChange,
                        _models.Directory.NextChange,
                        _models.DockerContainers.NextChange,
                        _models.PodmanHealth.NextChange
                    )
                    .PipeTo(Self, success: _ => new Changed());
                FollowJournal();
                FollowHolders();
                foreach (var service in _services.Keys.Union(_sessions.Keys).ToList())
                    Advance(service, endsRound: false);
                break;
            case RoundEnded round:
                FollowJournal();
                Advance(round.Service, endsRound: true);
                break;
            case Moved moved:
                FollowJournal();
                OnMoved(moved);
                break;
            case MoveFailed failed when _sessions.TryGetValue(failed.Service, out var session):
                session.IsMoving = false;
                break;
            case MoveFailed:
                break;
            case ReleaseDue { Request: var late } when IsHeld((late.Endpoint, late.Address)):
                SetAbandoned(_models.AbandonedAddresses.Current.Add((late.Endpoint, late.Address)));
                break;
            case ReleaseDue:
                break;
            default:
                Unhandled(message);
                return;
        }

        SetAbandoned([.. _models.AbandonedAddresses.Current.Where(IsHeld)]);
        Publish();
    }

    private bool IsHeld((EndpointId Endpoint, Ip Address) claim) =>
        _models.View.Current.Endpoints.GetValueOrDefault(claim.Endpoint)?.Held?.Exists(h => h.Address == claim.Address)
        == true;

    private void SetAbandoned(ImmutableHashSet<(EndpointId Endpoint, Ip Address)> addresses)
    {
        if (addresses.SetEquals(_models.AbandonedAddresses.Current))
            return;
        node.Writers.AbandonedAddresses.Current = addresses;
        reconciler.Tell(new RunRequested(WithSandboxes: false));
    }

    /// <summary>Finds the definitions and members. A join that concerns no service costs one lookup.</summary>
    private void FollowJournal()
    {
        var (previous, view) = (_view, _models.View.Current);
        _view = view;
        IEnumerable<EndpointId> changed = view.Endpoints.ChangedSince(previous.Endpoints);
        if (view.Networks.ChangedSince(previous.Networks).Any(id => Describe(view, id) != Describe(previous, id)))
        {
            _services = (
                from network in view.Networks.Values
                where network.Parent is not null
                from service in ServiceAddressOption.GetAll(network.Spec)
                select (Key: new LocalService(network.Network, service.Address, network.Parent!.Name), network, service)
            ).ToDictionary(s => s.Key, s => (s.network.Spec!, s.service));
            changed = changed.Union(view.Endpoints.Keys);
        }

        foreach (var id in changed)
        {
            _candidates.Remove(id);
            if (view.Endpoints.GetValueOrDefault(id) is not { } endpoint || endpoint.Sandbox?.BootId != node.BootId)
                continue;
            if (_services.Keys.Any(service => IsCandidate(endpoint, service)))
                _candidates[id] = endpoint;
            foreach (var held in endpoint.Held?.Where(h => !IsDefined(endpoint.Network, h.Address)) ?? [])
            {
                var release = new RecordClaim(endpoint.Network, id, held.Address, 0, "the network no longer has it");
                networks.Tell(release, ActorRefs.Nobody);
            }
        }

        static (NetworkSpec?, LinkName?) Describe(HostView view, NetworkId id) =>
            view.Networks.GetValueOrDefault(id) is { Spec.HasServiceAddresses: true } n
                ? (n.Spec, n.Parent?.Name)
                : default;
    }

    /// <summary>
    /// Requests a reconciliation when a holder changes here, or on any host of a routed network. A holder's SLAAC
    /// address is the target of its UDP redirect, and may be recorded after the move.
    /// </summary>
    private void FollowHolders()
    {
        var directory = _models.Directory.Current;
        List<object> inputs =
        [
            .. _candidates.Values.SelectMany(
                e => e.Held ?? [],
                object (e, held) => (e.Endpoint, held.Address, e.Slaac)
            ),
            .. from service in _services.Values
            where ServiceAddressOption.IsRouted(service.Spec)
            from member in directory.FindMembers(service.Service.Address)
            let host = member.Endpoint.Host
            where member.Role.IsHolder && host != node.Host
            select (object)(member.Role.Address, host, directory.Restored.Contains(host)),
            _services.Values.Any(s => ServiceAddressOption.IsRouted(s.Spec)) && DirectoryListing.IsComplete(_models),
        ];
        if (!inputs.SequenceEqual(_kernelInputs))
            reconciler.Tell(new RunRequested(WithSandboxes: false));
        _kernelInputs = inputs;
    }

    private bool IsDefined(NetworkId network, Ip address) =>
        _services.Keys.Any(s => s.Network == network && s.Address == address);

    private bool IsCandidate(EndpointState endpoint, LocalService service) =>
        endpoint.Network == service.Network
        && (
            ServiceRole.IsMember(endpoint, _services[service].Service)
            || endpoint.Held?.Exists(h => h.Address == service.Address) == true
        );

    private void Advance(LocalService service, bool endsRound)
    {
        var isDefined = _services.TryGetValue(service, out var definition);
        var members = isDefined ? _candidates.Values.Where(e => IsCandidate(e, service)).ToList() : [];
        if (members.Count == 0)
        {
            Timers.Cancel(service);
            _failures.Remove(service);
            if (_sessions.Remove(service, out var ended))
                ended.Dispose();
            return;
        }

        try
        {
            if (!_sessions.TryGetValue(service, out var session))
                session = _sessions[service] = new(node, service, openProbe(service.Parent, service.Address.Family));
            session.Update(definition.Spec, definition.Service, members, endsRound);
            if (session.Step(endsRound) is var (request, move))
                Move(service, session, request, move);
            else if (endsRound && session.NeedsRepair)
                reconciler.Tell(new RunRequested(WithSandboxes: false));
            if (session is { IsMoving: false, IsUncontested: true })
                SetAbandoned([.. _models.AbandonedAddresses.Current.Where(a => a.Address != service.Address)]);
            if (session.NeedsRound)
                Timers.StartSingleTimer(service, new RoundEnded(service), session.StartRound());
            _failures.Remove(service);
        }
        catch (IOException e)
        {
            OnFailure(service, e);
        }
    }

    /// <summary>Starts afresh, because a probe that was not sent must not count as a miss.</summary>
    private void OnFailure(LocalService service, IOException cause)
    {
        _failures[service] = HealthCondition.Warning(
            HealthCodes.ServiceAddressBlocked,
            $"this host cannot check the service address {service.Address}: {cause.Message}"
        );
        if (_sessions.Remove(service, out var session))
            session.Dispose();
        Timers.StartSingleTimer(service, new RoundEnded(service), RetryDelay);
    }

    private void Move(LocalService service, ServiceSession session, RecordClaim request, HolderMove move)
    {
        session.IsMoving = true;
        var rival = move is HolderMove.YieldToRival or HolderMove.YieldToClaim ? session.FindRival() : null;
        Apply().PipeTo(Self);
        if (request.Claim == 0)
            Timers.StartSingleTimer((service, nameof(ReleaseDue)), new ReleaseDue(request), ReleaseTimeout);
        else
            Timers.Cancel((service, nameof(ReleaseDue)));

        async Task<object> Apply()
        {
            try
            {
                if ((await networks.Request(request, MoveTimeout)).Refusal is null)
                {
                    var report = await reconciler.Ask<KernelReport>(new Reconcile(WithSandboxes: false), MoveTimeout);
                    return new Moved(service, request, move, rival, report);
                }

                await Task.Delay(RetryDelay); // The journal's own condition reports a failed write.
            }
            catch (Exception e) when (e is AskTimeoutException or TaskCanceledException)
            {
                // The next round reads the outcome from the journal.
            }

            return new MoveFailed(service);
        }
    }

    private void OnMoved(Moved moved)
    {
        var (service, request) = (moved.Service, moved.Request);
        var endpoint = _view.Endpoints.GetValueOrDefault(request.Endpoint);
        _log.Log(
            moved.Move is HolderMove.TakeVacant or HolderMove.HandOver ? LogLevel.InfoLevel : LogLevel.WarningLevel,
            null,
            "{Container} {Action} the service address {Address}, because {Reason}",
            endpoint?.Names.GetDisplayName(endpoint.Name) ?? request.Endpoint.Short,
            request.Claim > 0 ? "took" : "released",
            service.Address,
            request.Reason
        );
        if (request.Claim > 0)
            Instruments.RecordServiceMove(service.Address.ToString());
        if (!_sessions.TryGetValue(service, out var session))
            return;
        try
        {
            session.IsMoving = false;
            session.OnMoved(request, moved.Rival, moved.Report);
            Advance(service, endsRound: false);
        }
        catch (IOException e)
        {
            OnFailure(service, e);
        }
    }

    private void Publish()
    {
        var ready = _sessions.SelectMany(s => s.Value.Ready, (s, endpoint) => (endpoint, s.Key.Address)).ToHashSet();
        if (!_models.ReadyMembers.Current.SetEquals(ready))
            node.Writers.ReadyMembers.Current = [.. ready];
        var obstacles = _sessions.Values.Select(s => s.Obstacle).OfType<HealthCondition>();
        _models.Reported.Set(ConditionSource, [.. _failures.Values, .. obstacles]);
    }

    private sealed record Changed;

    private sealed record RoundEnded(LocalService Service);

    private sealed record ReleaseDue(RecordClaim Request);

    private sealed record MoveFailed(LocalService Service);

    private sealed record Moved(
        LocalService Service,
        RecordClaim Request,
        HolderMove Move,
        string? Rival,
        KernelReport Report
    );
}
