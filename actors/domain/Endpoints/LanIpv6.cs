namespace IpvlanActors.Domain.Endpoints;

/// <summary>
/// Decides which links keep IPv6 without an address from ipvland. The reference CNI plugins and Podman's driver leave
/// IPv6 enabled, and protocols such as Matter rely on the link-local address. Docker disables it.
/// </summary>
public static class LanIpv6
{
    /// <summary>
    /// Returns whether the endpoint has no IPv6 address, and its runtime's own driver would leave IPv6 enabled. That
    /// applies only on a LAN. Elsewhere no router advertises, and link-local packets would bypass the isolation.
    /// </summary>
    public static bool IsExpected(EndpointState endpoint, NetworkSpec network) =>
        endpoint.Names.Runtime is EndpointNames.Cni or EndpointNames.Kubernetes or EndpointNames.Podman
        && network is { Mode: IpvlanMode.L2, HasNat: false, IsIsolated: false, UsesSlaac: false }
        && !endpoint.Addresses.Any(a => a.Address.IsV6);

    /// <summary>Returns whether the link forms no SLAAC addresses, as with Podman's driver.</summary>
    public static bool IgnoresPrefixes(EndpointState endpoint, NetworkSpec network) =>
        endpoint.Names.Runtime == EndpointNames.Podman && network is { Mode: IpvlanMode.L2, UsesSlaac: false };
}
