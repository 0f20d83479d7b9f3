using System.Text.RegularExpressions;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Netlink.Nftables;

namespace IpvlanActors.Netlink.Nat;

/// <summary>
/// Lets the host forward the translated traffic of <see cref="NatRules.Forwarded"/>. Docker sets the policy of
/// iptables' FORWARD chain to DROP, which no other table can override. The rules therefore go into that chain, behind
/// DOCKER-USER and just before any rule that rejects everything. They are written with iptables, which selects the same
/// backend as for Docker.
/// </summary>
internal sealed partial class HostForwarding(NetlinkConnection connection)
{
    public const string Chain = "FORWARD";

    private const string DropPolicy = $"-P {Chain} DROP";

    /// <summary>
    /// The end of each rule as iptables lists it, which identifies the rule as ipvland's. nft would save a single rule
    /// with all three states as one that matches only DNAT.
    /// </summary>
    private static readonly string[] RuleEnds =
    [
        $"-o {CreateNatLink.NamePrefix}+ -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT",
        $"-o {CreateNatLink.NamePrefix}+ -m conntrack --ctstate DNAT -j ACCEPT",
    ];

    private static readonly string[] SavedStates = ["state established,related", "status dnat"];

    /// <summary>Returns whether the host still has what <see cref="Set"/> has set up.</summary>
    public bool IsSet(NatRules rules) => !GetFamilies(rules).Any(family => GetCommands(family, rules).Any());

    /// <param name="previous">The rules that were set before, or null if they are unknown.</param>
    public KernelFault? Set(NatRules? rules, NatRules? previous)
    {
        var families = previous is null ? [IpFamily.V4, IpFamily.V6] : GetFamilies(previous).Union(GetFamilies(rules));
        return families
            .SelectMany(family => GetCommands(family, rules), (_, command) => Run(command).Fault)
            .FirstOrDefault(fault => fault is not null);
    }

    /// <summary>Returns nothing if iptables is missing or unusable, because Docker then has no rules either.</summary>
    private IEnumerable<string> GetCommands(IpFamily family, NatRules? rules)
    {
        var protocol = family == IpFamily.V4 ? "ip" : "ip6";
        var iptables = $"{protocol}tables -w";
        var subnets = (rules?.Forwarded ?? []).Select(f => f.Subnet).Where(s => s.Family == family).ToList();
        var (output, fault) = Run($"{iptables} -S {Chain}");
        if (fault?.Text.Contains("incompatible", StringComparison.Ordinal) == true)
            return GetCommandsForSavedChain(protocol, subnets);

        var listing = output
            .Split('\n')
            .Where(r => r.StartsWith("-A ", StringComparison.Ordinal))
            .Select(r => r[3..])
            .ToList();
        var end = listing.FindIndex(RejectsAll);
        var desired =
            end >= 0 || output.Contains(DropPolicy, StringComparison.Ordinal)
                ? subnets.SelectMany(Format).ToList()
                : [];
        var found = listing
            .Index()
            .Where(r => RuleEnds.Any(e => r.Item.EndsWith(e, StringComparison.Ordinal)))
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
    /// iptables cannot list a chain that nft has loaded from a saved firewall, or delete its rules. nft lists them in a
    /// form that depends on its build, so each subnet's rules are only counted.
    /// </summary>
    private IEnumerable<string> GetCommandsForSavedChain(string protocol, List<Prefix> subnets)
    {
        var (chain, link) = ($"{protocol} filter {Chain}", $"\"{CreateNatLink.NamePrefix}*\"");
        var lines = Run($"nft --handle list chain {chain}").Output.Split('\n');
        var end = Array.FindIndex(lines, SavedRejection().IsMatch);
        var found = lines
            .Select((line, index) => (Words: line.Split(' '), IsReached: end < 0 || index < end))
            .Where(rule => rule.Words.Contains(link) && rule.Words.Contains("accept"))
            .ToLookup(rule => rule.Words.SkipWhile(w => w != "daddr").ElementAtOrDefault(1));
        var complete = subnets.FindAll(s => found[$"{s}"].Count(rule => rule.IsReached) == RuleEnds.Length);
        return
        [
            .. subnets.Except(complete).SelectMany(Add),
            .. found
                .Where(rules => rules.Key is not null && !complete.Exists(s => $"{s}" == rules.Key))
                .SelectMany(rules => rules, (_, rule) => $"nft delete rule {chain} handle {rule.Words[^1]}"),
        ];

        IEnumerable<string> Add(Prefix subnet) =>
            end < 0
                ? Format(subnet).Select(rule => $"{protocol}tables -w -A {rule}")
                : SavedStates.Select(state =>
                    $"nft insert rule {chain} position {lines[end].Split(' ')[^1]} {protocol} daddr {subnet} "
                    + $"oifname {link} ct {state} counter accept"
                );
    }

    private (string Output, KernelFault? Fault) Run(string command) =>
        command.Split(' ') is [var name, .. var arguments] && SystemProgram.Find(name) is { } program
            ? connection.RunInHost(() => SystemProgram.Run(program, command, arguments))
            : ("", null);

    /// <summary>ufw's last chain has such a rule after <c>ufw default reject routed</c>.</summary>
    private static bool RejectsAll(string rule) =>
        Comment().Replace(rule, "").Split(' ')
            is [Chain, "-j", "REJECT" or "DROP" or "ufw-reject-forward" or "ufw6-reject-forward", ..];

    [GeneratedRegex(""" -m comment --comment ("[^"]*"|\S+)""")]
    private static partial Regex Comment();

    [GeneratedRegex(@"^\s*(counter packets \d+ bytes \d+ )?(drop|reject|jump ufw6?-reject-forward) ")]
    private static partial Regex SavedRejection();

    private static IEnumerable<string> Format(Prefix subnet) => RuleEnds.Select(end => $"{Chain} -d {subnet} {end}");

    private static IEnumerable<IpFamily> GetFamilies(NatRules? rules) =>
        (rules?.Forwarded ?? []).Select(f => f.Subnet.Family).Distinct();
}
