using IpvlanActors.Domain.Nat;

namespace IpvlanActors.Daemon.Health;

/// <summary>
/// Explains how to accept a dropped connection, through the program that manages the rules. A rule that is added
/// directly is lost when that program reloads, and the kernel rejects it if that program owns the table. Each method
/// returns an instruction that starts in lower case and has no full stop.
/// </summary>
internal static class FirewallAdvice
{
    /// <summary>The name of firewalld's table.</summary>
    public const string Firewalld = "firewalld";

    /// <summary>The chain that Docker reserves for the administrator's rules.</summary>
    private const string DockerUserChain = "DOCKER-USER";

    /// <summary>The chain in which ufw drops IPv4 packets for other addresses, before the user's rules.</summary>
    private const string UfwNotLocalChain = "ufw-not-local";

    private const string FirewalldZonePrefix = "filter_IN_";
    private const string Gateways = PrivateLink.GatewayPrefix;

    /// <summary>Opens a prerouting or input chain for the subnet of an L3S network.</summary>
    public static string AcceptSubnet(FirewallRuleset ruleset, FirewallDrop drop, Prefix subnet)
    {
        if (drop.Chain.Table == Firewalld)
            return AddRichRule(drop, subnet, $"destination address={subnet}");
        if (ruleset.IsOwned(drop.Chain))
            return AskOwner(drop.Chain, $"{subnet}");
        if (!IsUfw(ruleset, drop))
            return Run([Insert(drop.Chain, $"-d {subnet}", $"{GetProtocol(subnet)} daddr {subnet}")]);
        var allow = $"'ufw allow to {subnet}'";
        return drop.Visited[^1] == UfwNotLocalChain
            ? $"add the line '-I {UfwNotLocalChain} -d {subnet} -j RETURN' before the filter table's COMMIT in "
                + $"/etc/ufw/before.rules, then run 'ufw reload' and {allow}. Without that line, ufw drops packets for "
                + "addresses that are not the host's before it applies your rules"
            : $"run {allow}";
    }

    /// <summary>Opens an input chain for one port of the host to the containers of NAT networks.</summary>
    public static string AcceptHostPort(FirewallRuleset ruleset, FirewallDrop drop, Prefix subnet) =>
        drop.Chain.Table == Firewalld
            ? AddRichRule(drop, subnet, $"source address={subnet} port port=PORT protocol=tcp")
        : ruleset.IsOwned(drop.Chain) ? AskOwner(drop.Chain, $"it from the links {Gateways}*")
        : IsUfw(ruleset, drop) ? $"run 'ufw allow proto tcp from {subnet} to any port PORT'"
        : Run([
            Insert(drop.Chain, $"-i {Gateways}+ -p tcp --dport PORT", $"iifname \\\"{Gateways}*\\\" tcp dport PORT"),
        ]);

    /// <summary>
    /// Opens a chain for all traffic of the gateway links. ipvland's own table still isolates the networks. The rules
    /// go directly before the one that drops, so that earlier bans and Docker's protection of its bridges still apply.
    /// </summary>
    /// <param name="drops">The drops in one base chain.</param>
    public static string AcceptGateways(FirewallRuleset ruleset, IReadOnlyList<FirewallDrop> drops)
    {
        var (chain, hook) = (drops[0].Chain, drops[0].Hook);
        if (chain.Table == Firewalld)
        {
            return $"accept the traffic of the links {Gateways}* in firewalld. 'firewall-cmd --get-active-zones' shows "
                + "their zone, and StrictForwardPorts in firewalld.conf blocks ports that other programs publish";
        }

        if (ruleset.IsOwned(chain))
            return AskOwner(chain, $"the traffic from and to the links {Gateways}*");
        var places = drops.Select(drop =>
            drop.Path.LastOrDefault(step => step.Chain == DockerUserChain || step.Chain == chain.Name)
        );
        return Run(
            from place in places.GroupBy(p => p?.Chain ?? chain.Name, p => p?.Index)
            from side in hook == "forward" ? "io" : "i"
            let target = chain with
            {
                Name = place.Key,
            }
            let match = (Iptables: $"-{side} {Gateways}+", Nft: $"{side}ifname \\\"{Gateways}*\\\"")
            select Insert(target, match.Iptables, match.Nft, place.Min())
        );
    }

    private static string Run(IEnumerable<string> commands) =>
        $"run {string.Join(" and ", commands.Select(c => $"'{c}'"))}, and add that to the firewall's configuration";

    private static string AskOwner(FirewallChain chain, string traffic) =>
        $"accept {traffic} in the configuration of the program that owns table {chain.Family} {chain.Table}. No other "
        + "program can change that table";

    /// <summary>A disabled ufw leaves its chains behind, but empty.</summary>
    private static bool IsUfw(FirewallRuleset ruleset, FirewallDrop drop) =>
        drop.Chain with { Name = $"{(drop.Chain.Family == "ip6" ? "ufw6" : "ufw")}-before-{drop.Hook}" } is var before
        && drop.Visited.Contains(before.Name)
        && ruleset.HasRules(before);

    private static string AddRichRule(FirewallDrop drop, Prefix subnet, string match)
    {
        // The first such chain belongs to the zone. Without --zone, firewall-cmd uses the default zone.
        var zone = drop.Visited.FirstOrDefault(c =>
            c.StartsWith(FirewalldZonePrefix, StringComparison.Ordinal)
            && !c.StartsWith($"{FirewalldZonePrefix}policy_", StringComparison.Ordinal)
        );
        var rule =
            (zone is null ? "" : $"--zone={zone[FirewalldZonePrefix.Length..]} ")
            + $"--add-rich-rule=\"rule family={(subnet.Family == IpFamily.V4 ? "ipv4" : "ipv6")} {match} accept\"";
        // Reloading instead would discard the runtime configuration, which can include the parent's zone.
        return $"run 'firewall-cmd {rule}', and 'firewall-cmd --permanent {rule}' to keep it";
    }

    private static string GetProtocol(Prefix subnet) => subnet.Family == IpFamily.V4 ? "ip" : "ip6";

    /// <summary>Uses iptables for its own tables, because it cannot list rules that nft added to them.</summary>
    /// <param name="index">The number of rules that stay before the new one, or null for all.</param>
    private static string Insert(FirewallChain chain, string iptablesMatch, string nftMatch, int? index = 0)
    {
        if (
            chain
            is not {
                Family: "ip" or "ip6",
                Name: "INPUT" or "PREROUTING" or "FORWARD" or DockerUserChain,
                Table: "filter" or "mangle" or "raw"
            }
        )
        {
            return $"nft {(index is null ? "add" : "insert")} rule {chain} {(index > 0 ? $"index {index} " : "")}"
                + $"{nftMatch} accept";
        }

        // Accepting in DOCKER-USER would skip the rules with which Docker protects its bridges. Without the comment,
        // the daemon would take a rule in FORWARD for its own and remove it.
        return $"{chain.Family}tables -t {chain.Table} -{(index is null ? 'A' : 'I')} {chain.Name} "
            + $"{(index > 0 ? $"{index + 1} " : "")}{iptablesMatch} "
            + (chain.Name == "FORWARD" ? "-m comment --comment containers -j " : "-j ")
            + (chain.Name == DockerUserChain ? "RETURN" : "ACCEPT");
    }
}
