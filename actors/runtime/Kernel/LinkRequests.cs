using System.Collections.Immutable;
using System.Diagnostics;
using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Runtime.Telemetry;

namespace IpvlanActors.Runtime.Kernel;

/// <summary>
/// Creates and deletes individual endpoint links without a full scan. Runs inside <see cref="ReconcilerActor"/>, which
/// receives a <see cref="SlaveHandled"/> for each completed request.
/// </summary>
internal sealed class LinkRequests(NodeContext node, KernelLanes lanes, IActorRef reconciler)
{
    private readonly Dictionary<EndpointId, IActorRef> _askers = [];

    /// <summary>Endpoints whose link is deleted or being deleted, but whose leave is not yet persisted.</summary>
    private readonly HashSet<EndpointId> _leaving = [];

    public bool AreUnderWay => _askers.Count > 0;

    public IEnumerable<IActorRef> Askers => _askers.Values;

    public void Make(PlugEndpoint plug, IActorRef asker)
    {
        var slave = plug.Slave;
        if (!IsJoined(slave))
        {
            var text = $"endpoint {slave.Endpoint.Short} is no longer joined to {slave.Sandbox.Path}";
            asker.Tell(new SlaveHandled(slave.Endpoint, new(FaultClass.NotFound, 0, text)));
            return;
        }

        _leaving.Remove(slave.Endpoint);
        Begin(slave.Endpoint, asker, Make(slave, plug.Fresh, plug.Trace));
    }

    public void Make(MakeRuntimeLink make, IActorRef asker)
    {
        _leaving.Remove(make.Slave.Endpoint);
        Begin(make.Slave.Endpoint, asker, RuntimeLinks.Make(lanes, make));
    }

    public void Delete(UnplugEndpoint unplug, IActorRef asker)
    {
        _leaving.Add(unplug.Endpoint);
        Begin(
            unplug.Endpoint,
            asker,
            unplug.IsHandedOver
                ? RuntimeLinks.Delete(lanes, unplug)
                : lanes.Unplug([new UnplugSlave(unplug.Network, unplug.Endpoint, unplug.Sandbox)])
        );
    }

    /// <returns>True if the link was or is being deleted, so a run must re-create it.</returns>
    public bool Keep(EndpointId endpoint) => _leaving.Remove(endpoint);

    public void Handled(SlaveHandled handled)
    {
        if (handled.Fault is { Class: not FaultClass.NotFound })
            // The request failed, so the journal still records the endpoint as joined.
            _leaving.Remove(handled.Endpoint);
        if (_askers.Remove(handled.Endpoint, out var asker))
            asker.Tell(handled);
    }

    public ImmutableHashSet<EndpointId> Leaving()
    {
        _leaving.RemoveWhere(e => node.View.Current.Endpoints.GetValueOrDefault(e) is not { IsJoined: true });
        return [.. _leaving];
    }

    /// <summary>
    /// Tracks a request. Runs wait for all active requests, so even a faulted task reports completion.
    /// </summary>
    private void Begin(EndpointId endpoint, IActorRef asker, Task<OpsApplied> applying)
    {
        _askers[endpoint] = asker;
        applying.PipeTo(
            reconciler,
            success: applied => new SlaveHandled(endpoint, applied.Faults.FirstOrDefault(f => f is not null)),
            failure: e => new SlaveHandled(
                endpoint,
                new(FaultClass.Transient, 0, $"the netlink worker did not respond: {e.Message}")
            )
        );
    }

    /// <summary>
    /// Checks that the endpoint is still joined. A join is persisted before its link is requested, so a mismatch means
    /// that the caller timed out. The address may have been reallocated, and no run cleans up a removed endpoint's
    /// link.
    /// </summary>
    private bool IsJoined(Slave slave) =>
        node.View.Current.Endpoints.GetValueOrDefault(slave.Endpoint) is { IsJoined: true } endpoint
        && endpoint.Sandbox == slave.Sandbox;

    private async Task<OpsApplied> Make(Slave slave, bool fresh, ActivityContext trace)
    {
        using var span = Spans.Start("kernel", trace);
        var applied = fresh ? await lanes.Apply([new PlugSlave(slave)]) : await LookAndMake(slave);
        if (fresh && applied.Faults is [{ Class: FaultClass.Exists }])
            applied = await LookAndMake(slave); // a run created it after the join was persisted
        if (!IsJoined(slave)) // the caller gave up while the link was being created
            await lanes.Unplug([new UnplugSlave(slave.Network, slave.Endpoint, slave.Sandbox)]);
        return applied;
    }

    private async Task<OpsApplied> LookAndMake(Slave slave)
    {
        var ops = KernelDelta.ForSlave(slave, await lanes.Look(slave.Sandbox), []);
        return await lanes.Apply([.. ops]);
    }
}
