using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Nat;

namespace IpvlanActors.Domain.Policy;

/// <summary>Explains why a rule has no effect at present, or allows more than is probably intended.</summary>
/// <remarks><c>ipvlanctl apply</c> recognises "network NAME does not exist" and "network NAME is open".</remarks>
/// <param name="areNew">Whether the hosts may not have recorded the labels that the rules name yet.</param>
public sealed class RuleNotes(PolicyCompiler compiler, bool areNew = false)
{
    private const int MaxNamed = 3;

    private readonly ILookup<string, NetworkId> _networks = compiler.Input.Names.ToLookup(n => n.Name, n => n.Network);

    /// <summary>The networks whose containers need rules.</summary>
    private List<NetworkId> Restricted =>
        field ??= [
            .. compiler
                .Input.Networks.All.Keys.Where(IsRestricted)
                .OrderBy(n => compiler.Input.Networks.All[n].Name, StringComparer.Ordinal),
        ];

    private HashSet<string> Identities =>
        field ??= [
            .. compiler
                .Input.Endpoints.Where(e => e.IsJoined)
                .SelectMany(e => RuleIndex.GetIdentities(e, compiler.GetNames(e.Network))),
        ];

    public IReadOnlyList<string> Find(AllowRule rule) =>
        [
            .. FindIneffective(rule)
                .Append(FindIsolation(rule))
                .Append(FindExcess(rule))
                .Append(FindHiddenClients(rule))
                .OfType<string>()
                .Distinct(),
        ];

    private static string DescribeUnknown(Selector selector)
    {
        var name = selector.Network!;
        var hint =
            name.Contains('.', StringComparison.Ordinal) ? ". A rule cannot select a DNS name"
            : PortRange.Parse(selector.Text) is { IsOtherProtocol: true }
                ? ". To select the protocol, add a destination"
            : selector.Member is not null ? ""
            : Selector.Parse($"any@{name}").Selector is { } scope ? $". To select addresses, use {scope}"
            : $". To select a container, use NETWORK/{name}";
        return $"network {name} does not exist yet{hint}";
    }

    private bool IsRestricted(NetworkId network) =>
        compiler.Input.Networks.Restricted.ContainsKey(network) || compiler.IsPodNetwork(network);

    private IEnumerable<string> FindIneffective(AllowRule rule)
    {
        Selector[] ends = [rule.From, rule.To];
        var named = Array.FindAll(ends, s => s.Network is not null);
        if (Array.FindAll(named, s => !_networks.Contains(s.Network!)) is [_, ..] unknown)
            return unknown.Select(DescribeUnknown);
        if (ends.All(s => s.IsScope))
            return ["neither end of this rule is a container, so it has no effect"];
        if (ends.All(s => s.IsScope || (s.Network is { } name && !_networks[name].Any(IsRestricted))))
        {
            return
            [
                $"network {named[0].Network} is open, so no rule is needed. Close it with "
                    + $"'ipvlanctl network update -o policy=closed {named[0].Network}'",
            ];
        }

        return named
            .Where(s => s.Member is not null && !Identities.Contains(s.Text))
            .Where(s => !areNew || !NameSyntax.IsLabel(s.Member!))
            .Select(s => $"no container matches {s} at present");
    }

    /// <summary>A rule lifts the isolation of a NAT network only if that network is closed.</summary>
    private string? FindIsolation(AllowRule rule) =>
        (FindSpec(rule.From), FindSpec(rule.To)) is ({ Internal: false } from, { HasNat: true, Internal: false } to)
        && !NatReach.Allows(from, to)
            ? $"network {rule.To.Network} is isolated and not closed, so {rule.From} reaches only its published ports. "
                + $"Add {rule.From.Network} to its nat_allow, or close it"
            : null;

    private NetworkSpec? FindSpec(Selector selector) =>
        selector.Network is { } name
            ? _networks[name].Select(id => compiler.Input.Networks.All[id]).FirstOrDefault()
            : null;

    /// <summary>A host cannot check its clients against the container behind another host's port.</summary>
    private string? FindHiddenClients(AllowRule rule) =>
        rule is { From.Prefix: { IsSingle: true } source, To.Network: not null, Ports: not null }
        && compiler.Input.IsHost(source.First)
            ? $"{rule.From} is a host of the cluster. At a published port on another host, this rule also admits the "
                + "clients that it masquerades, such as the containers of Docker's bridge"
            : null;

    /// <summary>Says which closed networks a selector for everyone opens, or does not open.</summary>
    private string? FindExcess(AllowRule rule)
    {
        if (rule.Ports is null || !(rule.From.IsEveryone || rule.To.IsEveryone))
            return null;
        if (rule.From.IsEveryone && rule.To.IsEveryone && rule.Ports == PortRange.All)
            return "this rule allows every connection of every closed network";
        var (everyone, other) = rule.To.IsEveryone ? (rule.To, rule.From) : (rule.From, rule.To);
        var spared = Restricted.FindAll(network => compiler.NamesOtherNetwork(other, network));
        if (spared.Count > 0)
            return $"'{everyone}' does not open {Describe(spared)}. A closed network needs a rule that names it";
        return other.Network is null && rule.To.IsEveryone
            ? $"'{everyone}' includes the containers of every closed network. To exclude containers, use "
                + $"{Selector.Outside}, or {Selector.Internet} to exclude the LAN too"
            : null;
    }

    private string Describe(List<NetworkId> networks) =>
        string.Join(", ", networks.Take(MaxNamed).Select(n => compiler.GetNames(n).First()))
        + (networks.Count > MaxNamed ? " or other closed networks" : "");
}
