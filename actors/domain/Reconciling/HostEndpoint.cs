using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Kernel;

namespace IpvlanActors.Domain.Reconciling;

/// <summary>
/// Implements <c>host_access</c>. The kernel blocks traffic between a parent link and its slaves, so the host gets an
/// ordinary endpoint in its own namespace. Only host routes to local containers use it; other traffic on the segment is
/// unaffected.
/// </summary>
public static class HostEndpoint
{
    /// <summary>Not a valid endpoint name for users, so it cannot collide.</summary>
    public const string Name = "@host";

    public static bool IsJoined(HostNetworkState network, HostView view) =>
        network.FindHolderByName(Name) is { } hostEndpoint
        && view.Endpoints.GetValueOrDefault(hostEndpoint) is { IsJoined: true };

    /// <summary>
    /// Returns whether the host's own endpoint is as required: connected while the network has other endpoints on this
    /// host, and absent otherwise.
    /// </summary>
    public static bool IsInDesiredState(HostNetworkState network, HostView view)
    {
        var exists = network.FindHolderByName(Name) is not null;
        var hasOthers = network.Holders.Count > (exists ? 1 : 0);
        return exists ? hasOthers && IsJoined(network, view) : !hasOthers;
    }

    /// <summary>
    /// Converts addresses to /32 or /128 so that the host does not route the whole subnet through this link.
    /// </summary>
    public static ImmutableArray<InterfaceAddress> WithHostPrefixLength(ImmutableArray<InterfaceAddress> addresses) =>
        [.. addresses.Select(a => new InterfaceAddress(a.Address, a.Address.BitWidth))];

    public static IEnumerable<Route> Routes(HostNetworkState network) =>
        network
            .Holders.Values.Where(h => h.Name != Name && !h.IsReservation)
            .SelectMany(h => h.Addresses, (_, address) => RouteTo(network.Network, address));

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
