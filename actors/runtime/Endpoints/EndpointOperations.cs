using System.Diagnostics;
using IpvlanActors.Domain.Dhcp;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Runtime.Telemetry;

namespace IpvlanActors.Runtime.Endpoints;

/// <param name="Refusal">The error for the caller, or null to reply with the endpoint's state.</param>
/// <param name="HasEnded">Whether the endpoint no longer exists, so that its addresses must be released.</param>
internal readonly record struct EndpointOutcome(Refusal? Refusal, bool HasEnded = false);

/// <summary>
/// Connects and disconnects an endpoint. Connecting is journaled before the link is created, and disconnecting after it
/// is deleted, so after a crash the journal records every link that may exist.
/// </summary>
internal sealed class EndpointOperations(
    IEntity<EndpointCommand, EndpointState> endpoint,
    NodeContext node,
    EndpointLink link
)
{
    private static readonly Refusal NetworkDetached = new(
        RefusalCodes.NetworkUnknown,
        "the network was detached from this host during the join."
    );

    public async ActorTask<EndpointOutcome> Join(JoinEndpoint command, ActivityContext trace)
    {
        var (isNew, isFresh) = (!endpoint.PendingState.Exists, !endpoint.PendingState.IsJoined);
        using (Spans.Start("journal the join", trace))
        {
            if (await endpoint.Execute(command) is { } refusal)
                return new(refusal, HasEnded: isNew && IsRejection(refusal));
        }

        node.CrashPoint("endpoint-join.journaled");
        var failure = await CreateLink(isFresh, trace);

        // Roll back only a new connection. An endpoint that was already connected may have a running container.
        if (failure is null || !isFresh)
            return new(failure);

        await endpoint.Execute(new FailJoin(node.Now(), failure.Text));
        if (!isNew)
            return new(failure);
        var removal = await RemoveUnlinked(LeaveReason.Asked, Stamp.Node);
        return removal.HasEnded ? new(failure, HasEnded: true) : removal;
    }

    public async ActorTask<EndpointOutcome> Create(CreateEndpoint command)
    {
        var refusal = await endpoint.Execute(command);
        node.CrashPoint("endpoint-create.journaled");
        return new(refusal);
    }

    /// <summary>
    /// Creates the link for a container runtime, which moves it into the sandbox. On a repeated request the runtime may
    /// already have moved the link, in which case nothing is created.
    /// </summary>
    public async ActorTask<EndpointOutcome> HandOver(HandOver request)
    {
        var (previous, sandbox) = (endpoint.PendingState, request.Sandbox);
        var isFresh = !previous.IsJoined || previous.Sandbox != sandbox;
        var refusal = await endpoint.Execute(
            new HandOverEndpoint(
                node.Now(request.Caller),
                sandbox,
                Ownership.TemporaryName(request.Endpoint),
                ContainerRoutes.ProvidesDefaultRoute(previous, sandbox, request.PicksDefault, node.View.Current)
            )
        );
        node.CrashPoint("endpoint-handover.journaled");
        if (refusal is not null)
            return new(refusal);

        var failure = await CreateLinkForRuntime(isFresh);
        if (failure is not null && isFresh)
            await endpoint.Execute(new FailJoin(node.Now(), failure.Text));
        return new(failure);
    }

    public async ActorTask<EndpointOutcome> SetNames(SetNames request) =>
        new(await endpoint.Execute(new NameEndpoint(node.Now(request.Caller), request.Names)));

    public async ActorTask<EndpointOutcome> RecordSlaac(RecordSlaac request) =>
        new(await endpoint.Execute(new AutoconfigureEndpoint(node.Now(), request.Sandbox, request.Addresses)));

    /// <summary>Changes the link first, so that the journal shows whether the change must be repeated.</summary>
    public async ActorTask<EndpointOutcome> Readdress(Lease lease)
    {
        if (
            endpoint.State.IsJoined
            && await endpoint.WaitFor(link.Readdress(endpoint.State, lease)) is { Class: not FaultClass.NotFound } fault
        )
        {
            return new(KernelRefusal.FromFault(fault));
        }

        return new(await endpoint.Execute(new ReaddressEndpoint(node.Now(), lease)));
    }

    public async ActorTask<EndpointOutcome> Adopt(ImmutableArray<EndpointCommand> commands)
    {
        var writes = new List<ActorTask<Refusal?>>();
        endpoint.PersistAsBatch(() => writes.AddRange(commands.Select(endpoint.Execute)));
        var refusal = await writes[^1]; // If an earlier command is rejected, so is the last.
        node.CrashPoint("endpoint-adopt.journaled");
        return new(refusal, HasEnded: IsRejection(refusal));
    }

    /// <summary>Disconnects the endpoint. It keeps its addresses and can be reconnected.</summary>
    public async ActorTask<EndpointOutcome> Leave(LeaveReason reason, string caller)
    {
        if (await DeleteLink() is { } failure)
            return RestoreLinkIfJoined(failure);
        var refusal = await endpoint.Execute(new LeaveEndpoint(node.Now(caller), reason));
        node.CrashPoint(reason == LeaveReason.Fenced ? "endpoint-fence.journaled" : "endpoint-leave.journaled");
        return RestoreLinkIfJoined(refusal);
    }

    public async ActorTask<EndpointOutcome> Remove(LeaveReason reason, string caller) =>
        await DeleteLink() is { } failure ? RestoreLinkIfJoined(failure) : await RemoveUnlinked(reason, caller);

    /// <summary>Removes an endpoint whose link was destroyed together with its namespace.</summary>
    public async ActorTask<EndpointOutcome> RemoveVanished()
    {
        // Conntrack would keep forwarding an active UDP flow to the old address. A failure does not block the removal.
        if (node.View.Current.Networks.GetValueOrDefault(endpoint.State.Network) is { Spec.HasNat: true })
            await endpoint.WaitFor(link.WithdrawNat(endpoint.State));
        return await RemoveUnlinked(LeaveReason.SandboxGone, Stamp.Node);
    }

    /// <summary>Removes an endpoint that has no link.</summary>
    private async ActorTask<EndpointOutcome> RemoveUnlinked(LeaveReason reason, string caller)
    {
        var refusal = await endpoint.Execute(new RemoveEndpoint(node.Now(caller), reason));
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
        if (DesiredKernel.GetSlave(endpoint.State, node.View.Current) is not { } slave)
            return NetworkDetached;
        using var span = Spans.Start("plug the link", trace);
        var fault = await endpoint.WaitFor(link.Create(slave, isFresh, span.ContextOr(trace)));
        node.CrashPoint("endpoint-join.plugged");
        if (fault is { Class: FaultClass.Transient } && isFresh) // The link may exist anyway.
            await endpoint.WaitFor(link.Delete(endpoint.State));
        return fault is null ? null : KernelRefusal.FromFault(fault);
    }

    private async ActorTask<Refusal?> CreateLinkForRuntime(bool isFresh)
    {
        if (DesiredKernel.GetRuntimeLink(endpoint.State, node.View.Current) is not { } runtimeLink)
            return NetworkDetached;
        var fault = await endpoint.WaitFor(link.CreateForRuntime(runtimeLink, endpoint.State.Sandbox!, isFresh));
        node.CrashPoint("endpoint-handover.made");
        return fault is null ? null : KernelRefusal.FromFault(fault);
    }

    private async ActorTask<Refusal?> DeleteLink()
    {
        if (!endpoint.State.IsJoined)
            return null;
        var fault = await endpoint.WaitFor(link.Delete(endpoint.State));
        node.CrashPoint("endpoint-leave.unplugged");
        return fault is null or { Class: FaultClass.NotFound } ? null : KernelRefusal.FromFault(fault);
    }

    private EndpointOutcome RestoreLinkIfJoined(Refusal? refusal)
    {
        if (endpoint.State.IsJoined)
            link.CancelDelete();
        return new(refusal);
    }
}
