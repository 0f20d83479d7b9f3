using System.Net.Sockets;
using IpvlanActors.Daemon.Health;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Domain.Tracing;
using IpvlanActors.Netlink.Sockets;
using IpvlanActors.Netlink.Tracing;

namespace IpvlanActors.Daemon.Features.Nat;

/// <summary>
/// Tests NAT networks with TCP, outbound and through a published port. Failures are warnings, because a firewall may be
/// meant to drop the probe.
/// </summary>
internal sealed class NatTrafficChecks(HostView view, ObservedKernel kernel, MachineFiles machine)
{
    private const int MaxSubnets = 8;

    private readonly IReadOnlyDictionary<(string Link, IpFamily Family), Ip> _routers = DefaultRouters.Read(machine);

    public Task<List<HealthCondition>> Run() =>
        Task.Factory.StartNew(RunAll, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private List<HealthCondition> RunAll()
    {
        // Network policy may deny the probes.
        var groups =
            from endpoint in view.Endpoints.Values
            where endpoint is { IsJoined: true, Sandbox: not null, Names.Pod.Length: 0 }
            let network = view.Networks.GetValueOrDefault(endpoint.Network)
            where network is { Spec: { HasNat: true, Internal: false }, Parent: not null }
            where PolicyOption.GetValue(network!.Spec) != PolicyOption.Closed
            from address in endpoint.Addresses
            orderby network!.Spec!.Name, address.Address.Family, endpoint.OtherDefaults, endpoint.Created
            group new Target(network!, endpoint, address.Address) by (endpoint.Network, address.Address.Family);

        // One failure is enough, because each takes seconds and the next probably has the same cause.
        var findings = new List<HealthCondition>();
        foreach (var targets in groups.Take(MaxSubnets))
        {
            findings.AddRange(targets.Where(t => IsOnlyWayOut(t.Endpoint)).Take(1).SelectMany(CheckOutbound));
            findings.AddRange(targets.SelectMany(CheckPublished).Take(1));
            if (findings.Exists(f => f.Severity != HealthSeverity.Ok))
                break;
        }

        return findings;
    }

    /// <summary>Selects a container whose default route is likely to be in this network.</summary>
    private bool IsOnlyWayOut(EndpointState endpoint) =>
        !view.Endpoints.Values.Any(other =>
            other.IsJoined
            && other.Sandbox == endpoint.Sandbox
            && other.Network != endpoint.Network
            && view.Networks.GetValueOrDefault(other.Network) is { Spec.Internal: false }
        );

    private IEnumerable<HealthCondition> CheckOutbound(Target target)
    {
        var (network, endpoint, address) = target;
        var alias = Ownership.SlaveAlias(endpoint.Network, endpoint.Endpoint);
        return from router in _routers.Where(r => r.Key.Family == address.Family).Take(1)
            where network.Spec!.WantsDefaultRoute && !router.Value.IsLinkLocal
            select Evaluate($"from {address} in network {network.Spec!.Name} to router {router.Value}", () =>
                NatProbe.ConnectOut(new(endpoint.Sandbox!, alias, network.Parent!.Name, address, router.Value))
            );
    }

    private IEnumerable<HealthCondition> CheckPublished(Target target)
    {
        var (network, endpoint, address) = target;
        var parent = network.Parent!.Name;
        return from port in endpoint.Spec.Published?.All ?? []
            where port.Protocol == PortProtocol.Tcp
            from own in kernel.Addresses
            where
                own is { Tentative: false, Address.Address.IsLinkLocal: false }
                && own.LinkIndex == kernel.Link(parent)?.Index
            where own.Address.Address.Family == address.Family && port.Covers(own.Address.Address)
            let server = new SocketEnd(own.Address.Address, port.HostPort)
            select Evaluate(
                $"from this host to published port {server.ToEndPoint()} of network {network.Spec!.Name}",
                () => NatProbe.ConnectIn(server),
                refused: "passes the host, but the container refuses it"
            );
    }

    private HealthCondition Evaluate(string path, Func<NatProbeResult?> probe, string refused = "works")
    {
        var before = CountReversePathDrops();
        try
        {
            return probe() switch
            {
                null => CheckResult.Passed(
                    $"TCP {path} not checked: the host gets no reply either, or the container does not use this link"
                ),
                { IsAnswered: true, IsRefused: true } => CheckResult.Passed($"TCP {path} {refused}"),
                { IsAnswered: true } => CheckResult.Passed($"TCP {path} works"),
                { DroppedBy: { } rule } => CheckResult.Warning(
                    $"TCP {path} is dropped by {rule}",
                    NetfilterDrop.Advise(rule)
                ),
                _ => CheckResult.Warning($"TCP {path} gets no reply", Advise(CountReversePathDrops() != before)),
            };
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            return CheckResult.Passed($"TCP {path} not checked: {e.Message}");
        }
    }

    private string Advise(bool hasReversePathDrops) =>
        hasReversePathDrops
            ? "The reverse path filter dropped packets meanwhile. Run 'sysctl -w net.ipv4.conf.all.rp_filter=2'."
        : machine.ReadLines("/proc/net/ip_tables_names").Count > 0
            ? "No nftables rule drops it. Check 'iptables-legacy-save', and the container's own firewall."
        : "No nftables rule on this host drops it. Check the container's own firewall and routes, and 'ip rule'.";

    /// <summary>The file has a line of names and a line of values for each protocol.</summary>
    private string? CountReversePathDrops() =>
        machine.ReadLines("/proc/net/netstat").Select(line => line.Split(' ')).ToList() is [var names, var values, ..]
            ? values.ElementAtOrDefault(Array.IndexOf(names, "IPReversePathFilter"))
            : null;

    private sealed record Target(HostNetworkState Network, EndpointState Endpoint, Ip Address);
}
