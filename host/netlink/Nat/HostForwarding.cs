using IpvlanActors.Domain.Nat;
using IpvlanActors.Netlink.Nftables;

namespace IpvlanActors.Netlink.Nat;

/// <summary>
/// Lets the host forward the translated traffic of <see cref="NatRules.Forwarded"/>. Docker sets the policy of
/// iptables' FORWARD chain to DROP, which no other table can override. The rules are therefore appended to that chain,
/// behind DOCKER-USER. They are written with iptables, which selects the same backend as for Docker.
/// </summary>
internal sealed class HostForwarding(NetlinkConnection connection)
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

    /// <summary>Returns whether the host still has what <see cref="Set"/> has set up.</summary>
    public bool IsSet(NatRules rules) =>
        !GetParentsToEnable(rules).Any() && !GetFamilies(rules).Any(family => GetCommands(family, rules).Any());

    /// <param name="previous">The rules that were set before, or null if they are unknown.</param>
    public KernelFault? Set(NatRules? rules, NatRules? previous)
    {
        foreach (var parent in GetParentsToEnable(rules))
            connection.EnableForwarding(parent);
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

        var listing = output.Split('\n');
        var desired = listing.Contains(DropPolicy) ? subnets.SelectMany(Format).ToList() : [];
        var found = listing
            .Where(r => RuleEnds.Any(end => r.EndsWith(end, StringComparison.Ordinal)))
            .Select(r => r["-A ".Length..]);
        return
        [
            .. desired.Except(found).Select(r => $"{iptables} -A {r}"),
            .. found.Except(desired).Select(r => $"{iptables} -D {r}"),
        ];
    }

    /// <summary>
    /// iptables cannot list a chain that nft has loaded from a saved firewall, or delete its rules. nft lists them in a
    /// form that depends on its build, so each subnet's rules are only counted.
    /// </summary>
    private IEnumerable<string> GetCommandsForSavedChain(string protocol, List<Prefix> subnets)
    {
        var found = Run($"nft --handle list chain {protocol} filter {Chain}")
            .Output.Split('\n')
            .Select(line => line.Split(' '))
            .Where(words => words.Contains($"\"{CreateNatLink.NamePrefix}*\"") && words.Contains("accept"))
            .ToLookup(words => words.SkipWhile(w => w != "daddr").ElementAtOrDefault(1), words => words[^1]);
        var complete = subnets.FindAll(s => found[$"{s}"].Count() == RuleEnds.Length);
        return
        [
            .. subnets.Except(complete).SelectMany(Format).Select(rule => $"{protocol}tables -w -A {rule}"),
            .. found
                .Where(rules => rules.Key is not null && !complete.Exists(s => $"{s}" == rules.Key))
                .SelectMany(
                    handles => handles,
                    (_, handle) => $"nft delete rule {protocol} filter {Chain} handle {handle}"
                ),
        ];
    }

    private (string Output, KernelFault? Fault) Run(string command) =>
        command.Split(' ') is [var name, .. var arguments] && SystemProgram.Find(name) is { } program
            ? connection.RunInHost(() => SystemProgram.Run(program, command, arguments))
            : ("", null);

    private static IEnumerable<string> Format(Prefix subnet) => RuleEnds.Select(end => $"{Chain} -d {subnet} {end}");

    private static IEnumerable<IpFamily> GetFamilies(NatRules? rules) =>
        (rules?.Forwarded ?? []).Select(f => f.Subnet.Family).Distinct();

    /// <summary>
    /// The global IPv4 setting stays as it is, because Docker sets its DROP policy only if that is off. IPv6 has only a
    /// global setting, which makes the host ignore router advertisements, so it is left to the operator.
    /// </summary>
    private IEnumerable<LinkName> GetParentsToEnable(NatRules? rules) =>
        (rules?.Forwarded ?? [])
            .Where(f => f.Subnet.Family == IpFamily.V4)
            .Select(f => f.Parent)
            .Distinct()
            .Where(connection.IsForwardingOff);
}
