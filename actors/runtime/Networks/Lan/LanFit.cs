namespace IpvlanActors.Runtime.Networks.Lan;

/// <summary>
/// Compares an L2 network's IPv4 gateways with the host's own router on the parent. A LAN can have several subnets and
/// routers, so a difference counts only if the network's gateway does not answer.
/// </summary>
public static class LanFit
{
    /// <summary>A retired address, to which only a default route leads. Nothing is sent to it.</summary>
    private static readonly Ip Outside = Ip.Parse("192.88.99.1");

    /// <summary>Makes all calls to the kernel before it returns, so it can run on a netlink worker.</summary>
    /// <returns>The problem, or null if there is none or the host has no router on the parent.</returns>
    public static async Task<HealthCondition?> Check(HostNetworkState network, IKernel kernel)
    {
        if (
            network is not { Spec: { Mode: IpvlanMode.L2, IsIsolated: false, UsesDhcp: false } spec }
            || network.Parent is not { Made: ParentKind.Given or ParentKind.Vlan, Name: var parent }
            || kernel.FindShadowedRoutes([Route.ToPeer(Prefix.Single(Outside), Outside, parent)])
                is not [{ ShadowedBy: { NextHop: { IsV4: true } router } route }]
            || route.Device != parent
        )
        {
            return null;
        }

        var host = kernel.ObserveLinks();
        var own = host.Addresses.Where(a => a.LinkIndex == host.Link(parent)?.Index).ToList();
        var gateways = spec.GetSubnets(IpFamily.V4).Select(s => s.Gateway).OfType<Ip>().Except([router]).ToList();
        var local = gateways.Intersect(own.Select(a => a.Address.Address)).ToList();
        if (own.Find(a => a.Address.Prefix.Contains(router))?.Address is not { } lan)
            return null;
        var answering = await FindAnswering([.. gateways.Except(local)], parent, kernel);
        foreach (var gateway in gateways.Except(answering).Except(spec.HasHostAccess ? local : []))
        {
            var subnet = spec.FindSubnet(gateway)?.Prefix;
            var fix = subnet?.Contains(router) == true ? "" : $"--subnet {lan.Prefix} ";
            var cause = local.Contains(gateway)
                ? "is this host's own address, which containers cannot reach"
                : "does not answer";
            return HealthCondition.Warning(
                "gateway",
                $"the gateway {gateway} of network {spec.Name} {cause} on {parent}, where this host has {lan} "
                    + $"and the router {router}. Its containers cannot leave their subnet",
                $"Create the network again with '{fix}--gateway {router}', and an --ip-range that the LAN does not use."
            );
        }

        return null;
    }

    /// <summary>A probe that cannot run proves nothing, and other checks report its cause.</summary>
    private static async Task<IEnumerable<Ip>> FindAnswering(ImmutableArray<Ip> all, LinkName parent, IKernel kernel)
    {
        if (all.IsEmpty)
            return [];
        try
        {
            return (await kernel.ProbeAddresses(parent, IpvlanMode.L2, all, ProbeOptions.Thorough)).Select(r =>
                r.Address
            );
        }
        catch (Exception)
        {
            return all;
        }
    }
}
