using IpvlanActors.Domain.Nat;
using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Nat;

/// <summary>The part of <see cref="NatStep"/> that keeps the private links and their neighbour entries.</summary>
internal sealed class PrivateLinkStep(NodeContext node, NetlinkWorkerPool netlink)
{
    public static void Plan(ReconcilePlan plan) =>
        plan.Add(
            DesiredPrivateLinks.From(plan.View, plan.Observed, plan.Leaving, plan.Desired.Orphans),
            DesiredPrivateLinks.GetRoutes(plan.View)
        );

    public async Task<KernelFault?> Prepare(EndpointId endpoint) =>
        GetNeighbours(endpoint) is { Count: > 0 } neighbours
            ? (await netlink.Apply([.. neighbours.Select(n => new SetGatewayNeighbour(n))])).Faults.FirstOrDefault(f =>
                f is not null
            )
            : null;

    /// <summary>Siblings may share the proxy entries, so only a run deletes those.</summary>
    public IEnumerable<KernelOp> GetRemovals(EndpointId endpoint) =>
        GetNeighbours(endpoint).Where(n => n.Mac is not null).Select(n => new DeleteGatewayNeighbour(n));

    private List<GatewayNeighbour> GetNeighbours(EndpointId endpoint) =>
        node.View.Current is var view && view.Endpoints.GetValueOrDefault(endpoint) is { } state
            ? [.. DesiredPrivateLinks.GetNeighbours(state, view)]
            : [];
}
