using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Dhcp;

/// <summary>Leased addresses that another network on the same parent may also allocate automatically.</summary>
/// <param name="Subnet">The subnet of <paramref name="Static"/> whose range contains the addresses.</param>
/// <param name="Addresses">This host's leased addresses in that range, in ascending order.</param>
public sealed record LeaseOverlap(
    HostNetworkState Leased,
    HostNetworkState Static,
    SubnetSpec Subnet,
    ImmutableArray<Ip> Addresses
);

/// <summary>
/// Keeps apart the addresses of a network with <c>addresses=dhcp</c> and those of static networks on the same parent.
/// The registry cannot, because a server's pool is unknown. An ARP probe finds neither the parent's own containers nor
/// an endpoint that is detached.
/// </summary>
public static class LeaseOverlapRules
{
    /// <summary>Marks as held each leased address that the command would otherwise allocate.</summary>
    public static AllocateAddresses ExcludeLeased(
        AllocateAddresses c,
        HostNetworkState network,
        HostView view,
        EndpointDirectory directory,
        Catalogue catalogue
    )
    {
        if (network.Spec is not { UsesDhcp: false } || GetCounterparts(network, view) is not [_, ..] leased)
            return c;
        while (HostNetworkDecider.Decide(c, network) is Decision<HostNetworkEvent>.Accepted accepted)
        {
            var held = c.Held;
            foreach (var address in accepted.Events.OfType<AddressAllocated>().Select(e => e.Address))
            {
                if (address.IsV4 && FindUser(address, leased, view, directory, catalogue) is { } user)
                    held = held.SetItem(address, $"{user}, which leases it from a DHCP server");
            }

            if (held.Count == c.Held.Count)
                break;
            c = c with { Held = held };
        }

        return c;
    }

    /// <summary>Describes the static endpoint that has an address on the network's parent, or returns null.</summary>
    public static string? FindStaticUser(
        Ip address,
        HostNetworkState leased,
        HostView view,
        EndpointDirectory directory,
        Catalogue catalogue
    ) => FindUser(address, GetCounterparts(leased, view), view, directory, catalogue);

    public static IEnumerable<LeaseOverlap> FindOverlaps(HostView view) =>
        from leased in view.Networks.Values
        where leased.Spec!.UsesDhcp
        from other in GetCounterparts(leased, view)
        from subnet in other.Spec!.GetSubnets(IpFamily.V4)
        let addresses = leased.GetLeases().Select(l => l.Lease.Address.Address).Where(a => IsDynamic(a, subnet))
        where addresses.Any()
        select new LeaseOverlap(leased, other, subnet, [.. addresses.Order()]);

    private static bool IsDynamic(Ip address, SubnetSpec subnet)
    {
        var (first, last) = BlockPlan.GetDynamicRange(subnet);
        return address >= first && address <= last && subnet.DescribeReservation(address) is null;
    }

    /// <summary>Returns the static networks on a DHCP network's parent, or the reverse.</summary>
    private static List<HostNetworkState> GetCounterparts(HostNetworkState network, HostView view) =>
        network.Spec is { Mode: IpvlanMode.L2, UsesDhcp: var usesDhcp }
            ? [.. view.GetNetworksOnParent(network).Where(n => n.Spec!.UsesDhcp != usesDhcp)]
            : [];

    /// <summary>The directory is used only for other hosts, because it lags and has no reservations.</summary>
    private static string? FindUser(
        Ip address,
        List<HostNetworkState> networks,
        HostView view,
        EndpointDirectory directory,
        Catalogue catalogue
    )
    {
        var remote = directory.FindByAddress(address).Where(e => e.Host != view.Host.Id);
        foreach (var network in networks)
        {
            if (network.FindHolder(address) is { } holder)
                return $"endpoint {network.Holders[holder].Name} of network {network.Spec!.Name}";
            if (remote.FirstOrDefault(e => e.Network == network.Network) is { } entry)
            {
                var host = catalogue.HostName(entry.Host);
                return $"endpoint {entry.DisplayName} of network {network.Spec!.Name} on host {host}";
            }
        }

        return null;
    }
}
