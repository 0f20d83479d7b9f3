using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Netlink.Tracing;

namespace IpvlanActors.Daemon.Health;

/// <summary>Warns of netfilter rules in L3S containers, which packets from other machines bypass.</summary>
internal static class ContainerRuleChecks
{
    private const string Check = "container-rules";

    public static Task<List<HealthCondition>> Run(HostView view) =>
        Task.Factory.StartNew(
            () =>
                view
                    .Endpoints.Values.Where(e => e is { IsJoined: true, Sandbox.IsHost: false })
                    .Select(e => Inspect(e, view.Networks.GetValueOrDefault(e.Network)?.Spec))
                    .OfType<HealthCondition>()
                    .ToList(),
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );

    private static HealthCondition? Inspect(EndpointState endpoint, NetworkSpec? network)
    {
        // With the parent in the container, packets pass the container's hooks on that link.
        if (network is not { Mode: IpvlanMode.L3S, IsRouted: true })
            return null;
        var owner = PortRules.DescribeOwner(endpoint);
        try
        {
            var alias = Ownership.SlaveAlias(endpoint.Network, endpoint.Endpoint);
            return PathInspector.ListInboundChains(endpoint.Sandbox!, alias) is { Count: > 0 } chains
                ? CheckResult.Warning(
                    Check,
                    $"{owner} has netfilter rules ({string.Join(", ", chains)}), but traffic from other machines "
                        + $"bypasses them, because network {network.Name} uses L3S mode",
                    $"Use a network with ipvlan_mode=l3{(network.HasNat ? " and ipvlan_flag=vepa" : "")}, or move the "
                        + "rules to the host's input chain."
                )
                : null;
        }
        catch (IOException e)
        {
            return CheckResult.Passed(Check, $"not checked for {owner}: {e.Message}");
        }
    }
}
