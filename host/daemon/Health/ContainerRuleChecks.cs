using IpvlanActors.Domain.Nat;
using IpvlanActors.Netlink.Tracing;

namespace IpvlanActors.Daemon.Health;

/// <summary>
/// Warns of containers that L3S mode breaks. Packets from other machines bypass their netfilter rules and conntrack,
/// and name an interface that the container lacks.
/// </summary>
internal static class ContainerRuleChecks
{
    private const string Fix = "Use a network with ipvlan_mode=l3 or nat=on";

    /// <summary>The programs that discard a datagram unless they know the interface in its IP_PKTINFO.</summary>
    private static readonly string[] StrictServers = ["dnsmasq", "pihole-FTL"];

    public static Task<List<HealthCondition>> Run(HostView view) =>
        Task.Factory.StartNew(
            () => Inspect(view),
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );

    private static List<HealthCondition> Inspect(HostView view)
    {
        // With the parent in the container, packets pass the container's hooks on that link.
        var endpoints = view
            .Endpoints.Values.Where(e => e is { IsJoined: true, Sandbox.IsHost: false })
            .Select(e => (Endpoint: e, Network: view.Networks.GetValueOrDefault(e.Network)?.Spec))
            .Where(e => e.Network is { LinkType.UsesHostHooks: true, IsRouted: true })
            .ToList();
        var servers = endpoints.Count > 0 ? FindStrictServers() : [];
        return [.. endpoints.SelectMany(e => Inspect(e.Endpoint, e.Network!, servers))];
    }

    private static List<HealthCondition> Inspect(
        EndpointState endpoint,
        NetworkSpec network,
        Dictionary<string, string> servers
    )
    {
        var (owner, findings) = (PortRules.DescribeOwner(endpoint), new List<HealthCondition>());
        var cause = $"because network {network.Name} uses L3S mode";
        try
        {
            var alias = Ownership.SlaveAlias(endpoint.Network, endpoint.Endpoint);
            if (PathInspector.ListChains(endpoint.Sandbox!, alias, isOutput: false) is { Count: > 0 } chains)
            {
                findings.Add(
                    CheckResult.Warning(
                        $"{owner} has netfilter rules ({string.Join(", ", chains)}), but traffic from other machines "
                            + $"bypasses them, {cause}",
                        $"{Fix}, or move the rules to the host's input chain."
                    )
                );
            }

            if (PathInspector.ListChains(endpoint.Sandbox!, alias, isOutput: true) is { Count: > 0 } filters)
            {
                findings.Add(
                    CheckResult.Warning(
                        $"{owner} filters its output ({string.Join(", ", filters)}), as a VPN kill switch does. Those "
                            + $"rules take its replies to other machines for new connections, {cause}",
                        $"{Fix}."
                    )
                );
            }

            if (
                servers.Count > 0
                && servers.TryGetValue($"net:[{PathInspector.FindInode(endpoint.Sandbox!, alias)}]", out var server)
            )
            {
                findings.Add(
                    CheckResult.Warning(
                        $"{owner} runs {server}, which by default ignores UDP queries from other machines, {cause}",
                        $"{Fix}."
                    )
                );
            }
        }
        catch (IOException e)
        {
            findings.Add(CheckResult.Passed($"not checked for {owner}: {e.Message}"));
        }

        return findings;
    }

    /// <summary>Returns the running <see cref="StrictServers"/> by the target of their namespace's link.</summary>
    private static Dictionary<string, string> FindStrictServers()
    {
        var (machine, servers) = (new MachineFiles("/"), new Dictionary<string, string>());
        foreach (var process in machine.ListDirectories("/proc").Where(p => char.IsAsciiDigit(p[^1])))
        {
            if (
                machine.ReadFirstLine($"{process}/comm") is { } program
                && StrictServers.Contains(program)
                && new FileInfo($"{process}/ns/net").LinkTarget is { } netns
            )
            {
                servers[netns] = program;
            }
        }

        return servers;
    }
}
