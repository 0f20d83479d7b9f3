using IpvlanActors.Daemon.Health;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Domain.Tracing;
using IpvlanActors.Netlink.Sockets;

namespace IpvlanActors.Daemon.Features.Nat;

/// <summary>Checks published ports, and describes the isolation of NAT networks.</summary>
internal static class NatChecks
{
    private const int MaxListed = 8;

    private static readonly Prefix PublicIpv6 = Prefix.Parse("2000::/3");

    /// <summary>
    /// Names what the isolation blocks for each NAT network that has endpoints on this host. That is no fault, so the
    /// findings are not warnings.
    /// </summary>
    public static IEnumerable<HealthCondition> DescribeIsolation(HostView view)
    {
        var all = view.Networks.Values.Select(n => n.Spec).OfType<NetworkSpec>().ToList();
        var used = view
            .Networks.Values.Where(n => n is { Spec.HasNat: true, Holders.IsEmpty: false })
            .Select(n => n.Spec!)
            .Where(spec => PolicyOption.GetValue(spec) != PolicyOption.Closed)
            .OrderBy(spec => spec.Name, StringComparer.Ordinal)
            .ToList();
        var findings = used.Take(MaxListed).Select(Describe);
        if (used.Count > MaxListed)
        {
            findings = findings.Append(
                $"the same applies to {FormatNetworks(used.Skip(MaxListed).Select(n => n.Name))}"
            );
        }
        return findings.Select(text => CheckResult.Passed(text));

        string Describe(NetworkSpec spec)
        {
            if (spec.Internal)
                return $"network {spec.Name} is internal, so its containers reach only each other";
            var blocked = all.FindAll(other => other.IsRouted && !NatReach.Allows(other, spec));
            var allowed = NatAllowOption.Option.GetValue(spec.Options);
            return $"the unpublished ports of network {spec.Name} are closed to other machines"
                + (allowed.Length > 0 ? " that nat_allow does not list" : "")
                + (blocked.Count > 0 ? $", and to {FormatNetworks(blocked.Select(n => n.Name))}" : "")
                + $". To admit a network or a prefix, run '{IsolationStep.FormatCommand(spec, "SOURCE")}'";
        }
    }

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
    /// Warns of a process that has bound a host port while the daemon did not reserve it. Podman and CRI-O bind their
    /// containers' ports themselves, and so does Docker for a container that is also on a bridge.
    /// </summary>
    /// <param name="readListeners">Lists the sockets of other processes.</param>
    public static IEnumerable<HealthCondition> CheckListeners(
        HostView view,
        DockerContainers? docker,
        Func<List<(PortProtocol Protocol, SocketEnd Local)>> readListeners
    )
    {
        var publishers = GetPublishers(view)
            .FindAll(e =>
                !PortRules.MayBindPorts(e.Names.Runtime)
                && docker?.ByEndpoint.GetValueOrDefault(e.Endpoint)?.Connections.Any(c => c.Endpoint is null) != true
            );
        var listeners = publishers.Count == 0 ? [] : readListeners();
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
                        + "on 0.0.0.0. They are relayed only for Docker, with policy=open."
                )
            );

    /// <summary>Lists the first networks by name, and counts the others.</summary>
    public static string FormatNetworks(IEnumerable<string> names)
    {
        var all = names.Distinct().Order(StringComparer.Ordinal).ToList();
        return $"{(all.Count == 1 ? "network" : "networks")} {string.Join(", ", all.Take(MaxListed))}"
            + (all.Count > MaxListed ? $" and {all.Count - MaxListed} more" : "");
    }

    private static List<EndpointState> GetPublishers(HostView view) =>
        [
            .. view
                .Endpoints.Values.Where(e => e is { IsJoined: true, Spec.Published: not null })
                .OrderBy(e => e.Created),
        ];
}
