using IpvlanActors.Domain.Reconciling;

namespace IpvlanActors.Runtime.Kernel;

/// <summary>
/// The reconciler's state about links inside containers. Runs and individual requests both use it without a lock,
/// because they never overlap. Repairs are requested and taken on the actor's thread.
/// </summary>
internal sealed class ContainerLinkState(NodeContext node, NetlinkWorkerPool netlink, NatRequests nat)
{
    public NatRequests Nat => nat;

    private ImmutableHashSet<EndpointId> _repairs = [];

    public ConfiguredLinks Configured { get; set; } = ConfiguredLinks.From(node.View.Current);

    public RuntimeLinkMonitor RuntimeLinks { get; } = new(node, netlink);

    /// <summary>Makes the next run repair these endpoints.</summary>
    public void RequestRepairs(ImmutableArray<EndpointId> endpoints) => _repairs = _repairs.Union(endpoints);

    public ImmutableHashSet<EndpointId> TakeRepairs()
    {
        var repairs = _repairs;
        _repairs = [];
        return repairs;
    }
}
