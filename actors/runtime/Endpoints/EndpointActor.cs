using System.Diagnostics;
using Akka.Persistence;
using IpvlanActors.Runtime.EventSourcing;

namespace IpvlanActors.Runtime.Endpoints;

/// <summary>
/// Owns one endpoint's journal and runs one operation at a time, stashing other requests. Delegates the work to
/// <see cref="EndpointOperations"/>.
/// </summary>
internal sealed class EndpointActor : EntityActor<EndpointDecider, EndpointCommand, EndpointEvent, EndpointState>
{
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(2);

    private readonly NodeContext _node;
    private readonly EndpointId _endpoint;
    private readonly EndpointLink _link;
    private readonly EndpointOperations _operations;
    private bool _isBusy;

    /// <summary>Set once the endpoint's addresses are being released. It can then no longer be connected.</summary>
    private bool _hasEnded;

    public EndpointActor(NodeContext node, EndpointId endpoint, IActorRef reconciler)
        : base(PersistenceIds.Endpoint(endpoint))
    {
        (_node, _endpoint) = (node, endpoint);
        _link = new(endpoint, reconciler);
        _operations = new(this, node, _link);
    }

    internal static Refusal JustRemoved =>
        new(RefusalCodes.EndpointUnknown, "the endpoint was removed concurrently. Retry the request.");

    private bool IsOwned => _node.View.Current.Networks.GetValueOrDefault(State.Network)?.Owns(State) == true;

    protected override void PreStart() => SetReceiveTimeout(IdleTimeout);

    protected override void OnEventPersisted(EndpointEvent @event) =>
        _node.View.Update(view => view.With(_endpoint, State));

    /// <summary>
    /// Updates the host's in-memory state after journal replay, because a write reported as failed may have been saved.
    /// </summary>
    protected override void OnRecover(object message)
    {
        base.OnRecover(message);
        if (message is RecoveryCompleted && (State.Exists || _node.View.Current.Endpoints.ContainsKey(_endpoint)))
            _node.View.Update(view => view.With(_endpoint, State, events: 0));
    }

    protected override void OnFault() => _link.Restore();

    protected override void OnRequest(object message)
    {
        switch (message)
        {
            case ReceiveTimeout when !_isBusy:
                Context.Parent.Tell(new Passivate(_endpoint));
                break;
            case Stop when !_isBusy || !PendingState.Exists:
                Context.Stop(Self);
                break;
            case not ReceiveTimeout when _isBusy: // includes Stop: a request may arrive just after Passivate
                Stash.Stash();
                break;

            case AdmittedEndpoint when _hasEnded:
                Sender.Tell(JustRemoved);
                break;
            case JoinWithAddresses join:
                Start(_operations.Join(join.Command, join.Trace));
                break;
            case CreateWithAddresses create:
                Start(_operations.Create(create.Command));
                break;
            case AdoptWithAddresses adopt:
                Start(_operations.Adopt(adopt.Commands));
                break;
            case HandOver handOver:
                Start(_operations.HandOver(handOver));
                break;
            case SetNames request:
                Start(_operations.SetNames(request));
                break;
            case RecordSlaac request:
                Start(_operations.RecordSlaac(request));
                break;
            case Readdress request:
                Start(_operations.Readdress(request.Lease));
                break;

            case Leave leave:
                Start(_operations.Leave(LeaveReason.Asked, leave.Caller));
                break;
            case Remove remove:
                Start(_operations.Remove(LeaveReason.Asked, remove.Caller));
                break;
            case Forget forget:
                Warn("removing it because it no longer exists in its container runtime");
                Start(_operations.Remove(LeaveReason.Forgotten, forget.Caller));
                break;
            case FenceEndpoint when State.IsJoined && !IsOwned:
                Log.Error(
                    "disconnecting endpoint {Endpoint} ({Name}): this host may no longer use {Addresses}",
                    _endpoint,
                    State.Name,
                    string.Join(", ", State.Addresses)
                );
                Start(_operations.Leave(LeaveReason.Fenced, Stamp.Node));
                break;
            case SandboxGone gone when State.IsJoined && State.Sandbox == gone.Sandbox:
                Warn($"removing it because its link or namespace {gone.Sandbox.Path} no longer exists");
                Start(_operations.RemoveVanished());
                break;
            case SandboxGone when !Sender.IsNobody(): // The endpoint has moved or was removed.
                Sender.Tell(State);
                break;
            case FenceEndpoint or SandboxGone:
                break; // stale notification
            default:
                Unhandled(message);
                break;
        }
    }

    private void Start(ActorTask<EndpointOutcome> operation)
    {
        _isBusy = true;
        Run(operation, Finish);
    }

    private void Finish(IActorRef replyTo, EndpointOutcome outcome)
    {
        Result<EndpointState> result = outcome.Refusal is { } refusal ? refusal : State;
        if (outcome.HasEnded)
            Context.Parent.Tell(new EndpointEnded(_endpoint, result), replyTo);
        else
            replyTo.Reply(result);
        _hasEnded |= outcome.HasEnded;
        _isBusy = false;
        Stash.UnstashAll(); // Also after a removal: stashed callers need replies, and Stop is sent only once.
    }

    private void Warn(string message) =>
        Log.Warning("endpoint {Endpoint} ({Name}): {What}", _endpoint, State.Name, message);

    internal sealed record Passivate(EndpointId Endpoint);

    internal sealed record Stop;
}

/// <summary>A request for an endpoint whose addresses are already allocated.</summary>
internal abstract record AdmittedEndpoint(EndpointId Endpoint);

/// <summary>Joins the endpoint, creating it if necessary.</summary>
internal sealed record JoinWithAddresses(JoinEndpoint Command) : AdmittedEndpoint(Command.Endpoint)
{
    public ActivityContext Trace { get; init; }
}

/// <summary>Creates the endpoint if it does not exist.</summary>
internal sealed record CreateWithAddresses(CreateEndpoint Command) : AdmittedEndpoint(Command.Endpoint);

/// <summary>Records an existing container link that the journal lacks. The commands re-create its endpoint.</summary>
internal sealed record AdoptWithAddresses(EndpointId Endpoint, ImmutableArray<EndpointCommand> Commands)
    : AdmittedEndpoint(Endpoint);

/// <summary>
/// Notifies the network that the endpoint was removed. The network releases the addresses, then passes the result to
/// the sender.
/// </summary>
internal sealed record EndpointEnded(EndpointId Endpoint, Result<EndpointState> Result);
