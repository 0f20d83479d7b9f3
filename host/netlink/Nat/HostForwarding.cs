using System.Text.RegularExpressions;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Netlink.Nftables;

namespace IpvlanActors.Netlink.Nat;

/// <param name="Commands">The commands that bring the other firewalls up to date.</param>
/// <param name="DockerBridges">The bridges that Docker before version 28 names in the FORWARD chain.</param>
internal sealed record FirewallChanges(List<Func<KernelFault?>> Commands, List<LinkName> DockerBridges)
{
    public KernelFault? Apply() => Commands.Select(run => run()).FirstOrDefault(fault => fault is not null);
}

/// <summary>
/// Keeps ipvland's rules in iptables. Docker sets the policy of the FORWARD chain to DROP, which no other table can
/// override. The rules therefore go into that chain, behind DOCKER-USER and just before any rule that rejects
/// everything, and leave the isolation to ipvland's own table. They are written with iptables, which selects the same
/// backend as for Docker.
/// </summary>
internal sealed partial class HostForwarding(NetlinkConnection connection)
{
    public const string Chain = "FORWARD";

    /// <summary>The chain in which operators exempt traffic from masquerading.</summary>
    public const string NatChain = "POSTROUTING";

    private const string DropPolicy = $"-P {Chain} DROP";
    private const string Gateways = $"{PrivateLink.GatewayPrefix}+";
    private const string SavedGateways = $"\"{PrivateLink.GatewayPrefix}*\"";

    private static readonly string MarkExempt =
        $" -j MARK --set-xmark 0x{NatRules.ExemptMark:x}/0x{NatRules.ExemptMark:x}";

    /// <summary>The families without NAT that have none of the rules, and need not be read again.</summary>
    private readonly HashSet<IpFamily> _unused = [];

    private readonly FirewalldZone _firewalld = new(connection);

    /// <summary>Reads the firewalls. If iptables is missing or unusable, Docker has no rules there either.</summary>
    /// <param name="rules">The desired rules, or null to remove everything.</param>
    public FirewallChanges Compare(NatRules? rules)
    {
        var changes = new FirewallChanges([], []);
        foreach (var (family, protocol) in new[] { (IpFamily.V4, "ip"), (IpFamily.V6, "ip6") })
        {
            var isUsed = rules?.Sources.Any(s => s.Family == family) == true;
            if (!isUsed && rules is not null && _unused.Contains(family))
                continue;
            var desired = isUsed ? GetRules(rules!.GetTransitSubnets().Where(s => s.Family == family)) : [];
            var (output, fault) = Run($"{protocol}tables -w -S {Chain}");
            List<string> commands =
            [
                .. fault?.Text.Contains("incompatible", StringComparison.Ordinal) == true
                    ? CompareSavedChain(protocol, desired)
                    : CompareChain($"{protocol}tables -w", output, desired),
                .. CompareExemptions($"{protocol}tables -w -t nat", isUsed),
            ];
            _unused.Remove(family);
            if (!isUsed && commands.Count == 0)
                _unused.Add(family);
            changes.Commands.AddRange(commands.Select(command => (Func<KernelFault?>)(() => Run(command).Fault)));
            changes.DockerBridges.AddRange(DockerJump().Matches(output).Select(m => LinkName.Parse(m.Groups[1].Value)));
        }

        if (rules is not null && _firewalld.NeedsCheck)
            changes.Commands.Add(_firewalld.Add);
        return changes;
    }

    /// <summary>Only clients that route through this host to another one use no gateway.</summary>
    private static List<Rule> GetRules(IEnumerable<Prefix> transitSubnets) =>
        [
            new($"-i {Gateways}", $"iifname {SavedGateways}"),
            new($"-o {Gateways}", $"oifname {SavedGateways}"),
            .. transitSubnets.SelectMany(subnet =>
            {
                var protocol = subnet.Family == IpFamily.V4 ? "ip" : "ip6";
                return new Rule[]
                {
                    new(
                        $"-d {subnet} ! -o {Gateways}",
                        $"oifname != {SavedGateways} {protocol} daddr {Format(subnet)}"
                    ),
                    new(
                        $"-s {subnet} ! -i {Gateways} -m conntrack --ctstate RELATED,ESTABLISHED",
                        $"iifname != {SavedGateways} {protocol} saddr {Format(subnet)} ct state established,related"
                    ),
                };
            }),
        ];

    private static string Format(Prefix subnet) => subnet.IsSingle ? $"{subnet.First}" : $"{subnet}";

    private static List<string> GetLines(string listing) =>
        [.. listing.Split('\n').Where(r => r.StartsWith("-A ", StringComparison.Ordinal)).Select(r => r[3..])];

    private static IEnumerable<string> CompareChain(string iptables, string output, List<Rule> rules)
    {
        var listing = GetLines(output);
        var end = listing.FindIndex(RejectsAll);
        var drops = end >= 0 || output.Contains(DropPolicy, StringComparison.Ordinal);
        var desired = drops ? rules.ConvertAll(r => $"{Chain} {r.Iptables} -j ACCEPT") : [];
        var found = listing
            .Index()
            .Where(r => OwnRule().IsMatch(r.Item))
            .ToLookup(r => end < 0 || r.Index < end, r => r.Item);
        return
        [
            .. found[false].Select(r => $"{iptables} -D {r}"),
            .. desired
                .Except(found[true])
                .Select(r => end < 0 ? $"{iptables} -A {r}" : $"{iptables} -I {Chain} {end + 1}{r[Chain.Length..]}"),
            .. found[true].Except(desired).Select(r => $"{iptables} -D {r}"),
        ];
    }

    /// <summary>
    /// iptables cannot list a chain that nft has loaded from a saved firewall, or delete its rules. nft lists a state
    /// in a form that depends on its build, so the comparison omits it.
    /// </summary>
    private IEnumerable<string> CompareSavedChain(string protocol, List<Rule> desired)
    {
        var chain = $"{protocol} filter {Chain}";
        var lines = Run($"nft --handle list chain {chain}").Output.Split('\n');
        var end = Array.FindIndex(lines, SavedRejection().IsMatch);
        var found = lines
            .Select(
                (line, index) => (Key: GetKey(line), Handle: line.Split(' ')[^1], IsReached: end < 0 || index < end)
            )
            .Where(rule => rule.Key is not null)
            .ToList();
        var kept = found.FindAll(rule => rule.IsReached && desired.Exists(d => d.Key == rule.Key));
        return
        [
            .. desired
                .Where(rule => !kept.Exists(k => k.Key == rule.Key))
                .Select(rule =>
                    end < 0
                        ? $"{protocol}tables -w -A {Chain} {rule.Iptables} -j ACCEPT"
                        : $"nft insert rule {chain} position {lines[end].Split(' ')[^1]} {rule.Nft} counter accept"
                ),
            .. found.Except(kept).Select(rule => $"nft delete rule {chain} handle {rule.Handle}"),
        ];
    }

    /// <summary>
    /// An ACCEPT or RETURN in iptables' NAT chain does not stop the chains of other tables. Each such rule therefore
    /// gets a copy just before it, which sets <see cref="NatRules.ExemptMark"/> instead.
    /// </summary>
    private List<string> CompareExemptions(string iptables, bool isUsed)
    {
        var listing = GetLines(Run($"{iptables} -S {NatChain}").Output);
        var copies = listing.ConvertAll(rule =>
            isUsed && Exemption().Match(Comment().Replace(rule, "")) is { Success: true } match
                ? match.Groups[1].Value + MarkExempt
                : null
        );

        // An insertion moves the later rules, so the last one comes first.
        var commands = new List<string>();
        for (var i = listing.Count - 1; i >= 0; i--)
        {
            if (copies[i] is { } copy && listing.ElementAtOrDefault(i - 1) != copy)
                commands.Add($"{iptables} -I {NatChain} {i + 1}{copy[NatChain.Length..]}");
        }

        // A deletion by position could hit a rule that another program has just inserted.
        commands.AddRange(
            listing
                .Where(
                    (rule, i) =>
                        rule.EndsWith(MarkExempt, StringComparison.Ordinal) && copies.ElementAtOrDefault(i + 1) != rule
                )
                .Select(rule => $"{iptables} -D {rule}")
        );
        return commands;
    }

    private (string Output, KernelFault? Fault) Run(string command) =>
        command.Split(' ') is [var name, .. var arguments] && SystemProgram.Find(name) is { } program
            ? connection.RunInHost(() => SystemProgram.Run(program, command, arguments))
            : ("", null);

    /// <summary>Returns the link and the address of one of ipvland's rules in nft's listing, or null.</summary>
    private static string? GetKey(string line) =>
        SavedOwnRule().Match(line) is { Success: true } match ? match.Groups["key"].Value : null;

    /// <summary>ufw's last chain has such a rule after <c>ufw default reject routed</c>.</summary>
    private static bool RejectsAll(string rule) =>
        Comment().Replace(rule, "").Split(' ')
            is [Chain, "-j", "REJECT" or "DROP" or "ufw-reject-forward" or "ufw6-reject-forward", ..];

    /// <summary>Matches the rules of <see cref="GetRules"/>, and in the last line those of version 1.2.</summary>
    [GeneratedRegex(
        @"^FORWARD (-[io] ipvnat-\+|-d \S+ ! -o ipvnat-\+"
            + @"|-s \S+ ! -i ipvnat-\+ -m conntrack --ctstate RELATED,ESTABLISHED"
            + @"|-d \S+ -o ipvnat-\+ -m conntrack --ctstate (RELATED,ESTABLISHED|DNAT)) -j ACCEPT$"
    )]
    private static partial Regex OwnRule();

    /// <inheritdoc cref="OwnRule"/>
    [GeneratedRegex(
        """^\s*((?<key>[io]ifname "ipvnat-\*")"""
            + """|(?<key>[io]ifname != "ipvnat-\*" ip6? [sd]addr \S+)( ct state \S+| xt match conntrack)?"""
            + """|(?<key>oifname "ipvnat-\*" ip6? daddr \S+|ip6? daddr \S+ oifname "ipvnat-\*")"""
            + @" (ct \S+|xt match) \S+)"
            + @" counter( packets \d+ bytes \d+)? accept\b"
    )]
    private static partial Regex SavedOwnRule();

    /// <summary>Omits rules with quoted arguments, which <see cref="Run"/> cannot pass on.</summary>
    [GeneratedRegex("""^([^"]*) -j (ACCEPT|RETURN)$""")]
    private static partial Regex Exemption();

    [GeneratedRegex(@"^-A FORWARD -o (\S+) -j DOCKER$", RegexOptions.Multiline)]
    private static partial Regex DockerJump();

    [GeneratedRegex(""" -m comment --comment ("[^"]*"|\S+)""")]
    private static partial Regex Comment();

    [GeneratedRegex(@"^\s*(counter packets \d+ bytes \d+ )?(drop|reject|jump ufw6?-reject-forward) ")]
    private static partial Regex SavedRejection();

    /// <summary>The matches of an accepting rule, in the syntax of both programs.</summary>
    private sealed record Rule(string Iptables, string Nft)
    {
        public string? Key => GetKey($"{Nft} counter accept");
    }
}
