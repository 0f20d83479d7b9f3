using IpvlanActors.Daemon.Health;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Macvlan;
using IpvlanActors.Netlink.Macvlan;
using IpvlanActors.Runtime.Kernel;
using IpvlanActors.Runtime.Macvlan;

namespace IpvlanActors.Daemon.Features.Macvlan;

/// <summary>A MAC address for each container, on networks with <c>link=macvlan</c>.</summary>
internal sealed class MacvlanFeature : Feature
{
    private const int MaxThreads = 64;

    public override IEnumerable<HealthCheck> Checks => [new("mac-filter", Runs.InDoctor, CheckFilters)];

    public override NodeFeature Load(NodeContext node, DaemonSettings settings, NodeParts parts) =>
        new() { Conditions = MacConditions.Evaluate };

    /// <summary>A probe blocks for almost a second if nothing replies, so the networks share several threads.</summary>
    private static async Task<IEnumerable<HealthCondition>> CheckFilters(CheckContext c)
    {
        var (view, kernel) = (c.View, c.Kernel);
        var networks = view
            .Networks.Values.Where(n => n.Spec is { HasOwnMacs: true, IsIsolated: false, Parents.InContainer: false })
            .ToList();
        var probes = networks
            .Chunk((networks.Count / MaxThreads) + 1)
            .Select(chunk =>
                Task.Factory.StartNew(
                    () => Array.ConvertAll(chunk, network => CheckFilter(network, view, kernel)),
                    CancellationToken.None,
                    TaskCreationOptions.LongRunning,
                    TaskScheduler.Default
                )
            );
        return (await Task.WhenAll(probes)).SelectMany(findings => findings).OfType<HealthCondition>();
    }

    /// <summary>Finds a switch that passes the parent's frames, but not a container's.</summary>
    /// <returns>Null if no router replies to the parent, which leaves the question open.</returns>
    private static HealthCondition? CheckFilter(HostNetworkState network, HostView view, ObservedKernel kernel)
    {
        var (spec, endpoints) = (network.Spec!, view.GetEndpoints(network.Network).ToList());
        if (kernel.Link(network.Parent!.Name) is not { Running: true } parent)
            return null;
        var routers = DefaultRouters.Read(new("/")).Where(r => r.Key.Link == parent.Name.Value).Select(r => r.Value);
        var gateways = spec.Subnets.Select(s => s.Gateway).Concat(endpoints.Select(e => e.Lease?.Gateway)).OfType<Ip>();

        // A port may admit only registered addresses, so one that a container has is the better test.
        var mac = endpoints.Find(e => e.Sandbox is { IsHost: false })?.Spec.Mac
            ?? MacRules.ForHost(view.Host.Id!.Value, spec);
        foreach (var router in gateways.Union(routers).Where(a => a.IsV4))
        {
            var answered = Probe(parent, router, mac);
            if (answered.Contains(mac))
                return CheckResult.Passed($"{router} replies to containers' MAC addresses on {parent.Name}");
            if (answered.Contains(parent.Mac))
            {
                return CheckResult.Error(
                    $"{router} replies to the MAC address of {parent.Name}, but not to {mac}. A switch or hypervisor "
                        + $"drops unknown MAC addresses, so containers in network {spec.Name} cannot reach the LAN",
                    "Allow further addresses on that port (MAC spoofing, or promiscuous mode and forged transmits), "
                        + "or use link=ipvlan, whose containers share the parent's address."
                );
            }
        }

        return null;
    }

    private static HashSet<string> Probe(ObservedLink parent, Ip router, string mac)
    {
        try
        {
            return MacFilterProbe.Run(parent, router, [parent.Mac, mac]);
        }
        catch (IOException)
        {
            return []; // Other checks report a parent that is down, and a missing CAP_NET_RAW.
        }
    }
}
