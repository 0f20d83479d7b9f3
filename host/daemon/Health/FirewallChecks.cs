using System.Text.Json;
using IpvlanActors.Daemon.Features.Nat;
using IpvlanActors.Netlink.Nftables;

namespace IpvlanActors.Daemon.Health;

/// <summary>
/// Checks whether the host's firewall drops the connections of L3S and NAT networks. A ping cannot show this, because
/// most firewalls accept ICMP and replies. Findings are warnings, because the drop may be intended.
/// </summary>
internal static class FirewallChecks
{
    public const string Check = "firewall";

    /// <param name="listRuleset">Returns other programs' tables as nft's JSON, or null if that fails.</param>
    /// <param name="machine">The source of the routing table, or null for this machine.</param>
    /// <param name="kernel">The host's links, or null to check only the parents and the default route.</param>
    /// <param name="hasPeers">Whether the cluster has other hosts.</param>
    public static async Task<IReadOnlyList<HealthCondition>> Run(
        HostView view,
        Func<Task<string?>> listRuleset,
        MachineFiles? machine = null,
        ObservedKernel? kernel = null,
        bool hasPeers = false
    )
    {
        var networks = view
            .Networks.Values.Where(n =>
                n
                    is { Spec: { IsRouted: true, LinkType.UsesHostHooks: true }, Parent: not null }
                        or { Spec.HasNat: true }
            )
            .OrderBy(n => n.Spec!.Name, StringComparer.Ordinal)
            .ToList();
        if (networks.Count == 0)
            return [];
        if (await Read(listRuleset) is not { } ruleset)
            return [CheckResult.Passed("not checked: nft is not installed, or failed to list the tables")];
        var nat = new NatFirewallChecks(view, ruleset, machine ?? new("/"));
        List<HealthCondition> findings =
        [
            .. networks.Where(n => !n.Spec!.HasNat).SelectMany(n => CheckL3S(n.Spec!, n.Parent!.Name, ruleset)),
            .. nat.CheckForwarding(hasPeers, includesFirewalld: true),
            .. kernel is null ? [] : nat.CheckOtherLinks(kernel),
            .. nat.DescribeInput(),
        ];
        return findings.Count > 0
            ? findings
            : [CheckResult.Passed("no nftables chain drops the connections of L3S or NAT networks by default")];
    }

    /// <summary>
    /// Returns a warning for each chain that drops the forwarded traffic of the view's NAT networks. Their links need
    /// not exist yet, because the chains that the daemon opens itself are taken as open.
    /// </summary>
    /// <param name="includesFirewalld">Whether the daemon has had its chance to give the gateway links a zone.</param>
    public static async Task<IReadOnlyList<HealthCondition>> FindForwardDrops(
        HostView view,
        bool hasPeers,
        Func<Task<string?>> listRuleset,
        MachineFiles machine,
        bool includesFirewalld = false
    ) =>
        view.Networks.Values.Any(n => n.Spec is { HasNat: true }) && await Read(listRuleset) is { } ruleset
            ? [.. new NatFirewallChecks(view, ruleset, machine).CheckForwarding(hasPeers, includesFirewalld)]
            : [];

    /// <summary>
    /// Checks this machine for the monitor. Skips a host that has only pod networks, because listing kube-proxy's
    /// ruleset is slow.
    /// </summary>
    public static async Task<IEnumerable<HealthCondition>> Monitor(
        HostView view,
        bool hasPeers,
        bool includesFirewalld
    ) =>
        view.Networks.Values.Any(n => n.Spec is { HasNat: true, LinkType.IsPrivate: false })
            ? await FindForwardDrops(view, hasPeers, ListRuleset, new("/"), includesFirewalld)
            : [];

    public static Task<string?> ListRuleset() => Task.Run(NftProgram.ListRuleset);

    private static IEnumerable<HealthCondition> CheckL3S(
        NetworkSpec network,
        LinkName parent,
        FirewallRuleset ruleset
    ) =>
        from subnet in network.Subnets
        from drop in ruleset.FindDroppingChains(new(subnet.Prefix, Traffic.Routed, parent.Value))
        select CheckResult.Warning(
            $"the host's firewall ({drop.Chain}) also applies to L3S network {network.Name}. It drops connections "
                + $"from other machines to {subnet.Prefix} by default",
            $"To allow all of them, {FirewallAdvice.AcceptSubnet(ruleset, drop, subnet.Prefix)}."
        );

    private static async Task<FirewallRuleset?> Read(Func<Task<string?>> listRuleset)
    {
        try
        {
            return await listRuleset() is { } json ? FirewallRuleset.Parse(json, NftProgram.HasIptables) : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
