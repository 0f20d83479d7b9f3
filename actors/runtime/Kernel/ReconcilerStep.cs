namespace IpvlanActors.Runtime.Kernel;

/// <summary>
/// A feature's part of the reconciler. <see cref="Plan"/> adds its objects to a full run. The other methods keep it in
/// step with single links and networks. Runs and requests never overlap, so a step needs no lock.
/// </summary>
public abstract class ReconcilerStep
{
    protected static Task<KernelFault?> Success { get; } = Task.FromResult<KernelFault?>(null);

    /// <summary>Adds the feature's desired objects, and the installed ones that the plan does not have yet.</summary>
    public abstract Task Plan(ReconcilePlan plan);

    /// <summary>Converts the kernel objects of an earlier release, once the plan is complete.</summary>
    /// <returns>True if the kernel has changed, so that the run must start again.</returns>
    public virtual Task<bool> Migrate(ReconcilePlan plan) => Task.FromResult(false);

    /// <summary>Adopts the result of the feature's operation of <see cref="KernelStage.Setup"/>.</summary>
    public virtual ObservedKernel Refresh(ObservedKernel observed, ObservedKernel after) => observed;

    /// <summary>Returns whether attaching or detaching the network takes a full run.</summary>
    public virtual bool NeedsRun(NetworkSpec spec) => false;

    /// <summary>Returns the feature's part of attaching or detaching the network without a run.</summary>
    public virtual IEnumerable<KernelOp> GetNetworkOps(NetworkSpec spec) => [];

    /// <summary>Returns the MTU for the routes of a link that has no configured one, or 0.</summary>
    public virtual int GetRouteMtu(HostNetworkState? network, ObservedKernel observed) => 0;

    /// <summary>Returns why no link may be created on a network, or null.</summary>
    public virtual KernelFault? Check(NetworkId network, ObservedKernel observed) => null;

    /// <summary>Applies what <see cref="Plan"/> would change on the host for one endpoint.</summary>
    /// <param name="leaving">The endpoints whose link is being deleted. Read it before the first await.</param>
    /// <param name="isEdit">Whether the options of a joined endpoint have changed.</param>
    public virtual Task<KernelFault?> Publish(EndpointId endpoint, IReadOnlySet<EndpointId> leaving, bool isEdit) =>
        Success;

    /// <summary>Precedes the creation or repair of a link. A fault prevents that.</summary>
    public virtual Task<KernelFault?> Prepare(EndpointId endpoint) => Success;

    /// <summary>Follows the creation of a link. A fault fails the join.</summary>
    /// <param name="verifies">Whether to also undo the container's own changes.</param>
    public virtual Task<KernelFault?> Complete(EndpointId endpoint, bool verifies) => Success;

    /// <summary>Removes an endpoint's objects while its link is deleted, and returns the deletion's result.</summary>
    /// <inheritdoc cref="Publish" path="/param"/>
    public virtual Task<OpsApplied> Withdraw(
        EndpointId endpoint,
        IReadOnlySet<EndpointId> leaving,
        Task<OpsApplied> deletion
    ) => deletion;

    /// <summary>Waits for the work that the feature does between runs. May be called from any thread.</summary>
    public virtual Task<KernelFault?> Sync() => Success;
}

/// <summary>The state of a run, which each step extends in turn.</summary>
/// <param name="WithSandboxes">Whether the run scans the containers, and looks for leftovers on the host.</param>
/// <param name="Leaving">The endpoints whose link is being deleted, but that the journal still shows as joined.</param>
/// <param name="PeerRoutes">The working routes to other hosts' blocks.</param>
public sealed record ReconcilePlan(
    HostView View,
    bool WithSandboxes,
    IReadOnlySet<EndpointId> Leaving,
    IEnumerable<Route> PeerRoutes
)
{
    public required DesiredKernel Desired { get; set; }

    public required ObservedKernel Observed { get; set; }

    /// <summary>The host that has each routed address outside its own blocks, or null if that is unknown.</summary>
    public ImmutableDictionary<Prefix, HostId?> MovedAddresses { get; set; } = [];

    public void Add(IDesiredFeature feature, IEnumerable<Route> routes) =>
        Desired = Desired with { Features = Desired.Features.Add(feature), Routes = Desired.Routes.AddRange(routes) };
}

/// <summary>Calls the steps in their order.</summary>
public sealed record ReconcilerSteps(ImmutableArray<ReconcilerStep> All)
{
    public static ReconcilerSteps None { get; } = new([]);

    public int GetRouteMtu(HostNetworkState? network, ObservedKernel observed) =>
        All.Select(s => s.GetRouteMtu(network, observed)).FirstOrDefault(mtu => mtu > 0);

    public Slave WithRouteMtu(Slave slave, HostView view, ObservedKernel observed) =>
        slave.Mtu is null && GetRouteMtu(view.Networks.GetValueOrDefault(slave.Network), observed) is > 0 and var mtu
            ? slave with
            {
                RouteMtu = mtu,
            }
            : slave;

    public KernelFault? Check(NetworkId network, ObservedKernel observed) =>
        All.Select(s => s.Check(network, observed)).FirstOrDefault(fault => fault is not null);

    /// <summary>Starts all steps before it waits, and returns the first fault.</summary>
    public async Task<KernelFault?> Run(Func<ReconcilerStep, Task<KernelFault?>> work) =>
        Array.Find(await Task.WhenAll(All.Select(work)), fault => fault is not null);

    /// <inheritdoc cref="ReconcilerStep.Sync"/>
    public Task<KernelFault?> Sync() => Run(s => s.Sync());
}
