using IpvlanActors.Daemon.Machine;
using IpvlanActors.Netlink;
using IpvlanActors.Runtime.Networks.Lan;

namespace IpvlanActors.Daemon.Health;

/// <summary>Checks the kernel's features, and gives other checks a netlink connection of their own.</summary>
internal static class KernelChecks
{
    public static IEnumerable<HealthCondition> CheckLinkTypes(KernelFeatures features, HostView view) =>
        NodeHealth.CheckKernel(features, view).DefaultIfEmpty(CheckResult.Passed(Describe(features)));

    public static IEnumerable<HealthCondition> CheckPacketSocket(KernelFeatures features)
    {
        if (features.PacketSocketFailure is not { } cause)
            yield break;
        yield return HealthCondition.Error(
            HealthCodes.AddressProbeFailed,
            $"the address probe cannot run ({cause}), so this host cannot take over blocks from other hosts "
                + "or check addresses on the LAN",
            "Grant ipvland CAP_NET_RAW, add AF_PACKET to RestrictAddressFamilies in its systemd unit, and restart it."
        );
    }

    /// <summary>Returns whether the kernel has everything that this host needs.</summary>
    public static bool IsSufficient(KernelFeatures features, HostView view) =>
        features.PacketSocketFailure is null && !NodeHealth.CheckKernel(features, view).Any();

    public static KernelFeatures Probe()
    {
        using var kernel = new LinuxKernel(asMacvlan: MacvlanOverride.IsEnabled);
        return kernel.Probe();
    }

    public static ImmutableArray<ParentObstacle> FindObstacles(IReadOnlyCollection<LinkName> parents, LinkType type)
    {
        using var kernel = new LinuxKernel(asMacvlan: MacvlanOverride.IsEnabled);
        return kernel.FindObstacles(parents, type);
    }

    public static async Task<IEnumerable<HealthCondition>> CheckGateways(HostView view)
    {
        using var kernel = new LinuxKernel(asMacvlan: MacvlanOverride.IsEnabled);
        var routers = DefaultRouters.Read(new("/"));
        var routed = view.Networks.Values.Where(n => routers.ContainsKey((n.Parent?.Name.Value ?? "", IpFamily.V4)));
        var problems = await Task.WhenAll(routed.Select(network => LanFit.Check(network, kernel)));
        return problems.OfType<HealthCondition>().Select(p => CheckResult.Warning(p.Code, p.Text, p.Advice));
    }

    public static ObservedKernel Observe()
    {
        using var kernel = new LinuxKernel();
        return kernel.Observe([]);
    }

    private static string Describe(KernelFeatures features)
    {
        (string Kind, string? Problem)[] types =
        [
            ("ipvlan", features.IpvlanProblem),
            ("macvlan", features.MacvlanProblem),
            ("veth", features.VethProblem),
            ("802.1q", features.VlanProblem),
            ("dummy", features.DummyProblem),
        ];
        var kinds = types.ToLookup(t => t.Problem is null, t => t.Kind);
        return $"supported links: {string.Join(", ", kinds[true])}"
            + (
                kinds[false].Any() ? $". Missing, but not needed by any network: {string.Join(", ", kinds[false])}" : ""
            );
    }
}
