using System.Text.Json;
using IpvlanActors.Daemon.Features.Nat;
using IpvlanActors.Netlink.Nftables;

namespace IpvlanActors.Daemon.Health;

/// <summary>
/// Checks whether the host's firewall drops connections to the containers of L3S networks. A ping cannot show this,
/// because most firewalls accept ICMP and replies. Findings are warnings, because the drop may be intended.
/// </summary>
internal static class FirewallChecks
{
    public const string Check = "firewall";

    /// <param name="listRuleset">Returns the output of <c>nft --json list ruleset</c>, or null if it fails.</param>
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
                n is { Spec: { IsRouted: true, Mode: IpvlanMode.L3S } or { HasHairpin: true }, Parent: not null }
            )
            .OrderBy(n => n.Spec!.Name, StringComparer.Ordinal)
            .ToList();
        if (networks.Count == 0)
            return [];
        if (await listRuleset() is not { } json || TryParse(json) is not { } ruleset)
            return [CheckResult.Passed("not checked: 'nft --json list ruleset' is not installed or failed")];
        machine ??= new("/");
        var findings = networks
            .SelectMany(n =>
                Evaluate(n.Spec!, n.Parent!.Name, ruleset)
                    .Concat(hasPeers ? EvaluatePeers(n.Spec!, n.Parent.Name, ruleset) : [])
                    .Concat(EvaluateForwarding(n.Spec!, n.Parent.Name, ruleset, machine))
                    .Concat(EvaluateOutput(n.Spec!, n.Parent!.Name, ruleset))
                    .Concat(PublishedPortChecks.CheckBans(n, view, ruleset))
                    .Concat(PublishedPortChecks.CheckOutboundBans(n, ruleset))
                    .Concat(PublishedPortChecks.CheckBridgeBans(n, ruleset, machine))
                    .Concat(
                        kernel is null ? [] : PublishedPortChecks.CheckOtherLinks(n, view, ruleset, kernel, machine)
                    )
            )
            .ToList();
        var kind = networks.Exists(n => n.Spec!.Mode == IpvlanMode.L3S) ? "L3S" : "NAT";
        return findings.Count > 0
            ? findings
            : [CheckResult.Passed($"no nftables chain drops connections to {kind} networks by default")];
    }

    /// <summary>
    /// Checks only the networks that do not work at all behind a dropping forward chain: those with nat=full, and L3S
    /// networks whose parent lacks the default route. Other hosts skip the listing, which is slow with large rulesets
    /// such as kube-proxy's.
    /// </summary>
    public static async Task<IReadOnlyList<HealthCondition>> RunForForwardedNat(
        HostView view,
        Func<Task<string?>> listRuleset,
        MachineFiles machine
    )
    {
        var networks = view
            .Networks.Values.Where(n => n is { Spec.HasNat: true, Parent: not null })
            .Where(n =>
                n.Spec!.HasHairpin
                    ? n.Spec.HasFullNat
                    : n.Spec.Subnets.Any(s => GetUplink(machine, s) is { } uplink && uplink != n.Parent!.Name)
            )
            .ToList();
        if (networks.Count == 0 || await listRuleset() is not { } json || TryParse(json) is not { } ruleset)
            return [];
        return
        [
            .. networks.SelectMany(n =>
                EvaluateForwarding(n.Spec!, n.Parent!.Name, ruleset, machine)
                    .Concat(EvaluateOutput(n.Spec!, n.Parent!.Name, ruleset))
            ),
        ];
    }

    public static Task<string?> ListRuleset() => Task.Run(NftProgram.ListRuleset);

    private static IEnumerable<HealthCondition> Evaluate(
        NetworkSpec network,
        LinkName parent,
        FirewallRuleset ruleset
    ) =>
        from subnet in network.Subnets
        where network.Mode == IpvlanMode.L3S
        from drop in ruleset.FindDroppingChains(
            subnet.Prefix,
            parent,
            traffic: network.HasNat ? Traffic.Published : Traffic.All
        )
        let onlyPublished = network.HasNat && drop.Hook == "input"
        let advice = FirewallAdvice.Format(
            ruleset,
            drop,
            subnet.Prefix,
            onlyPublished ? Traffic.Published : Traffic.All
        )
        // Accepting a NAT network's whole subnet would also open its unpublished ports.
        select CheckResult.Warning(
            $"the host's firewall ({drop.Chain}) also applies to {(onlyPublished ? "NAT" : "L3S")} network "
                + $"{network.Name}. It drops connections from other machines to "
                + $"{(onlyPublished ? "published ports in " : "")}{subnet.Prefix} by default",
            $"To allow all {(onlyPublished ? "published ports" : "of them")}, {advice}."
        );

    /// <summary>Connections between the containers of a NAT network are not translated.</summary>
    private static IEnumerable<HealthCondition> EvaluatePeers(
        NetworkSpec network,
        LinkName parent,
        FirewallRuleset ruleset
    ) =>
        from subnet in network.Subnets
        where network is { Mode: IpvlanMode.L3S, HasNat: true }
        from drop in ruleset.FindDroppingChains(subnet.Prefix, parent, traffic: Traffic.BetweenHosts)
        where drop.Hook == "input"
        select CheckResult.Warning(
            $"the host's firewall ({drop.Chain}) drops connections to {subnet.Prefix} from the containers of NAT "
                + $"network {network.Name} on other hosts",
            $"To allow them, {FirewallAdvice.Format(ruleset, drop, subnet.Prefix, Traffic.BetweenHosts)}."
        );

    /// <summary>Checks the forward chains, which translated traffic passes in L3 mode or off the parent.</summary>
    private static IEnumerable<HealthCondition> EvaluateForwarding(
        NetworkSpec network,
        LinkName parent,
        FirewallRuleset ruleset,
        MachineFiles machine
    ) =>
        from subnet in network.Subnets
        where network.HasNat
        let link = GetUplink(machine, subnet)
        let uplink = link == parent ? NatChecks.FindBypass(machine, parent, subnet.Prefix.Family) ?? link : link
        where uplink is not null && (network.HasHairpin || uplink != parent)
        from drop in ruleset.FindDroppingChains(subnet.Prefix, uplink.Value, isForwarded: true, Traffic.Published)
        select CheckResult.Warning(
            $"the host's firewall ({drop.Chain}) drops traffic from {uplink} to {subnet.Prefix} in NAT network "
                + $"{network.Name}. The host must forward it, because "
                + (network.HasHairpin ? "the network uses L3 mode" : $"the parent is {parent}"),
            $"To allow it, {FirewallAdvice.Format(ruleset, drop, subnet.Prefix)}."
        );

    /// <summary>Unlike on a bridge, the containers' own packets pass the output chains.</summary>
    private static IEnumerable<HealthCondition> EvaluateOutput(
        NetworkSpec network,
        LinkName parent,
        FirewallRuleset ruleset
    ) =>
        from subnet in network.Subnets
        where network.HasFullNat
        from drop in ruleset.FindDroppingChains(subnet.Prefix, parent, traffic: Traffic.Outbound)
        select CheckResult.Warning(
            $"the host's firewall ({drop.Chain}) drops connections from the containers of NAT network {network.Name} "
                + "by default, including those to each other",
            $"To allow them, {FirewallAdvice.Format(ruleset, drop, subnet.Prefix, Traffic.Outbound)}."
        );

    public static LinkName? GetUplink(MachineFiles machine, SubnetSpec subnet) =>
        NatChecks.GetDefaultLinks(machine, subnet.Prefix.Family) is [var link, ..]
        && LinkName.TryParse(link, out var name)
            ? name
            : null;

    private static FirewallRuleset? TryParse(string json)
    {
        try
        {
            return FirewallRuleset.Parse(json);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
