using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Runtime.Networks;

namespace IpvlanActors.Runtime.Endpoints;

/// <summary>
/// Owns one endpoint's journal and runs one operation at a time, stashing other requests. Delegates the work to
/// <see cref="EndpointConnector"/> and <see cref="EndpointRemoval"/>.
/// </summary>
internal sealed class EndpointActor
    : DeciderActor<EndpointDecider, EndpointCommand, EndpointEvent, EndpointState>,
        IEndpoint
{
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(2);

    private readonly NodeContext _node;
    private readonly EndpointId _endpoint;
    private readonly EndpointLink _link;
    private readonly EndpointConnector _joining;
    private readonly EndpointRemoval _removal;
    private bool _isBusy;

    /// <summary>Set once the addresses are being released. Further joins are rejected.</summary>
    private bool _hasEnded;

    public EndpointActor(NodeContext node, EndpointId endpoint, IActorRef reconciler)
        : base(PersistenceIds.Endpoint(endpoint))
    {
        (_node, _endpoint) = (node, endpoint);
        _link = new(endpoint, reconciler);
        _removal = new(this, node, _link);
        _joining = new(this, node, _link, _removal);
    }

    internal static Refusal JustRemoved =>
        new(RefusalCodes.EndpointUnknown, "the endpoint was removed concurrently. Retry the request.");

    private bool IsOwned => _node.View.Current.Networks.GetValueOrDefault(State.Network)?.Owns(State.Addresses) == true;

    EndpointId IEndpoint.Id => _endpoint;

    EndpointState IEndpoint.State => State;

    EndpointState IEndpoint.PendingState => PendingState;

    void IEndpoint.BeginOperation() => _isBusy = true;

    void IEndpoint.Decide(EndpointCommand command, Action<Refusal?> callback) => Decide(command, callback);

    void IEndpoint.ContinueWith(Task<KernelFault?> kernel, Action<KernelFault?> next) =>
        ActorContinuation.Schedule(kernel, Self, ReplyTo, next);

    void IEndpoint.CompleteOperation(IActorRef replyTo, Refusal? refusal) => Finish(replyTo, refusal);

    void IEndpoint.CompleteRemoval(IActorRef replyTo, object reply) => End(replyTo, reply);

    protected override void PreStart() => SetReceiveTimeout(IdleTimeout);

    protected override void OnEventPersisted(EndpointEvent @event) =>
        _node.View.Update(view => view.With(_endpoint, State));

    /// <summary>Refreshes the view on recovery: a write reported as failed may still have been persisted.</summary>
    protected override void OnRecover(object message)
    {
        base.OnRecover(message);
        if (message is RecoveryCompleted && (State.Exists || _node.View.Current.Endpoints.ContainsKey(_endpoint)))
            _node.View.Update(view => view.With(_endpoint, State, events: 0));
    }

    protected override void OnFault() => _link.Restore();

    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case ActorContinuation step:
                step.Run();
                break;
            case ReceiveTimeout when !_isBusy:
                Context.Parent.Tell(new Passivate(_endpoint));
                break;
            case Stop when !_isBusy || !PendingState.Exists:
                Context.Stop(Self);
                break;
            case not ReceiveTimeout when _isBusy: // includes Stop: a request may arrive just after Passivate
                Stash.Stash();
                break;

            case JoinWithAddresses
            or CreateWithAddresses
            or AdoptWithAddresses when _hasEnded:
                Sender.Tell(JustRemoved);
                break;
            case JoinWithAddresses join:
                _joining.Join(join, Sender);
                break;
            case CreateWithAddresses create:
                Create(create.Command, Sender);
                break;
            case AdoptWithAddresses adopt:
                Adopt(adopt.Commands, Sender);
                break;
            case HandOver handOver:
                _joining.HandOver(handOver, Sender);
                break;

            case Leave leave:
                _removal.Leave(leave.Caller, Sender);
                break;
            case Remove remove:
                _removal.Remove(LeaveReason.Asked, remove.Caller, Sender);
                break;
            case Forget forget:
                Warn("removing it because it no longer exists in its container runtime");
                _removal.Remove(LeaveReason.Forgotten, forget.Caller, Sender);
                break;
            case FenceEndpoint when State.IsJoined && !IsOwned:
                Log.Error(
                    "disconnecting endpoint {Endpoint} ({Name}): another host now owns {Addresses}",
                    _endpoint,
                    State.Name,
                    string.Join(", ", State.Addresses)
                );
                _removal.Fence();
                break;
            case SandboxGone gone when State.IsJoined && State.Sandbox == gone.Sandbox:
                Warn($"removing it because its link or namespace {gone.Sandbox.Path} no longer exists");
                _removal.RemoveUnlinked(LeaveReason.SandboxGone, ActorRefs.Nobody, null);
                break;
            case FenceEndpoint or SandboxGone:
                break; // stale notification
            default:
                Unhandled(message);
                break;
        }
    }

    private void Create(CreateEndpoint command, IActorRef replyTo)
    {
        _isBusy = true;
        Decide(command, refusal =>
        {
            _node.CrashPoint("endpoint-create.journaled");
            Finish(replyTo, refusal);
        });
    }

    private void Adopt(ImmutableArray<EndpointCommand> commands, IActorRef replyTo)
    {
        _isBusy = true;
        PersistAsBatch(() =>
        {
            foreach (var command in commands.SkipLast(1))
                Decide(command, static _ => { }); // a rejection here also rejects the last command
            Decide(commands[^1], refusal =>
            {
                _node.CrashPoint("endpoint-adopt.journaled");
                if (refusal is null || RefusalCodes.HasStopped(refusal.Code))
                    Finish(replyTo, refusal);
                else
                    End(replyTo, refusal);
            });
        });
    }

    private void Finish(IActorRef replyTo, Refusal? refusal)
    {
        _isBusy = false;
        replyTo.Tell((object?)refusal ?? State);
        Stash.UnstashAll();
    }

    private void End(IActorRef replyTo, object reply)
    {
        (_hasEnded, _isBusy) = (true, false);
        Context.Parent.Tell(new EndpointEnded(_endpoint, replyTo, reply));
        Stash.UnstashAll(); // stashed callers still need replies, and Stop is sent only once
    }

    private void Warn(string message) =>
        Log.Warning("endpoint {Endpoint} ({Name}): {What}", _endpoint, State.Name, message);

    internal sealed record Passivate(EndpointId Endpoint) : INoSerializationVerificationNeeded;

    internal sealed class Stop : INoSerializationVerificationNeeded
    {
        public static readonly Stop Instance = new();
    }
}
