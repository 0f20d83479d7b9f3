using IpvlanActors.Daemon.Health;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Netlink.Sockets;

namespace IpvlanActors.Daemon.Features.Nat;

/// <summary>Checks published ports, and the host settings that <c>nat=on</c> needs but does not change.</summary>
internal static class NatChecks
{
    private static readonly Prefix PublicIpv6 = Prefix.Parse("2000::/3");

    /// <summary>
    /// Warns if the default route is not on a NAT network's parent and forwarding is off. Replies then arrive on
    /// another link, where ipvlan does not receive them. In L3 mode, it does not receive them on the parent either.
    /// </summary>
    public static IEnumerable<HealthCondition> CheckForwarding(MachineFiles machine, HostView view) =>
        from network in view.Networks.Values
        where network is { Spec.HasNat: true, Parent: not null }
        from family in network.Spec!.Subnets.Select(s => s.Prefix.Family).Distinct()
        let links = GetDefaultLinks(machine, family)
        where links.Count > 0 && (network.Spec!.HasHairpin || links[0] != network.Parent!.Name.Value)
        let cause = network.Spec!.HasHairpin
            ? "the network uses L3 mode"
            : $"the default route uses {links[0]}, not the parent {network.Parent!.Name}"
        let setting = family == IpFamily.V4 ? $"ipv4/conf/{links[0]}/forwarding" : "ipv6/conf/all/forwarding"
        where machine.ReadNumber($"/proc/sys/net/{setting}") == 0
        let acceptRa = $"net/ipv6/conf/{links[0]}/accept_ra"
        let keepRouters = family == IpFamily.V6 && machine.ReadNumber($"/proc/sys/{acceptRa}") == 1
            ? $"{acceptRa}=2 "
            : ""
        select CheckResult.Warning(
            $"containers in network {network.Spec!.Name} receive no {family.Name()} replies from outside: {cause}, "
                + "and forwarding is off",
            $"Run 'sysctl -w {keepRouters}net/{setting}=1', add that to a file in /etc/sysctl.d, and allow the "
                + "network's subnets in the firewall's forward chain."
                + (
                    keepRouters.Length > 0
                        ? " With forwarding on, links ignore router advertisements unless accept_ra is 2."
                        : ""
                )
        );

    /// <summary>
    /// Warns of ports on an address that the host lacks. A join accepts them, because the address may appear later.
    /// </summary>
    public static IEnumerable<HealthCondition> CheckHostAddresses(HostView view, ObservedKernel kernel) =>
        from endpoint in GetPublishers(view)
        from port in endpoint.Spec.Published!.All.DistinctBy(p => p.HostAddress)
        where port.HostAddress is { IsUnspecified: false, IsLoopback: false }
        where !kernel.Addresses.Any(a => a.Address.Address == port.HostAddress)
        select CheckResult.Warning(
            $"{PortRules.DescribeOwner(endpoint)} publishes {port}, but this host does not have the address "
                + $"{port.HostAddress}",
            "Publish the port on one of the host's addresses. If this is a floating address, the port works whenever "
                + "the host has it."
        );

    /// <summary>
    /// Warns of a host port with two owners. This can happen if a join times out and then completes after another
    /// join has taken its port. The older endpoint's rule comes first, so that endpoint receives the connections.
    /// </summary>
    public static IEnumerable<HealthCondition> CheckConflicts(HostView view)
    {
        var publishers = GetPublishers(view);
        return from item in publishers.Index()
            let endpoint = item.Item
            let older = publishers.Take(item.Index)
            let conflict = PortRules.FindConflict(endpoint.Spec.Published!, endpoint.Sandbox!.Path, older)
            where conflict is not null
            select CheckResult.Warning(
                $"{PortRules.DescribeOwner(endpoint)} {conflict.Text.TrimEnd('.')}",
                "Until then, only the older endpoint receives connections on that port."
            );
    }

    /// <summary>
    /// Warns of a process that has bound a host port after it was published. Podman and CRI-O reserve ports that way,
    /// and so does Docker for a container that is also on a bridge.
    /// </summary>
    public static IEnumerable<HealthCondition> CheckListeners(
        HostView view,
        DockerContainers? docker,
        Func<List<(PortProtocol Protocol, SocketEnd Local)>> readListeners
    )
    {
        var publishers = GetPublishers(view)
            .FindAll(e =>
                e.Names.Runtime is "" or EndpointNames.Docker
                && docker?.ByEndpoint.GetValueOrDefault(e.Endpoint)?.Connections.Any(c => c.Endpoint is null) != true
            );

        // The daemon's own relays listen on IPv6.
        var listeners = publishers.Count == 0 ? [] : readListeners().FindAll(l => l.Local.Address.IsV4);
        return (
            from endpoint in publishers
            from port in endpoint.Spec.Published!.All
            from listener in listeners
            where port.Overlaps(new(listener.Protocol, listener.Local.Address, listener.Local.Port, 0))
            select CheckResult.Warning(
                $"{PortRules.DescribeOwner(endpoint)} publishes {port.At(listener.Local.Port)}, but a process or a "
                    + "container on Docker's bridge uses that port too, and only one of them receives connections",
                $"Find it with 'ss -tulpn sport = {listener.Local.Port}' or 'docker ps', and move one to another port."
            )
        ).DistinctBy(finding => finding.Text);
    }

    /// <summary>Warns of ports on a loopback address that the LAN can reach at the container's own address.</summary>
    public static IEnumerable<HealthCondition> CheckLoopbackPorts(HostView view) =>
        from endpoint in GetPublishers(view)
            .Where(e => e.Spec.Published!.All.Any(IsOnLoopback))
            .DistinctBy(e => e.Network)
        let network = view.Networks.GetValueOrDefault(endpoint.Network)?.Spec
        where network is { HasNat: true, HasOnlyNat: false } && PolicyOption.GetValue(network) != PolicyOption.Closed
        select CheckResult.Warning(
            $"{PortRules.DescribeOwner(endpoint)} publishes {endpoint.Spec.Published!.All.First(IsOnLoopback)}, but a "
                + $"machine on the LAN that adds a route to network {network.Name} reaches all of its ports",
            $"Run 'ipvlanctl network update -o nat=only {network.Name}'"
                + (network.HasHairpin ? "." : " while its containers are stopped.")
        );

    /// <summary>Warns if the host has a public IPv6 address, on which ports without an address are closed.</summary>
    public static IEnumerable<HealthCondition> CheckIpv6Clients(HostView view, ObservedKernel kernel) =>
        (
            from endpoint in GetPublishers(view)
            where !endpoint.Addresses.Any(a => a.Address.IsV6)
            where kernel.Addresses.Any(a => PublicIpv6.Contains(a.Address.Address))
            let network = view.Networks.GetValueOrDefault(endpoint.Network)?.Spec
            where network is { HasNat: true } && !RelayedPorts.List(endpoint, network).Any()
            where endpoint.Spec.Published!.All.Any(p => p.HostAddress is null)
            select network.Name
        )
            .Distinct()
            .Select(network =>
                CheckResult.Warning(
                    $"the published ports of network {network} refuse IPv6 clients, because its containers have no "
                        + "IPv6 address",
                    "Create the network again with IPv6, as with Compose's 'enable_ipv6: true'. For IPv4 only, publish "
                        + "on 0.0.0.0. They are relayed only for Docker, with nat=only and policy=open."
                )
            );

    /// <summary>Returns the input link that forward chains see instead of a bridge, or null if there is none.</summary>
    public static LinkName? FindBypass(MachineFiles machine, LinkName parent, IpFamily family) =>
        machine.ReadNumber($"/proc/sys/net/bridge/bridge-nf-call-{(family == IpFamily.V4 ? "ip" : "ip6")}tables") == 1
        && machine.Exists($"/proc/sys/net/ipv4/conf/{Hairpin.GetBypass(parent)}")
            ? Hairpin.GetBypass(parent)
            : null;

    /// <summary>Returns the links of the default routes, which the kernel lists in order of preference.</summary>
    public static List<string> GetDefaultLinks(MachineFiles machine, IpFamily family) =>
        [
            .. machine
                .ReadLines(family == IpFamily.V4 ? "/proc/net/route" : "/proc/net/ipv6_route")
                .Select(line =>
                    line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries) switch
                    {
                        [var link, "00000000", _, _, _, _, _, "00000000", ..] => link,
                        [{ Length: 32 }, "00", _, _, _, _, _, _, _, var link] => link,
                        _ => null,
                    }
                )
                .OfType<string>()
                .Where(link => link is not ("lo" or "*")), // unreachable routes
        ];

    private static bool IsOnLoopback(PublishedPort port) => port.HostAddress is { IsLoopback: true };

    private static List<EndpointState> GetPublishers(HostView view) =>
        [
            .. view
                .Endpoints.Values.Where(e => e is { IsJoined: true, Spec.Published: not null })
                .OrderBy(e => e.Created),
        ];
}
