using IpvlanActors.Domain.Endpoints;

namespace IpvlanActors.Domain.Nat;

/// <summary>
/// Selects the published ports that the daemon binds. The table takes their packets before any socket, so a server that
/// bound one later would start, and its clients would reach the container.
/// </summary>
public static class ReservedPorts
{
    /// <summary>Returns each port with a host address, once for each family that the table translates.</summary>
    public static IEnumerable<PublishedPort> List(EndpointState endpoint) =>
        from port in endpoint.Spec.Published?.All ?? []
        where !PortRules.MayBindPorts(endpoint.Names.Runtime) && !RelayedPorts.IsLoopback(port)
        from family in endpoint.Addresses.Select(a => a.Address.Family).Distinct()
        let address = port.HostAddress ?? Ip.FromBits(0, 0, family)
        where address.Family == family
        select port with
        {
            HostAddress = address,
        };
}
