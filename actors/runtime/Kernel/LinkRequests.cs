using IpvlanActors.Runtime.Telemetry;

namespace IpvlanActors.Runtime.Kernel;

/// <summary>
/// Creates, changes and deletes individual links without a full scan, and lets each step follow. Runs inside
/// <see cref="ReconcilerActor"/>, which receives a <see cref="SlaveHandled"/> for each completed request. A
/// <see cref="ReconcileRun"/> uses this object without a lock, because runs and requests never overlap.
/// </summary>
internal sealed class LinkRequests(
    NodeContext node,
    NetlinkWorkerPool netlink,
    ReconcilerSteps steps,
    IActorRef reconciler
)
{
    private readonly Dictionary<EndpointId, IActorRef> _callers = [];

    /// <summary>Endpoints whose link is deleted or being deleted, but whose leave is not yet persisted.</summary>
    private readonly HashSet<EndpointId> _leaving = [];

    public ConfiguredLinks Configured { get; set; } = ConfiguredLinks.From(node.View.Current);

    public RuntimeLinkMonitor RuntimeLinks { get; } = new(node, netlink, steps);

    public bool HasPending => _callers.Count > 0;

    public IEnumerable<IActorRef> Callers => _callers.Values;

    /// <summary>The endpoints whose request is in progress.</summary>
    public IEnumerable<EndpointId> Pending => _callers.Keys;

    /// <param name="isFresh">Whether the link cannot exist yet. Otherwise it is read first.</param>
    public void Create(PlugSlave plug, bool isFresh, IActorRef replyTo)
    {
        var observed = node.ReadModels.Kernel.Current.Observed;
        var slave = steps.WithRouteMtu(plug.Slave, node.View.Current, observed);
        if (!IsJoined(slave))
        {
            var text = $"endpoint {slave.Endpoint.Short} is no longer joined to {slave.Sandbox.Path}";
            replyTo.Tell(new SlaveHandled(slave.Endpoint, new(FaultClass.NotFound, 0, text)));
            return;
        }

        // A run may have created the link after the join was persisted. The kernel would accept a second one.
        isFresh &= !Configured.Contains(slave.Endpoint);
        _leaving.Remove(slave.Endpoint);
        Configured = Configured.With(slave, node.View.Current);
        Track(
            slave.Endpoint,
            replyTo,
            Publish(slave.Network, slave.Endpoint, () => Create(plug with { Slave = slave }, isFresh))
        );
    }

    public void Create(PrepareRuntimeLink request, IActorRef replyTo)
    {
        _leaving.Remove(request.Slave.Endpoint);
        var work = request.OnlyPorts
            ? Republish(request.Slave.Endpoint)
            : Publish(request.Slave.Network, request.Slave.Endpoint, () => CreateForRuntime(request));
        Track(request.Slave.Endpoint, replyTo, work);
    }

    public void Delete(UnplugEndpoint unplug, IActorRef replyTo)
    {
        _leaving.Add(unplug.Endpoint);
        var deletion =
            unplug.IsLinkGone ? Task.FromResult(new OpsApplied([], []))
            : unplug.IsHandedOver ? DeleteHandedOver(unplug)
            : netlink.Unplug([
                new UnplugSlave(unplug.Network, unplug.Endpoint, unplug.Sandbox)
                {
                    Discards = ContainerRoutes.GetUnsharedDiscards(unplug.Endpoint, node.View.Current),
                },
            ]);
        foreach (var step in steps.All.Reverse())
            deletion = step.Withdraw(unplug.Endpoint, _leaving, deletion);
        Track(unplug.Endpoint, replyTo, deletion);
    }

    public void Change(ChangeLink request, IActorRef replyTo) =>
        Track(request.Endpoint, replyTo, request.Apply(netlink));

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

    private async Task<OpsApplied> Create(PlugSlave plug, bool isFresh)
    {
        using var span = Spans.Start("kernel", plug.Trace);
        var slave = plug.Slave;
        var applied = isFresh ? await netlink.Apply([plug]) : await CreateOrRepair(slave);
        if (isFresh && applied.Faults is [{ Class: FaultClass.Exists }])
            applied = await CreateOrRepair(slave); // a run created it, but failed before recording that
        if (slave.RouteMtu != 0 && applied.Faults.All(f => f is null)) // a scan repeats it if it fails
            await netlink.Apply([new LimitRoutes(slave.Network, slave.Endpoint, slave.Sandbox, slave.RouteMtu)]);
        if (!IsJoined(slave)) // the caller gave up while the link was being created
            await netlink.Unplug([new UnplugSlave(slave.Network, slave.Endpoint, slave.Sandbox)]);
        return applied;
    }

    private async Task<OpsApplied> CreateOrRepair(Slave slave)
    {
        var ops = KernelDelta.ForSlave(slave, await netlink.ReadSandbox(slave.Sandbox), []);
        return await netlink.Apply([.. ops]);
    }

    /// <summary>Creates a link in the host namespace, for a container runtime to move.</summary>
    private async Task<OpsApplied> CreateForRuntime(PrepareRuntimeLink request)
    {
        if (!request.Fresh && (await FindOnHost(request.Slave.Alias) is not null || await IsInSandbox(request)))
        {
            return new([], []);
        }

        return await netlink.Apply([new CreateRuntimeLink(request.Slave)]);
    }

    /// <summary>
    /// Deletes a runtime's link from whichever namespace holds it. Tries its name first, which saves a scan, then its
    /// alias, because a runtime that crashed may have left the link renamed.
    /// </summary>
    private async Task<OpsApplied> DeleteHandedOver(UnplugEndpoint unplug)
    {
        var alias = Ownership.SlaveAlias(unplug.Network, unplug.Endpoint);
        var deleted = await netlink.Unplug([new DeleteLink(Ownership.TemporaryName(unplug.Endpoint), alias)]);
        if (deleted.Faults is [null])
            return deleted;
        if (await FindOnHost(alias) is { } name)
            return await netlink.Unplug([new DeleteLink(name, alias)]);
        var found = await netlink.Identify(unplug.Sandbox.Path);
        if (found.Sandbox is { } sandbox)
            return await netlink.Unplug([new UnplugSlave(unplug.Network, unplug.Endpoint, sandbox)]);
        // A transient failure does not prove that the namespace is gone.
        return found.Fault is { Class: FaultClass.Transient } fault ? new([], [fault]) : new([], []);
    }

    private async Task<LinkName?> FindOnHost(string alias) =>
        (await netlink.Observe([])).Links.FirstOrDefault(l => l.Alias == alias)?.Name;

    private async Task<bool> IsInSandbox(PrepareRuntimeLink request) =>
        (await netlink.Identify(request.Sandbox.Path)).Sandbox is { } sandbox
        && (await netlink.ReadSandbox(sandbox)).Slaves.Any(s => s.Link.Alias == request.Slave.Alias);

    /// <summary>Creates a link unless a step prevents it.</summary>
    private async Task<OpsApplied> Publish(NetworkId network, EndpointId endpoint, Func<Task<OpsApplied>> createLink)
    {
        var fault = steps.Check(network, node.ReadModels.Kernel.Current.Observed)
            ?? await steps.Run(s => s.Publish(endpoint, _leaving, isEdit: false))
            ?? await steps.Run(s => s.Prepare(endpoint));
        if (fault is not null)
            return new([], [fault]);
        var applied = await createLink();

        // A transient fault has the caller delete the link.
        return applied.Faults.All(f => f is null) && await steps.Run(s => s.Complete(endpoint, false)) is { } incomplete
            ? new([], [incomplete with { Class = FaultClass.Transient }])
            : applied;
    }

    private async Task<OpsApplied> Republish(EndpointId endpoint) =>
        new([], [await steps.Run(s => s.Publish(endpoint, _leaving, isEdit: true))]);
}
