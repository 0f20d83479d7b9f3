namespace IpvlanActors.Daemon.Health;

/// <summary>
/// Explains how to accept a dropped connection, through the program that manages the rules. A rule that is added
/// directly is lost when that program reloads, and the kernel rejects it if that program owns the table.
/// </summary>
internal static class FirewallAdvice
{
    /// <summary>The chain that Docker reserves for the administrator's rules.</summary>
    public const string DockerUserChain = "DOCKER-USER";

    /// <summary>The chain in which ufw drops IPv4 packets for other addresses, before the user's rules.</summary>
    private const string UfwNotLocalChain = "ufw-not-local";

    private const string FirewalldZonePrefix = "filter_IN_";
    public const string PublishedMatch = "-m conntrack --ctstate DNAT ";

    /// <returns>An instruction that starts in lower case and has no full stop.</returns>
    public static string Format(
        FirewallRuleset ruleset,
        FirewallDrop drop,
        Prefix subnet,
        Traffic traffic = Traffic.All
    )
    {
        var chain = drop.Chain;
        if (chain.Table == "firewalld")
            return FormatForFirewalld(drop, subnet, traffic);
        if (ruleset.IsOwned(chain))
        {
            return $"accept {(traffic == Traffic.Published ? "translated connections to " : "")}{subnet} in the "
                + $"configuration of the program that owns table {chain.Family} {chain.Table}. No other program can "
                + "change that table";
        }

        // A disabled ufw leaves its chains behind, but empty.
        var ufw = subnet.Family == IpFamily.V4 ? "ufw" : "ufw6";
        var before = chain with { Name = $"{ufw}-before-{drop.Hook}" };
        if (drop.Visited.Contains(before.Name) && ruleset.HasRules(before))
            return FormatForUfw(drop, subnet, traffic, ufw);

        // A rule at the start of Docker's chains would exempt the traffic from the bans in DOCKER-USER.
        var command =
            !drop.Visited.Contains(DockerUserChain) || drop.Hook != "forward" ? FormatCommand(chain, subnet, traffic)
            : drop.IsByPolicy ? FormatCommand(chain, subnet, traffic, appends: true)
            : FormatCommand(chain with { Name = DockerUserChain }, subnet, traffic);
        return $"run '{command}' and add that rule to the firewall's configuration";
    }

    private static string FormatForFirewalld(FirewallDrop drop, Prefix subnet, Traffic traffic)
    {
        if (traffic == Traffic.Published || drop.Hook != "input")
        {
            return $"accept that traffic of {subnet} in firewalld. 'firewall-cmd --list-all-policies' shows its "
                + "policies, and StrictForwardPorts in firewalld.conf blocks ports that other programs publish";
        }

        // The first such chain belongs to the zone. Without --zone, firewall-cmd uses the default zone.
        var zone = drop.Visited.FirstOrDefault(c =>
            c.StartsWith(FirewalldZonePrefix, StringComparison.Ordinal)
            && !c.StartsWith($"{FirewalldZonePrefix}policy_", StringComparison.Ordinal)
        );
        var family = subnet.Family == IpFamily.V4 ? "ipv4" : "ipv6";
        var rule =
            (zone is null ? "" : $"--zone={zone[FirewalldZonePrefix.Length..]} ")
            + $"--add-rich-rule=\"rule family={family} "
            + (traffic == Traffic.BetweenHosts ? $"source address={subnet} " : "")
            + $"destination address={subnet} accept\"";
        // Reloading instead would discard the runtime configuration, which can include the parent's zone.
        return $"run 'firewall-cmd {rule}', and 'firewall-cmd --permanent {rule}' to keep it";
    }

    private static string FormatForUfw(FirewallDrop drop, Prefix subnet, Traffic traffic, string ufw)
    {
        var file = subnet.Family == IpFamily.V4 ? "/etc/ufw/before.rules" : "/etc/ufw/before6.rules";
        var source = traffic == Traffic.BetweenHosts ? $"from {subnet} " : "";
        if (traffic == Traffic.Outbound)
            return $"run 'ufw allow out from {subnet}'";
        var allow = $"'ufw {(drop.Hook == "forward" ? "route " : "")}allow {source}to {subnet}'";
        return traffic == Traffic.Published ? AddLine($"{ufw}-before-{drop.Hook} -d {subnet} {PublishedMatch}-j ACCEPT")
            : drop.Visited[^1] == UfwNotLocalChain
                ? $"{AddLine($"{UfwNotLocalChain} -d {subnet} -j RETURN")} and {allow}. Without that line, ufw drops "
                    + "packets for addresses that are not the host's before it applies your rules"
            : $"run {allow}";

        string AddLine(string rule) =>
            $"add the line '-I {rule}' before the filter table's COMMIT in {file}, then run 'ufw reload'";
    }

    /// <summary>Uses iptables for its own tables, because it cannot list rules that nft added to them.</summary>
    private static string FormatCommand(FirewallChain chain, Prefix subnet, Traffic traffic, bool appends = false)
    {
        var protocol = subnet.Family == IpFamily.V4 ? "ip" : "ip6";
        var (iptablesMatch, nftMatch) = traffic switch
        {
            Traffic.Published => ($"-d {subnet} {PublishedMatch}", $"daddr {subnet} ct status dnat "),
            Traffic.BetweenHosts => ($"-d {subnet} -s {subnet} ", $"daddr {subnet} {protocol} saddr {subnet} "),
            Traffic.Outbound => ($"-s {subnet} ", $"saddr {subnet} "),
            _ => ($"-d {subnet} ", $"daddr {subnet} "),
        };
        return
            chain
                is {
                    Family: "ip" or "ip6",
                    Name: "INPUT" or "OUTPUT" or "PREROUTING" or "FORWARD" or DockerUserChain,
                    Table: "filter" or "mangle" or "raw"
                }
            ? $"{chain.Family}tables -t {chain.Table} -{(appends ? 'A' : 'I')} {chain.Name} "
                + $"{iptablesMatch}-j ACCEPT"
            : $"nft {(appends ? "add" : "insert")} rule {chain} {protocol} {nftMatch}accept";
    }
}
