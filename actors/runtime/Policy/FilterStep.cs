using IpvlanActors.Domain.Policy;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Policy;

/// <summary>
/// Orders the reconciler's link operations with <see cref="FilterActor"/>. Without a policy, no message is sent.
/// </summary>
public sealed class FilterStep(PolicyState policy, IActorRef filters) : ReconcilerStep
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    /// <summary>The closed NAT networks of the last run, or null before the first.</summary>
    private HashSet<NetworkId>? _closed;

    /// <summary>Starts the actor and returns its step.</summary>
    /// <param name="openTables">Called only if there is a policy.</param>
    public static FilterStep Start(FeatureContext context, Func<IFilterTables> openTables)
    {
        var policy = context.Node.ReadModels.Policy;
        policy.LinksAtStart = context.LinksAtStart;
        return new(policy, context.StartWorker(Props.Create<FilterActor>(context.Node, openTables), "filters"));
    }

    /// <summary>Waits for the filters of a newly closed NAT network, because the run lifts its isolation.</summary>
    public override async Task Plan(ReconcilePlan plan)
    {
        if (plan.Observed.Tables.Contains(HostFilter.Table))
            filters.Tell(new HostTableFound(), ActorRefs.NoSender);
        if (plan.Observed.Tables.Contains(Quarantine.Table))
            filters.Tell(new QuarantineFound(), ActorRefs.NoSender);
        var closed = plan
            .View.Networks.Values.Where(n =>
                n.Spec is { HasNat: true } && PolicyOption.GetValue(n.Spec) == PolicyOption.Closed
            )
            .Select(n => n.Network)
            .ToHashSet();
        if (_closed is not null && !closed.IsSubsetOf(_closed))
            await Sync();
        _closed = closed;
    }

    public override Task<KernelFault?> Prepare(EndpointId endpoint) =>
        Ask(new FilterEndpoint(endpoint, FilterMode.Prepare));

    public override Task<KernelFault?> Complete(EndpointId endpoint, bool verifies) =>
        Ask(new FilterEndpoint(endpoint, verifies ? FilterMode.Verify : FilterMode.Update));

    /// <summary>
    /// Deletes a link's filters once it is deleted, because they would apply to its successor. Only the link determines
    /// the result: the next update retries the filters.
    /// </summary>
    public override async Task<OpsApplied> Withdraw(
        EndpointId endpoint,
        IReadOnlySet<EndpointId> leaving,
        Task<OpsApplied> deletion
    )
    {
        var deleted = await deletion;
        if (deleted.Faults.All(f => f is null or { Class: FaultClass.NotFound }))
            await Ask(new ReleaseFilters(endpoint));
        return deleted;
    }

    /// <summary>Completes once this host's filters reflect the current state, with one of the errors if any.</summary>
    public override Task<KernelFault?> Sync() => Ask(new SyncFilters());

    private async Task<KernelFault?> Ask(object request) =>
        policy.IsUsed ? (await filters.Ask<FiltersApplied>(request, Timeout)).Fault : null;
}

internal sealed record FilterEndpoint(EndpointId Endpoint, FilterMode Mode);

internal sealed record ReleaseFilters(EndpointId Endpoint);

internal sealed record SyncFilters;

/// <summary>The host has a policy table. A saved firewall may have created it.</summary>
internal sealed record HostTableFound;

internal sealed record QuarantineFound;

internal sealed record FiltersApplied(KernelFault? Fault);
