using System.Diagnostics;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Runtime.Telemetry;

namespace IpvlanActors.Runtime.Kernel;

/// <summary>
/// Creates, changes and deletes individual links without a full scan. Runs inside <see cref="ReconcilerActor"/>, which
/// receives a <see cref="SlaveHandled"/> for each completed request.
/// </summary>
internal sealed class LinkRequests(NodeContext node, NetlinkWorkerPool netlink, IActorRef reconciler)
{
    private readonly Dictionary<EndpointId, IActorRef> _callers = [];

    /// <summary>Endpoints whose link is deleted or being deleted, but whose leave is not yet persisted.</summary>
    private readonly HashSet<EndpointId> _leaving = [];

    public ContainerLinkState State { get; } = new(node, netlink, new(node, netlink, reconciler));

    public bool HasPending => _callers.Count > 0;

    public IEnumerable<IActorRef> Callers => _callers.Values;

    public void Create(PlugEndpoint plug, IActorRef replyTo)
    {
        var slave = plug.Slave;
        if (!IsJoined(slave))
        {
            var text = $"endpoint {slave.Endpoint.Short} is no longer joined to {slave.Sandbox.Path}";
            replyTo.Tell(new SlaveHandled(slave.Endpoint, new(FaultClass.NotFound, 0, text)));
            return;
        }

        _leaving.Remove(slave.Endpoint);
        State.Configured = State.Configured.With(slave, node.View.Current);
        var created = State.Nat.Publish(slave.Endpoint, _leaving, () => Create(slave, plug.Fresh, plug.Trace));
        Track(slave.Endpoint, replyTo, created);
    }

    public void Create(PrepareRuntimeLink request, IActorRef replyTo)
    {
        _leaving.Remove(request.Slave.Endpoint);
        var created = State.Nat.Publish(request.Slave.Endpoint, _leaving, () => RuntimeLinks.Create(netlink, request));
        Track(request.Slave.Endpoint, replyTo, created);
    }

    public void Delete(UnplugEndpoint unplug, IActorRef replyTo)
    {
        _leaving.Add(unplug.Endpoint);
        var deletion =
            unplug.IsLinkGone ? Task.FromResult(new OpsApplied([], []))
            : unplug.IsHandedOver ? RuntimeLinks.Delete(netlink, unplug)
            : netlink.Unplug([
                new UnplugSlave(unplug.Network, unplug.Endpoint, unplug.Sandbox)
                {
                    Discards = ContainerRoutes.GetUnsharedDiscards(unplug.Endpoint, node.View.Current),
                },
            ]);
        Track(unplug.Endpoint, replyTo, State.Nat.Withdraw(unplug.Endpoint, _leaving, deletion));
    }

    public void Readdress(ReaddressLink request, IActorRef replyTo) =>
        Track(request.Endpoint.Endpoint, replyTo, Readdress(request));

    /// <returns>True if the link was or is being deleted, so the reconciler must re-create it.</returns>
    public bool CancelDelete(EndpointId endpoint) => _leaving.Remove(endpoint);

    public void OnCompleted(SlaveHandled handled)
    {
        if (handled.Fault is { Class: not FaultClass.NotFound })
            // The link operation failed, so the endpoint stays attached to its container in the journal.
            _leaving.Remove(handled.Endpoint);
        if (_callers.Remove(handled.Endpoint, out var replyTo))
            replyTo.Tell(handled);
    }

    public ImmutableHashSet<EndpointId> GetLeavingEndpoints()
    {
        _leaving.RemoveWhere(e => node.View.Current.Endpoints.GetValueOrDefault(e) is not { IsJoined: true });
        return [.. _leaving];
    }

    /// <summary>
    /// Notifies the reconciler when the link operation ends, even on failure. Full reconciliations wait until then.
    /// </summary>
    private void Track(EndpointId endpoint, IActorRef replyTo, Task<OpsApplied> operation)
    {
        _callers[endpoint] = replyTo;
        operation.PipeTo(
            reconciler,
            success: applied => new SlaveHandled(endpoint, applied.Faults.FirstOrDefault(f => f is not null)),
            failure: e => new SlaveHandled(
                endpoint,
                new(FaultClass.Transient, 0, $"the netlink worker did not respond: {e.Message}")
            )
        );
    }

    /// <summary>
    /// Checks that the journal still has the endpoint attached to this namespace. If not, the caller timed out and the
    /// link must not exist: its address may have been reallocated, and reconciliation would not delete it.
    /// </summary>
    private bool IsJoined(Slave slave) =>
        node.View.Current.Endpoints.GetValueOrDefault(slave.Endpoint) is { IsJoined: true } endpoint
        && endpoint.Sandbox == slave.Sandbox;

    private async Task<OpsApplied> Create(Slave slave, bool fresh, ActivityContext trace)
    {
        using var span = Spans.Start("kernel", trace);
        var applied = fresh ? await netlink.Apply([new PlugSlave(slave)]) : await CreateOrRepair(slave);
        if (fresh && applied.Faults is [{ Class: FaultClass.Exists }])
            applied = await CreateOrRepair(slave); // the reconciler created it after the join was persisted
        if (!IsJoined(slave)) // the caller gave up while the link was being created
            await netlink.Unplug([new UnplugSlave(slave.Network, slave.Endpoint, slave.Sandbox)]);
        return applied;
    }

    private async Task<OpsApplied> Readdress(ReaddressLink request)
    {
        var (endpoint, lease) = request;
        var (sandbox, fault) = (endpoint.Sandbox, (KernelFault?)null);
        if (endpoint.IsHandedOver && await netlink.Identify(sandbox!.Path) is var found)
            (sandbox, fault) = (found.Sandbox, found.Fault);
        if (sandbox is null) // The container may be running, with a namespace path that the daemon cannot see.
            return new([], [fault! with { Class = FaultClass.Transient }]);
        var update = LeasedLinks.GetUpdate(endpoint, lease, await netlink.ReadSandbox(sandbox), node.View.Current);
        if (update is null)
            return new([], []);

        // Add the routes separately. One that another link provides is no failure, but must not hide one.
        var applied = await netlink.Apply([
            update with
            {
                Routes = [],
            },
            .. update.Routes.Select(route => new UpdateSlave(update.Slave, null, [route])),
        ]);
        return new([], [.. applied.Faults.Where((f, n) => n == 0 || f?.Class != FaultClass.Exists)]);
    }

    private async Task<OpsApplied> CreateOrRepair(Slave slave)
    {
        var ops = KernelDelta.ForSlave(slave, await netlink.ReadSandbox(slave.Sandbox), []);
        return await netlink.Apply([.. ops]);
    }
}
