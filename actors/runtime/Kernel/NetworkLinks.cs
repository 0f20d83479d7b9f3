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
    /// <returns>False if a full run is required.</returns>
    public static async Task<bool> Make(KernelLanes lanes, HostNetworkState network, NodeContext node) =>
        KernelDelta.ForNetwork(network, await lanes.Find(network.Parent!.Name), node.Fabric) is { } ops
        && IsDone(await lanes.Apply(node.Announcements.Of(ops)));

    /// <summary>
    /// Deletes a detached network's routes. Not used if we own its parent, which other networks may share.
    /// </summary>
    public static async Task<bool> Drop(KernelLanes lanes, HostNetworkState network, NodeContext node) =>
        IsDone(
            await lanes.Apply(
                node.Announcements.Of(
                    DesiredKernel.UnreachableRoutesOf(network, node.Fabric).Select(KernelOp (r) => new DeleteRoute(r))
                )
            )
        );

    private static bool IsDone(OpsApplied applied) => applied.Faults.All(f => f is null);
}
