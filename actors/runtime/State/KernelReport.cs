using IpvlanActors.Domain.Nat;

namespace IpvlanActors.Runtime.State;

/// <summary>The result of a reconciliation run. Published after every run.</summary>
/// <param name="Observed">The kernel state before the run.</param>
/// <param name="Failed">Operations that the kernel rejected.</param>
/// <param name="Writes">The number of operations applied; zero if nothing had changed.</param>
public sealed record KernelReport(
    ObservedKernel Observed,
    ImmutableArray<KernelProblem> Problems,
    ImmutableArray<(KernelOp Op, KernelFault Fault)> Failed,
    int Writes
)
{
    /// <summary>Endpoints whose namespace no longer exists.</summary>
    public ImmutableArray<EndpointId> VanishedEndpoints { get; init; } = [];

    /// <summary>
    /// Destroyed network namespaces that need no cleanup. Scans skip them unless an endpoint uses them.
    /// </summary>
    public ImmutableHashSet<Sandbox> DestroyedSandboxes { get; init; } = [];

    /// <summary>The changes that containers have made to their links, as of the last scan of the containers.</summary>
    public ImmutableDictionary<EndpointId, string> Differences { get; init; } = [];

    /// <summary>The errors of the repairs that were requested for this run. They are not retried.</summary>
    public ImmutableDictionary<EndpointId, KernelFault> RepairFaults { get; init; } = [];

    /// <summary>Container links that are not recorded in the journal.</summary>
    public OrphanedLinks Orphans { get; init; } = OrphanedLinks.None;

    /// <summary>Whether all namespaces on the machine have been scanned since the node started.</summary>
    public bool IsScanComplete { get; init; }

    /// <summary>
    /// Endpoints that a restored backup lists although they have since been removed (see <see cref="StaleEndpoints"/>).
    /// Null until the first scan of the containers.
    /// </summary>
    public ImmutableHashSet<EndpointId>? Stale { get; init; }

    /// <summary>Why the last run was aborted, or null if it completed.</summary>
    public string? Failure { get; init; }

    /// <summary>
    /// The error that blocks address allocation while the startup scan for containers fails, or null.
    /// </summary>
    public Refusal? ScanRefusal =>
        IsScanComplete || Failure is null
            ? null
            : new(
                RefusalCodes.KernelRefused,
                $"the search for running containers failed ({Failure}), so this host allocates no addresses. "
                    + "See 'journalctl -u ipvland'. The node retries automatically."
            );

    /// <summary>Our routes to peers or local blocks that are shadowed by another route.</summary>
    public ImmutableDictionary<Prefix, ShadowedRoute> ShadowedRoutes { get; init; } = [];

    /// <summary>Returns a problem that affects the whole network on this host, or null if there is none.</summary>
    public KernelProblem? GetNetworkProblem(NetworkId network) =>
        Problems.FirstOrDefault(p => p.Endpoint is null && p.Networks.Contains(network));

    /// <summary>Returns the error of a failed operation that the network needs, or null if there is none.</summary>
    public KernelFault? FindFault(HostNetworkState network) =>
        Failed
            .FirstOrDefault(f =>
                f.Op switch
                {
                    CreateDummy op => op.Name == network.Parent?.Name,
                    CreateVlan op => op.Name == network.Parent?.Name,
                    SetPrivateLink op => op.Link.Network == network.Network,
                    AddRoute op => network.Spec?.Subnets.Any(s => s.Prefix.Overlaps(op.Route.Destination)) == true,
                    var op => op.IsNeededBy(network.Spec, network.Parent?.Name),
                }
            )
            .Fault;

    /// <summary>Returns a copy of this report for a later reconciliation that failed, keeping the findings.</summary>
    public KernelReport WithFailure(Exception cause) =>
        this with
        {
            Writes = 0,
            VanishedEndpoints = [],
            Failure = cause.GetBaseException().Message,
        };

    public static KernelReport Empty { get; } = new(ObservedKernel.Empty, [], [], 0);
}
