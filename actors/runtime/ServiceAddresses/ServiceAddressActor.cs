using IpvlanActors.Domain.ServiceAddresses;
using IpvlanActors.Runtime.Directory;
using IpvlanActors.Runtime.Endpoints;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Telemetry;

namespace IpvlanActors.Runtime.ServiceAddresses;

/// <summary>
/// Moves service addresses to and from this host's containers. It journals each move and has the reconciler apply it,
/// but does not wait for a slow or failing disk. The node starts it when a network first has such an address. It has a
/// thread of its own, so that other work cannot delay a failover.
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
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>How long a move waits for the journal. The next standby would take the address 400 ms later.</summary>
    private static readonly TimeSpan JournalTimeout = TimeSpan.FromMilliseconds(100);

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly ReadModels _models = node.ReadModels;
    private readonly Dictionary<LocalService, ServiceSession> _sessions = [];
    private readonly Dictionary<LocalService, HealthCondition> _failures = [];

    /// <summary>The endpoints that are members or holders.</summary>
    private readonly SortedDictionary<EndpointId, EndpointState> _candidates = [];

    /// <summary>The latest move of each endpoint and address, until the journal has it.</summary>
    private readonly Dictionary<(EndpointId Endpoint, Ip Address), RecordClaim> _unjournaled = [];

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
        node.Writers.UnjournaledClaims.Current = [];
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
            case MoveDue due:
                Apply(due);
                break;
            case Journaled result when IsLatest(result.Request):
                OnJournaled(result);
                break;
            case RecordClaim retry when IsLatest(retry):
                Journal(retry);
                break;
            case Settled { Request: var stored } when IsLatest(stored):
                var key = (stored.Endpoint, stored.Address);
                _unjournaled.Remove(key);
                node.Writers.UnjournaledClaims.Current = _models.UnjournaledClaims.Current.Remove(key);
                break;
            case Journaled or RecordClaim or Settled:
                break;
            default:
                Unhandled(message);
                return;
        }

        Publish();
    }

    /// <summary>Finds the definitions and members. A join that concerns no service costs one lookup.</summary>
    private void FollowJournal()
    {
        var previous = _view;
        var view = _view = DesiredServices.WithClaims(_models.View.Current, _models.UnjournaledClaims.Current);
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
        _unjournaled[(request.Endpoint, request.Address)] = request;
        var due = new MoveDue(service, request, move, rival);
        Journal(request).WaitAsync(JournalTimeout).PipeTo(Self, success: () => due, failure: _ => due);
    }

    private bool IsLatest(RecordClaim request) =>
        ReferenceEquals(request, _unjournaled.GetValueOrDefault((request.Endpoint, request.Address)));

    /// <summary>Completes once the result is in this actor's mailbox.</summary>
    private Task Journal(RecordClaim request) =>
        networks
            .Request(request, MoveTimeout)
            .PipeTo(
                Self,
                success: reply => new Journaled(request, reply.Refusal is null),
                failure: _ => new Journaled(request, IsStored: false)
            );

    /// <summary>Retries a failed write, which the journal's own condition reports.</summary>
    private void OnJournaled(Journaled result)
    {
        var key = (result.Request.Endpoint, result.Request.Address);
        if (!result.IsStored && _models.View.Current.Endpoints.GetValueOrDefault(key.Endpoint) is { IsJoined: true })
        {
            Timers.StartSingleTimer(key, result.Request, RetryDelay);
            return;
        }

        if (!_models.UnjournaledClaims.Current.ContainsKey(key))
        {
            _unjournaled.Remove(key);
            return;
        }

        // A run in progress may have read the journal before the write, and would undo the move without the claim.
        var settled = new Settled(result.Request);
        Reconcile().PipeTo(Self, success: _ => settled, failure: _ => settled);
    }

    private Task<KernelReport> Reconcile() =>
        reconciler.Ask<KernelReport>(new Reconcile(WithSandboxes: false), MoveTimeout);

    private void Apply(MoveDue due)
    {
        var (request, claims) = (due.Request, _models.UnjournaledClaims.Current);
        if (IsLatest(request))
            node.Writers.UnjournaledClaims.Current = claims.SetItem((request.Endpoint, request.Address), request.Claim);
        Reconcile().PipeTo(Self, success: report => new Moved(due, report), failure: _ => new MoveFailed(due.Service));
    }

    private void OnMoved(Moved moved)
    {
        var (service, request, move, rival) = moved.Due;
        var endpoint = _view.Endpoints.GetValueOrDefault(request.Endpoint);
        _log.Log(
            move is HolderMove.TakeVacant or HolderMove.HandOver ? LogLevel.InfoLevel : LogLevel.WarningLevel,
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
            session.OnMoved(request, rival, moved.Report);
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

    private sealed record Journaled(RecordClaim Request, bool IsStored);

    private sealed record Settled(RecordClaim Request);

    private sealed record MoveDue(LocalService Service, RecordClaim Request, HolderMove Move, string? Rival);

    private sealed record MoveFailed(LocalService Service);

    private sealed record Moved(MoveDue Due, KernelReport Report);
}
