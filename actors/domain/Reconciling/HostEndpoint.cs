using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;

namespace IpvlanActors.Domain.Reconciling;

/// <summary>
/// Implements <c>host_access</c>. The kernel blocks traffic between a parent link and its slaves, so the host gets an
/// ordinary endpoint in its own namespace. Only host routes to local containers use it; other traffic on the segment is
/// unaffected.
/// </summary>
public static class HostEndpoint
{
    /// <summary>Not a valid endpoint name for users, so it cannot collide.</summary>
    public const string Name = AddressHolder.HostName;

    public static bool IsJoined(HostNetworkState network, HostView view) =>
        network.FindHolderByName(Name) is { } hostEndpoint
        && view.Endpoints.GetValueOrDefault(hostEndpoint) is { IsJoined: true };

    /// <summary>
    /// Returns whether the host's own endpoint is as required: connected, with an address of each family, while the
    /// network has <c>host_access</c> and other endpoints on this host, and absent otherwise.
    /// </summary>
    public static bool IsInDesiredState(HostNetworkState network, HostView view)
    {
        if (network.FindHolderByName(Name) is not { } endpoint)
            return network.Holders.IsEmpty || !network.Spec!.HasHostAccess;
        var addresses = network.Holders[endpoint].Addresses;
        return network is { Holders.Count: > 1, Spec.HasHostAccess: true }
            && IsJoined(network, view)
            && network.Spec.Subnets.All(s => addresses.Any(a => a.Family == s.Prefix.Family));
    }

    /// <summary>
    /// Converts addresses to /32 or /128 so that the host does not route the whole subnet through this link.
    /// </summary>
    public static ImmutableArray<InterfaceAddress> WithHostPrefixLength(ImmutableArray<InterfaceAddress> addresses) =>
        [.. addresses.Select(a => new InterfaceAddress(a.Address, a.Address.BitWidth))];

    public static IEnumerable<Route> Routes(HostNetworkState network) =>
        network
            .Holders.Values.Where(h => h.Name != Name && !h.IsReservation && network.Spec!.HasHostAccess)
            .SelectMany(h => h.Lease is { Loss: not null } l ? h.Addresses.Remove(l.Address.Address) : h.Addresses)
            .Select(address => RouteTo(network.Network, address));

    public static bool IsAddingRoute(KernelOp op) => op is AddRoute { Route.Metric: Ownership.HostAccessMetric };

    /// <summary>
    /// Returns whether the route's link exists or is among the planned operations. A join is journaled before its link
    /// is created, so a run can see the host's endpoint without one. Another run follows that join.
    /// </summary>
    public static bool HasLink(AddRoute op, ObservedKernel observed, IEnumerable<KernelOp> planned) =>
        observed.Link(op.Route.Device!.Value) is not null
        || planned.Any(p => p.Creates(op.Route.Device.Value))
        || planned.OfType<PlugSlave>().Any(p => p.Slave.Sandbox.IsHost && p.Slave.Name == op.Route.Device);

    public static Route RouteTo(NetworkId network, Ip address) =>
        new(
            Prefix.Single(address),
            RouteKind.Unicast,
            null,
            Ownership.HostSlaveName(network),
            Ownership.HostAccessMetric,
            Ownership.RouteProtocol
        );
}
