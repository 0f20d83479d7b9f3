using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Reconciling;

namespace IpvlanActors.Runtime.Kernel;

/// <summary>
/// Updates the kernel when a single network is attached or detached. Runs inside <see cref="ReconcilerActor"/>.
/// </summary>
internal sealed class NetworkRequests(NodeContext node, NetlinkWorkerPool netlink, KernelEchoFilter echo)
{
    /// <summary>
    /// The kernel setup task of each network added since the last full reconciliation. Setup must run only once,
    /// although it is requested twice: by the create command and by the registry's broadcast.
    /// </summary>
    private readonly Dictionary<NetworkId, Task<bool>> _attached = [];

    public void OnRunStarted() => _attached.Clear();

    /// <returns>
    /// A task that reports whether the update succeeded, or null if a full reconciliation is required.
    /// </returns>
    public Task<bool>? Sync(SyncNetwork request)
    {
        var network = request.DetachedState ?? node.View.Current.Networks.GetValueOrDefault(request.Network);
        if (network?.Spec is not { } spec || (request.DetachedState is not null && HasManagedParent(network)))
            return null;
        if (spec.HasNat || (spec.IsRouted && node.ReadModels.Kernel.Current.HasNat))
            return null; // The nftables table lists the subnets of all routed networks.
        if (request.DetachedState is not null)
            _attached.Remove(request.Network);
        else if (_attached.TryGetValue(request.Network, out var existing))
            return existing;

        if (spec.IsRouted)
            echo.RecordRouteChange();
        if (network.OwnsParent)
            echo.RecordParentChange();
        return request.DetachedState is null
            ? _attached[request.Network] = NetworkLinks.TryCreate(netlink, network, node)
            : NetworkLinks.TryDelete(netlink, network, node);
    }

    /// <summary>Whether ipvland created the parent link, for this network or to replace a deleted VLAN.</summary>
    private bool HasManagedParent(HostNetworkState network) =>
        network.OwnsParent
        || (
            network.Parent is { } parent
            && node.ReadModels.Kernel.Current.Observed.Link(parent.Name) is { Alias: Ownership.VlanAlias }
        );
}

/// <summary>
/// The fast path for setting up or removing one network in the host namespace. It reads only the parent link, so its
/// cost does not depend on the number of networks. On failure, the caller falls back to a full reconciliation, which
/// reports the problem.
/// </summary>
internal static class NetworkLinks
{
    /// <returns>False if a full reconciliation is required.</returns>
    public static async Task<bool> TryCreate(NetlinkWorkerPool netlink, HostNetworkState network, NodeContext node) =>
        KernelDelta.ForNetwork(network, await netlink.Find(network.Parent!.Name), node.Fabric) is { } ops
        && AllSucceeded(await netlink.Apply(node.Announcements.Apply(ops)));

    /// <summary>
    /// Deletes the routes of a network removed from this host. Not used if ipvland created the parent link, because
    /// other networks may share that link.
    /// </summary>
    public static async Task<bool> TryDelete(NetlinkWorkerPool netlink, HostNetworkState network, NodeContext node) =>
        AllSucceeded(
            await netlink.Apply(
                node.Announcements.Apply(
                    DesiredKernel.GetUnreachableRoutes(network, node.Fabric).Select(KernelOp (r) => new DeleteRoute(r))
                )
            )
        );

    private static bool AllSucceeded(OpsApplied applied) => applied.Faults.All(f => f is null);
}
