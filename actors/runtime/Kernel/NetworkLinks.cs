using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Reconciling;

namespace IpvlanActors.Runtime.Kernel;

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
