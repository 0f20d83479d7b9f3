using IpvlanActors.Domain.Policy;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Policy;

/// <summary>
/// Orders the reconciler's link operations with <see cref="FilterActor"/>. Without a policy, no message is sent.
/// </summary>
internal static class FilterRequests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    /// <summary>Creates a link only once its filters are installed, and then binds them to it.</summary>
    public static Task<OpsApplied> Guard(
        this PolicyState policy,
        EndpointId endpoint,
        Func<Task<OpsApplied>> createLink
    )
    {
        return policy.IsUsed() ? Run() : createLink();

        async Task<OpsApplied> Run()
        {
            if (await policy.Prepare(endpoint) is { } fault)
                return new([], [fault]);
            var applied = await createLink();

            // A transient fault has the caller delete the link.
            return applied.Faults.All(f => f is null) && await policy.Bind(endpoint) is { } unbound
                ? new([], [unbound with { Class = FaultClass.Transient }])
                : applied;
        }
    }

    /// <summary>Installs the filters of a link that is about to be created.</summary>
    public static Task<KernelFault?> Prepare(this PolicyState policy, EndpointId endpoint) =>
        policy.Ask(new FilterEndpoint(endpoint, FilterMode.Prepare));

    /// <summary>Completes the filters of a link that now exists.</summary>
    public static Task<KernelFault?> Bind(this PolicyState policy, EndpointId endpoint) =>
        policy.Ask(new FilterEndpoint(endpoint, FilterMode.Update));

    /// <summary>Restores an endpoint's filters if its container has changed them.</summary>
    public static Task<KernelFault?> Repair(this PolicyState policy, EndpointId endpoint) =>
        policy.Ask(new FilterEndpoint(endpoint, FilterMode.Verify));

    /// <summary>
    /// Deletes a link's filters once it is deleted, because they would apply to its successor. Only the link determines
    /// the result: the next update retries the filters.
    /// </summary>
    public static async Task<OpsApplied> ReleaseAfter(
        this PolicyState policy,
        EndpointId endpoint,
        Task<OpsApplied> deletion
    )
    {
        var deleted = await deletion;
        if (deleted.Faults.All(f => f is null or { Class: FaultClass.NotFound }))
            await policy.Ask(new ReleaseFilters(endpoint));
        return deleted;
    }

    /// <summary>Completes once this host's filters reflect the current state, with one of the errors if any.</summary>
    public static Task<KernelFault?> Sync(this PolicyState policy) => policy.Ask(new SyncFilters());

    public static bool IsUsed(this PolicyState policy) => policy.HasFilters || policy.IsActive;

    private static async Task<KernelFault?> Ask(this PolicyState policy, object request) =>
        !policy.IsUsed() ? null
        : policy.Enforcer is { } actor ? (await actor.Ask<FiltersApplied>(request, Timeout)).Fault
        : new(FaultClass.Unsupported, 0, "this node cannot enforce network policy");
}

internal sealed record FilterEndpoint(EndpointId Endpoint, FilterMode Mode);

internal sealed record ReleaseFilters(EndpointId Endpoint);

internal sealed record SyncFilters;

/// <summary>The host has a policy table. A saved firewall may have created it.</summary>
internal sealed record HostTableFound;

internal sealed record FiltersApplied(KernelFault? Fault);
