using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Reconciling;

namespace IpvlanActors.Runtime.Kernel;

/// <summary>
/// The fast path for attaching or detaching one network in the host namespace. It reads only the parent link, so its
/// cost does not depend on the number of networks. Other cases fall back to a full run, which reports any problem.
/// </summary>
internal static class NetworkLinks
{
    /// <returns>False if a full reconciliation is required.</returns>
    public static async Task<bool> TryCreate(NetlinkWorkerPool netlink, HostNetworkState network, NodeContext node) =>
        KernelDelta.ForNetwork(network, await netlink.Find(network.Parent!.Name), node.Fabric) is { } ops
        && AllSucceeded(await netlink.Apply(node.Announcements.Apply(ops)));

    /// <summary>
    /// Deletes a detached network's routes. Not used if we own its parent, which other networks may share.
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
