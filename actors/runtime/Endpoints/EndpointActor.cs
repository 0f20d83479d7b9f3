using System.Diagnostics;
using Akka.Persistence;
using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Runtime.Dhcp;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Telemetry;

namespace IpvlanActors.Runtime.Endpoints;

/// <summary>
/// Owns one endpoint's journal and link, and runs one operation at a time, stashing other requests. Connecting is
/// journaled before the link is created, and disconnecting after it is deleted, so after a crash the journal records
/// every link that may exist.
/// </summary>
internal sealed class EndpointActor(NodeContext node, EndpointId endpoint, IActorRef reconciler)
    : EntityActor<EndpointDecider, EndpointCommand, EndpointEvent, EndpointState>(PersistenceIds.Endpoint(endpoint))
{
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan KernelTimeout = TimeSpan.FromSeconds(60);

    private static readonly Refusal NetworkDetached = new(
        RefusalCodes.NetworkUnknown,
        "the network was detached from this host during the join."
    );

    private bool _isBusy;

    /// <summary>Set once the endpoint's addresses are being released. It can then no longer be connected.</summary>
    private bool _hasEnded;

    /// <summary>Endpoints have no snapshots, so a join need not wait for a query that looks for one.</summary>
    public override Recovery Recovery { get; } = new(SnapshotSelectionCriteria.None);

    internal static Refusal JustRemoved =>
        new(RefusalCodes.EndpointUnknown, "the endpoint was removed concurrently. Retry the request.");

    private bool IsOwned => node.View.Current.Networks.GetValueOrDefault(State.Network)?.Owns(State) == true;

    /// <summary>Returns whether the request is valid only while the network holds the endpoint's addresses.</summary>
    internal static bool NeedsAddresses(object request) => request is JoinEndpoint or CreateEndpoint or AdoptEndpoint;

    protected override void PreStart() => SetReceiveTimeout(IdleTimeout);

    protected override void OnEventPersisted(EndpointEvent @event) =>
        node.View.Update(view => view.With(endpoint, State));

    /// <summary>
    /// Updates the host's in-memory state after journal replay, because a write reported as failed may have been saved.
    /// </summary>
    protected override void OnRecover(object message)
    {
        base.OnRecover(message);
        if (message is not RecoveryCompleted)
            return;
        var isKnown = State.Exists || node.View.Current.Endpoints.ContainsKey(endpoint);
        if (isKnown)
            node.View.Update(view => view.With(endpoint, State, events: 0));
        var wasUncertain = node.View.UncertainEndpoints.TryRemove(endpoint, out _);
        if (wasUncertain && isKnown)
            OnFault();
        _hasEnded = isKnown && !State.Exists;
        if (_hasEnded)
            Context.Parent.Tell(new EndpointEnded(endpoint, State), ActorRefs.NoSender);
        else if (wasUncertain && !isKnown)
            Context.Parent.Tell(new Passivate(endpoint)); // The network then releases the addresses.
    }

    protected override void PostStop()
    {
        if (!ReferenceEquals(State, PendingState))
            node.View.UncertainEndpoints[endpoint] = true;
        base.PostStop();
    }

    /// <summary>Has the link reconciled with the journal, because its state is unknown.</summary>
    protected override void OnFault()
    {
        reconciler.Tell(new CancelUnplug(endpoint));
        reconciler.Tell(new Reconcile(WithSandboxes: true));
    }

    protected override void OnRequest(object message)
    {
        switch (message)
        {
            case ReceiveTimeout when !_isBusy:
                Context.Parent.Tell(new Passivate(endpoint));
                break;
            case Stop when !_isBusy || !PendingState.Exists:
                Context.Stop(Self);
                break;
            case not ReceiveTimeout when _isBusy: // includes Stop: a request may arrive just after Passivate
                Stash.Stash();
                break;

            case var _ when _hasEnded && NeedsAddresses(message):
                Sender.Tell(JustRemoved);
                break;
            case JoinEndpoint join:
                Start(Join(join));
                break;
            case CreateEndpoint create:
                Start(Create(create));
                break;
            case AdoptEndpoint adopt:
                Start(Adopt(adopt.Commands));
                break;
            case HandOver handOver:
                Start(HandOver(handOver));
                break;
            case AwaitOutcome:
                Sender.Tell(Done.Instance);
                break;
            case SetNames request:
                Start(Record(new NameEndpoint(node.Now(request.Caller), request.Names)));
                break;
            case RecordSlaac request:
                Start(Record(new AutoconfigureEndpoint(node.Now(), request.Sandbox, request.Addresses)));
                break;
            case RecordClaim request:
                Start(Record(new ClaimServiceAddress(node.Now(), request.Address, request.Claim, request.Reason)));
                break;
            case Readdress request:
                Start(Readdress(request.Lease));
                break;

            case Leave leave:
                Start(Leave(LeaveReason.Asked, leave.Caller));
                break;
            case Remove remove:
                Start(Remove(LeaveReason.Asked, remove.Caller));
                break;
            case Forget forget:
                LogRemoval("it no longer exists in its container runtime");
                Start(Remove(LeaveReason.Forgotten, forget.Caller));
                break;
            case FenceEndpoint when State.IsJoined && !IsOwned:
                Log.Error(
                    "disconnecting endpoint {Endpoint} ({Name}): this host may no longer use {Addresses}",
                    endpoint,
                    State.Names.GetDisplayName(State.Name),
                    string.Join(", ", State.Addresses)
                );
                Start(Leave(LeaveReason.Fenced, Stamp.Node));
                break;
            case SandboxGone gone when State.IsJoined && State.Sandbox == gone.Sandbox:
                LogRemoval($"its link or namespace {gone.Sandbox.Path} no longer exists");
                Start(RemoveVanished());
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

    private void Start(ActorTask<Outcome> operation)
    {
        _isBusy = true;
        Run(operation, Finish);
    }

    private void Finish(IActorRef replyTo, Outcome outcome)
    {
        Result<EndpointState> result = outcome.Refusal is { } refusal ? refusal : State;
        if (outcome.HasEnded)
            Context.Parent.Tell(new EndpointEnded(endpoint, result), replyTo);
        else
            replyTo.Reply(result);
        _hasEnded |= outcome.HasEnded;
        _isBusy = false;
        Stash.UnstashAll(); // Also after a removal: stashed callers need replies, and Stop is sent only once.
    }

    private async ActorTask<Outcome> Join(JoinEndpoint command)
    {
        var (isNew, isFresh) = (!PendingState.Exists, !PendingState.IsJoined);
        using (Spans.Start("journal the join", command.Trace))
        {
            if (await Execute(command) is { } refusal)
                return new(refusal, HasEnded: isNew && IsRejection(refusal));
        }

        node.CrashPoint("endpoint-join.journaled");
        var failure = await CreateLink(isFresh, command.Trace);

        // Roll back only a new connection. An endpoint that was already connected may have a running container.
        if (failure is null || !isFresh)
            return new(failure);

        await Execute(new FailJoin(node.Now(), failure.Text));
        if (!isNew)
            return new(failure);
        var removal = await RemoveUnlinked(LeaveReason.Asked, Stamp.Node);
        return removal.HasEnded ? new(failure, HasEnded: true) : removal;
    }

    private async ActorTask<Outcome> Create(CreateEndpoint command)
    {
        var refusal = await Execute(command);
        node.CrashPoint("endpoint-create.journaled");
        return new(refusal);
    }

    /// <summary>
    /// Creates the link for a container runtime, which moves it into the sandbox. On a repeated request the runtime may
    /// already have moved the link, in which case nothing is created.
    /// </summary>
    private async ActorTask<Outcome> HandOver(HandOver request)
    {
        var (previous, sandbox) = (PendingState, request.Sandbox);
        var isFresh = !previous.IsJoined || previous.Sandbox != sandbox;
        var refusal = await Execute(
            new HandOverEndpoint(
                node.Now(request.Caller),
                sandbox,
                Ownership.TemporaryName(request.Endpoint),
                ContainerRoutes.ProvidesDefaultRoute(previous, sandbox, request.PicksDefault, node.View.Current)
            )
            {
                Published = request.Published,
                Mac = request.Mac,
            }
        );
        node.CrashPoint("endpoint-handover.journaled");
        if (refusal is not null)
            return new(refusal);
        if (request.Published is not null)
            return new(State.IsJoined ? await CreateLinkForRuntime(isFresh: false, onlyPorts: true) : null);

        var failure = await CreateLinkForRuntime(isFresh);
        if (failure is not null && isFresh)
            await Execute(new FailJoin(node.Now(), failure.Text));
        return new(failure);
    }

    private async ActorTask<Outcome> Record(EndpointCommand command) => new(await Execute(command));

    /// <summary>Changes the link first, so that the journal shows whether the change must be repeated.</summary>
    private async ActorTask<Outcome> Readdress(Lease lease)
    {
        if (
            State.IsJoined
            && await AskKernel(LeasedLinkChange.Create(node.View, State, lease))
                is { Class: not FaultClass.NotFound } fault
        )
        {
            return new(ToRefusal(fault));
        }

        return new(await Execute(new ReaddressEndpoint(node.Now(), lease)));
    }

    private async ActorTask<Outcome> Adopt(ImmutableArray<EndpointCommand> commands)
    {
        var writes = new List<ActorTask<Refusal?>>();
        PersistAsBatch(() => writes.AddRange(commands.Select(Execute)));
        var refusal = await writes[^1]; // If an earlier command is rejected, so is the last.
        node.CrashPoint("endpoint-adopt.journaled");
        return new(refusal, HasEnded: IsRejection(refusal));
    }

    /// <summary>Disconnects the endpoint. It keeps its addresses and can be reconnected.</summary>
    private async ActorTask<Outcome> Leave(LeaveReason reason, string caller)
    {
        if (await DeleteLink() is { } failure)
            return RestoreLinkIfJoined(failure);
        var refusal = await Execute(new LeaveEndpoint(node.Now(caller), reason));
        node.CrashPoint(reason == LeaveReason.Fenced ? "endpoint-fence.journaled" : "endpoint-leave.journaled");
        return RestoreLinkIfJoined(refusal);
    }

    private async ActorTask<Outcome> Remove(LeaveReason reason, string caller) =>
        await DeleteLink() is { } failure ? RestoreLinkIfJoined(failure) : await RemoveUnlinked(reason, caller);

    /// <summary>Removes an endpoint whose link was destroyed together with its namespace.</summary>
    private async ActorTask<Outcome> RemoveVanished()
    {
        // Conntrack would keep forwarding an active UDP flow to the old address. A failure does not block the removal.
        if (node.View.Current.Networks.GetValueOrDefault(State.Network) is { Spec.HasNat: true })
            await AskKernel(new UnplugEndpoint(State.Network, endpoint, State.Sandbox!) { IsLinkGone = true });
        return await RemoveUnlinked(LeaveReason.SandboxGone, Stamp.Node);
    }

    /// <summary>Removes an endpoint that has no link.</summary>
    private async ActorTask<Outcome> RemoveUnlinked(LeaveReason reason, string caller)
    {
        var refusal = await Execute(new RemoveEndpoint(node.Now(caller), reason));
        node.CrashPoint("endpoint-rm.journaled");
        return RefusalCodes.HasStopped(refusal?.Code) ? RestoreLinkIfJoined(refusal) : new(refusal, HasEnded: true);
    }

    /// <summary>
    /// Returns whether the command was definitely rejected. After a journal failure the outcome is unknown, so the
    /// addresses must stay allocated.
    /// </summary>
    private static bool IsRejection(Refusal? refusal) => refusal is not null && !RefusalCodes.HasStopped(refusal.Code);

    /// <param name="isFresh">Whether the endpoint was not yet joined, so that its link cannot exist.</param>
    private async ActorTask<Refusal?> CreateLink(bool isFresh, ActivityContext trace)
    {
        if (DesiredKernel.GetSlave(State, node.View.Current) is not { } slave)
            return NetworkDetached;
        using var span = Spans.Start("plug the link", trace);
        var plug = new PlugSlave(slave) { Trace = span.ContextOr(trace) };
        var restore = new RestoreLink(plug);
        var fault = await AskKernel(isFresh ? plug : restore, isFresh ? restore : null);
        node.CrashPoint("endpoint-join.plugged");
        if (fault is { Class: FaultClass.Transient } && isFresh) // The link may exist anyway.
            await Unplug();
        return fault is null ? null : KernelRefusal.FromFault(fault, slave.Type);
    }

    private async ActorTask<Refusal?> CreateLinkForRuntime(bool isFresh, bool onlyPorts = false)
    {
        if (DesiredKernel.GetRuntimeLink(State, node.View.Current) is not { } runtimeLink)
            return NetworkDetached;
        var prepare = new PrepareRuntimeLink(runtimeLink, State.Sandbox!, isFresh) { OnlyPorts = onlyPorts };
        var fault = await AskKernel(prepare, isFresh ? prepare with { Fresh = false } : null);
        node.CrashPoint("endpoint-handover.made");
        return fault is null ? null : KernelRefusal.FromFault(fault, runtimeLink.Type);
    }

    private async ActorTask<Refusal?> DeleteLink()
    {
        if (!State.IsJoined)
            return null;
        var fault = await Unplug();
        node.CrashPoint("endpoint-leave.unplugged");
        return fault is null or { Class: FaultClass.NotFound } ? null : ToRefusal(fault);
    }

    private Refusal ToRefusal(KernelFault fault) =>
        KernelRefusal.FromFault(fault, node.ReadModels.GetSpec(State.Network)?.LinkType);

    private Outcome RestoreLinkIfJoined(Refusal? refusal)
    {
        if (State.IsJoined)
            reconciler.Tell(new CancelUnplug(endpoint));
        return new(refusal);
    }

    private ActorTask<KernelFault?> Unplug() =>
        AskKernel(new UnplugEndpoint(State.Network, endpoint, State.Sandbox!, State.IsHandedOver));

    /// <summary>Sends a request for this endpoint's link to the reconciler.</summary>
    /// <param name="retry">
    /// The request to send after a reconciliation if the parent link is missing. Another program may have deleted a
    /// VLAN so recently that the reconciler has not yet re-created it.
    /// </param>
    /// <returns>The kernel error, or null on success.</returns>
    private ActorTask<KernelFault?> AskKernel(object request, object? retry = null) =>
        WaitFor(AskReconciler(request, retry));

    private async Task<KernelFault?> AskReconciler(object request, object? retry)
    {
        try
        {
            var fault = (await reconciler.Ask<SlaveHandled>(request, KernelTimeout)).Fault;
            if (retry is null || fault is not { Errno: Errno.ENODEV })
                return fault;
            await reconciler.Ask<KernelReport>(new Reconcile(WithSandboxes: false), KernelTimeout);
            return (await reconciler.Ask<SlaveHandled>(retry, KernelTimeout)).Fault;
        }
        catch (Exception e) when (e is AskTimeoutException or TaskCanceledException)
        {
            return new(
                FaultClass.Transient,
                0,
                $"kernel request timed out after {KernelTimeout.TotalSeconds} s: {e.Message}"
            );
        }
    }

    /// <summary>A reboot ends every container, so only another cause is a warning.</summary>
    private void LogRemoval(string cause)
    {
        var isFromEarlierBoot = State.Sandbox is { } sandbox && sandbox.BootId != node.BootId;
        Log.Log(
            isFromEarlierBoot ? LogLevel.InfoLevel : LogLevel.WarningLevel,
            cause: null,
            "endpoint {Endpoint} ({Name}): removing it because {Cause}",
            endpoint,
            State.Names.GetDisplayName(State.Name),
            isFromEarlierBoot ? "the host has rebooted" : cause
        );
    }

    internal sealed record Passivate(EndpointId Endpoint);

    internal sealed record Stop;

    /// <param name="Refusal">The error for the caller, or null to reply with the endpoint's state.</param>
    /// <param name="HasEnded">Whether the endpoint no longer exists, so that its addresses must be released.</param>
    private readonly record struct Outcome(Refusal? Refusal, bool HasEnded = false);
}

/// <summary>Records an existing container link that the journal lacks. The commands re-create its endpoint.</summary>
internal sealed record AdoptEndpoint(EndpointId Endpoint, ImmutableArray<EndpointCommand> Commands);

/// <summary>
/// Notifies the network that the endpoint was removed. The network releases the addresses, then passes the result to
/// the sender.
/// </summary>
internal sealed record EndpointEnded(EndpointId Endpoint, Result<EndpointState> Result);
