using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Domain.Nat;

/// <summary>
/// Selects the published ports that the daemon relays. The kernel translates neither from IPv6 to IPv4 nor from ::1.
/// </summary>
public static class RelayedPorts
{
    private static readonly Ip Any = Ip.FromBits(0, 0, IpFamily.V6);

    public static IEnumerable<PortForward> List(EndpointState endpoint, NetworkSpec network) =>
        from port in endpoint.Spec.Published?.All ?? []
        where port.HostAddress is not { IsV4: true }
        where IsLoopback(port) || !endpoint.Addresses.Any(a => a.Address.IsV6)
        where FindObstacle(port, network, endpoint.Names.Runtime) is null
        from target in endpoint.Addresses.Select(a => a.Address).OrderBy(a => a.IsV6).Take(1)
        select new PortForward(port with { HostAddress = port.HostAddress ?? Any }, target);

    public static bool IsLoopback(PublishedPort port) => port.HostAddress is { IsV6: true, IsLoopback: true };

    /// <summary>Returns why the daemon cannot relay a port, or null.</summary>
    public static string? FindObstacle(PublishedPort port, NetworkSpec network, string runtime) =>
        PolicyOption.GetValue(network) != PolicyOption.Open ? "it would hide the clients from network policy"
        : PortRules.MayBindPorts(runtime) ? "the container runtime may bind the port itself"
        : port.Following > 0 ? $"it is limited to {PortList.MaxEntries} ports"
        : null;
}
