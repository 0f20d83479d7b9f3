using System.Text.Json;
using IpvlanActors.Domain.Nat;

namespace IpvlanActors.Daemon.Health;

/// <summary>The full name of an nftables chain.</summary>
internal readonly record struct FirewallChain(string Family, string Table, string Name)
{
    public override string ToString() => $"{Family} {Table} {Name}";
}

/// <summary>A base chain that drops a connection.</summary>
/// <param name="Visited">The names of the chains that the connection enters, in order.</param>
/// <param name="IsByPolicy">Whether the connection reaches the end of the chain.</param>
internal sealed record FirewallDrop(FirewallChain Chain, string Hook, IReadOnlyList<string> Visited, bool IsByPolicy);

/// <summary>The connections to a subnet that a firewall is to accept.</summary>
internal enum Traffic
{
    All,

    /// <summary>Connections to published ports.</summary>
    Published,

    /// <summary>Connections from the subnet's containers on other hosts.</summary>
    BetweenHosts,

    /// <summary>Connections from the subnet's containers on this host, which pass the output hook.</summary>
    Outbound,
}

/// <summary>Predicts the verdict of an nftables ruleset on a new incoming connection to a subnet.</summary>
/// <remarks>
/// The connection has an input link and a destination, but no particular source, protocol or port. A rule that tests
/// anything else is skipped, so the result is the default for connections that no such rule covers. The exception is
/// a rule that names the subnet and accepts some of its traffic, which shows that the default is intended.
/// </remarks>
internal sealed class FirewallRuleset
{
    /// <summary>The kernel's limit on nested jumps.</summary>
    private const int MaxDepth = 16;

    private readonly List<(FirewallChain Chain, string Hook, bool DropsByPolicy)> _baseChains = [];
    private readonly Dictionary<FirewallChain, List<JsonElement>> _rules = [];
    private readonly Dictionary<(string Family, string Table, string Name), JsonElement> _sets = [];
    private readonly HashSet<(string Family, string Name)> _ownedTables = [];

    private enum Verdict
    {
        Return,
        Accept,
        Drop,
    }

    /// <summary>Parses the output of <c>nft --json list ruleset</c>.</summary>
    public static FirewallRuleset Parse(string json)
    {
        var (ruleset, dormant) = (new FirewallRuleset(), new HashSet<(string, string)>());
        foreach (var item in Items(Get(JsonElement.Parse(json), "nftables")))
        {
            var (kind, body) = Unwrap(item);
            var (family, table) = (Text(Get(body, "family")), Text(Get(body, "table")));
            var chain = new FirewallChain(family, table, Text(Get(body, kind == "rule" ? "chain" : "name")));
            var hook = Text(Get(body, "hook"));
            if (kind == "table" && $"{Get(body, "flags")}".Contains("dormant", StringComparison.Ordinal))
                dormant.Add((family, chain.Name));
            else if (kind == "table" && HasOwnerFlag(Get(body, "flags")))
                ruleset._ownedTables.Add((family, chain.Name));
            else if (hook.Length > 0 && !dormant.Contains((family, table)) && !IsNatTable(table))
                ruleset._baseChains.Add((chain, hook, Text(Get(body, "policy")) == "drop"));
            else if (kind is "set" or "map")
                ruleset._sets[(family, table, $"@{chain.Name}")] = Get(body, "elem");
            else if (kind == "rule" && !ruleset._rules.TryAdd(chain, [Get(body, "expr")]))
                ruleset._rules[chain].Add(Get(body, "expr"));
        }

        return ruleset;
    }

    /// <summary>Returns the base chains that drop the connection. Each of them must accept it.</summary>
    /// <param name="isForwarded">Whether the connection arrives on a link other than the network's parent.</param>
    public IEnumerable<FirewallDrop> FindDroppingChains(
        Prefix subnet,
        LinkName link,
        bool isForwarded = false,
        Traffic traffic = Traffic.All
    ) =>
        from input in _baseChains
        where
            traffic == Traffic.Outbound ? input.Hook == "output"
            : isForwarded ? input.Hook == "forward"
            : input.Hook is "prerouting" or "input"
        where input.Chain.Family == "inet" || input.Chain.Family == GetProtocol(subnet)
        let visited = new List<string>()
        let verdict = RunChain(input.Chain, new(subnet, link.Value, traffic), visited, depth: 0)
        where verdict == Verdict.Drop || (verdict == Verdict.Return && input.DropsByPolicy)
        select new FirewallDrop(input.Chain, input.Hook, visited, verdict == Verdict.Return);

    /// <summary>Returns whether only the process that created the chain's table can change it.</summary>
    public bool IsOwned(FirewallChain chain) => _ownedTables.Contains((chain.Family, chain.Table));

    public bool HasRules(FirewallChain chain) => _rules.ContainsKey(chain);

    /// <summary>Returns whether a rule of the chain drops packets, or hands them to another chain.</summary>
    public bool MayDrop(FirewallChain chain) => _rules.GetValueOrDefault(chain, []).Exists(MayDrop);

    /// <summary>Like <see cref="MayDrop(FirewallChain)"/>, for the rules about destinations outside a subnet.</summary>
    public bool MayDropOutbound(FirewallChain chain, Prefix subnet) =>
        _rules
            .GetValueOrDefault(chain, [])
            .Where(MayDrop)
            .SelectMany(GetStatements)
            .Any(s =>
                s.Kind == "match"
                && new Connection(subnet, "", Traffic.All) is var connection
                && connection.IsDestination(Get(s.Body, "left"))
                && connection.IsAnyOf(Get(s.Body, "left"), GetElements(Get(s.Body, "right"), chain)) != true
            );

    /// <summary>Returns the chains in which a rule may drop forwarded packets because of their input link.</summary>
    public IEnumerable<FirewallChain> FindForwardBans(LinkName link)
    {
        var chains = _baseChains.Where(c => c.Hook == "forward").Select(c => c.Chain).ToList();
        for (var i = 0; i < chains.Count; i++)
        {
            var (chain, rules) = (chains[i], _rules.GetValueOrDefault(chains[i], []));
            var jumps = rules.SelectMany(GetStatements).Where(s => s.Kind is "jump" or "goto");
            chains.AddRange([.. jumps.Select(s => chain with { Name = Text(Get(s.Body, "target")) }).Except(chains)]);
            if (rules.Where(MayDrop).SelectMany(GetStatements).Any(s => s.Kind == "match" && NamesLink(s.Body, chain)))
                yield return chain;
        }

        bool NamesLink(JsonElement match, FirewallChain chain) =>
            Text(Get(Get(Get(match, "left"), "meta"), "key")) is "iifname" or "iif"
            && Text(Get(match, "op")) == "=="
            && GetElements(Get(match, "right"), chain)
                .Select(Text)
                .Any(name =>
                    name == link.Value
                    || (name.EndsWith('*') && link.Value.StartsWith(name[..^1], StringComparison.Ordinal))
                );
    }

    /// <summary>Returns whether a rule jumps to the target before another accepts a subnet's published ports.</summary>
    public bool JumpsTo(FirewallChain chain, string target, Prefix subnet) =>
        _rules
            .GetValueOrDefault(chain, [])
            .TakeWhile(rule => GetAction(rule, chain, new(subnet, "", Traffic.Published)).Name != "accept")
            .SelectMany(GetStatements)
            .Any(s => s.Kind is "jump" or "goto" && Text(Get(s.Body, "target")) == target);

    private static bool IsNatTable(string name) => name is NatRules.Table or $"{NatRules.Table}_guard ";

    private static bool MayDrop(JsonElement rule) =>
        GetStatements(rule)
            .Any(s =>
                s.Kind is "drop" or "reject" or "jump" or "goto"
                || (s.Kind == "xt" && Text(Get(s.Body, "name")) == "REJECT")
            );

    private static IEnumerable<(string Kind, JsonElement Body)> GetStatements(JsonElement rule) =>
        Items(rule).Select(Unwrap);

    /// <summary>Also matches an unknown value, because nft 1.0.6 prints other text instead of a single flag.</summary>
    private static bool HasOwnerFlag(JsonElement flags) =>
        flags.ValueKind == JsonValueKind.Array
            ? Items(flags).Exists(f => Text(f) == "owner")
            : flags.ValueKind != JsonValueKind.Undefined && Text(flags) is not ("dormant" or "persist");

    private Verdict RunChain(FirewallChain chain, Connection connection, List<string> visited, int depth)
    {
        visited.Add(chain.Name);
        foreach (var rule in depth > MaxDepth ? [] : _rules.GetValueOrDefault(chain, []))
        {
            var (action, argument) = GetAction(rule, chain, connection);
            switch (action)
            {
                case "accept" or "queue":
                    return Verdict.Accept;
                case "drop" or "reject":
                    return Verdict.Drop;
                case "return":
                    return Verdict.Return;
                case "jump" or "goto":
                    var verdict = RunChain(
                        chain with
                        {
                            Name = Text(Get(argument, "target")),
                        },
                        connection,
                        visited,
                        depth + 1
                    );
                    if (verdict != Verdict.Return || action == "goto")
                        return verdict;
                    break;
            }
        }

        return Verdict.Return;
    }

    /// <summary>Returns the rule's verdict statement, or an empty name if it has none or does not apply.</summary>
    private (string Name, JsonElement Argument) GetAction(JsonElement rule, FirewallChain chain, Connection connection)
    {
        var (isCertain, namesSubnet) = (true, false);
        foreach (var (kind, body) in Items(rule).Select(Unwrap))
        {
            switch (kind)
            {
                case "match":
                    var (left, op) = (Get(body, "left"), Text(Get(body, "op")));
                    var isEqual = op is "==" or "in" or "!="
                        ? connection.IsAnyOf(left, GetElements(Get(body, "right"), chain))
                        : null;
                    if (isEqual == (op == "!="))
                        return ("", default);
                    isCertain &= isEqual is not null;
                    namesSubnet |= op == "==" && connection.IsSubnetKey(left);
                    break;
                case "vmap":
                    var entry = GetElements(Get(body, "data"), chain)
                        .Select(pair => Items(pair).ToArray())
                        .FirstOrDefault(pair =>
                            pair.Length == 2 && connection.IsAnyOf(Get(body, "key"), [pair[0]]) == true
                        );
                    return isCertain && entry is not null ? Unwrap(entry[1]) : ("", default);
                case "xt" when Text(Get(body, "name")) == "REJECT":
                    return (isCertain ? "reject" : "", default);
                // nft does not list the state that iptables matches, so the rule may not accept this connection.
                case "xt" when Text(Get(body, "name")) == "conntrack" && connection.IsFromSubnet:
                    return ("", default);
                case "accept":
                    return (isCertain || namesSubnet ? kind : "", body);
                case "drop" or "reject" or "queue" or "return" or "jump" or "goto":
                    return (isCertain ? kind : "", body);
                case "counter" or "log":
                case "xt" when Text(Get(body, "name")) == "comment":
                    break;
                default:
                    isCertain = false;
                    break;
            }
        }

        return ("", default);
    }

    /// <summary>Expands a named set, an anonymous set, a list of flags or a single value.</summary>
    private List<JsonElement> GetElements(JsonElement value, FirewallChain chain) =>
        _sets.TryGetValue((chain.Family, chain.Table, Text(value)), out var named) ? Items(named)
        : Unwrap(value) is ("set", var anonymous) ? Items(anonymous)
        : value.ValueKind == JsonValueKind.Array ? Items(value)
        : [value];

    private static string GetProtocol(Prefix subnet) => subnet.Family == IpFamily.V4 ? "ip" : "ip6";

    private static JsonElement Get(JsonElement element, string name) =>
        element.ValueKind == JsonValueKind.Object && element.TryGetProperty(name, out var value) ? value : default;

    private static string Text(JsonElement element) =>
        element.ValueKind == JsonValueKind.String ? element.GetString()! : "";

    private static List<JsonElement> Items(JsonElement element) =>
        element.ValueKind == JsonValueKind.Array ? [.. element.EnumerateArray()] : [];

    /// <summary>Splits an object whose only property names its kind.</summary>
    private static (string Kind, JsonElement Body) Unwrap(JsonElement element) =>
        element.ValueKind == JsonValueKind.Object
            ? element.EnumerateObject().Select(p => (p.Name, p.Value)).FirstOrDefault(("", default))
            : ("", default);

    private sealed record Connection(Prefix Subnet, string Link, Traffic Traffic)
    {
        public bool IsDestination(JsonElement key) => IsAddress(key, "daddr");

        public bool IsFromSubnet => Traffic is Traffic.BetweenHosts or Traffic.Outbound;

        public bool IsSubnetKey(JsonElement key) => IsAddress(key, Traffic == Traffic.Outbound ? "saddr" : "daddr");

        /// <summary>Returns whether the key has one of the values, or null if that depends on the connection.</summary>
        public bool? IsAnyOf(JsonElement key, IEnumerable<JsonElement> elements)
        {
            var values = elements.Select(e => Unwrap(e) is ("elem", var annotated) ? Get(annotated, "val") : e);
            var (kind, body) = Unwrap(key);
            return (kind, Text(Get(body, "key"))) switch
            {
                ("meta", "iif" or "iifname") when Traffic != Traffic.Outbound => values.Select(Text).Any(IsLink),
                ("meta", "nfproto") => values.Any(v => Text(v) == (Subnet.Family == IpFamily.V4 ? "ipv4" : "ipv6")),
                ("ct", "state") => values.Any(v => Text(v) == "new"),
                ("ct", "status") when Traffic != Traffic.All && values.Any(v => Text(v) == "dnat") => Traffic
                    == Traffic.Published,
                _ when IsSubnetKey(key) => IsWithin([.. values.SelectMany(v => ParseRange(v))]),
                _ when IsAddress(key, "saddr") => IsSource([.. values.SelectMany(v => ParseRange(v))]),
                _ => null,
            };
        }

        private bool IsAddress(JsonElement key, string field) =>
            Get(key, "payload") is var payload
            && Text(Get(payload, "field")) == field
            && Text(Get(payload, "protocol")) == GetProtocol(Subnet);

        private bool? IsSource(List<(Ip First, Ip Last)> ranges) =>
            Traffic switch
            {
                Traffic.BetweenHosts => IsWithin(ranges),
                Traffic.Published when ranges.TrueForAll(r => Subnet.Contains(r.First) && Subnet.Contains(r.Last)) =>
                    false,
                _ => null,
            };

        private bool IsLink(string pattern) =>
            pattern.EndsWith('*') ? Link.StartsWith(pattern[..^1], StringComparison.Ordinal) : Link == pattern;

        private bool? IsWithin(List<(Ip First, Ip Last)> ranges) =>
            ranges.Exists(r => r.First <= Subnet.First && r.Last >= Subnet.Last) ? true
            : ranges.Exists(r => r.First <= Subnet.Last && r.Last >= Subnet.First) ? null
            : false;

        private static IEnumerable<(Ip, Ip)> ParseRange(JsonElement value) =>
            Unwrap(value) switch
            {
                ("prefix", var body) when Prefix.TryParse($"{Get(body, "addr")}/{Get(body, "len")}", out var prefix) =>
                [
                    (prefix.First, prefix.Last),
                ],
                ("range", var body) when Items(body) is [var first, var last] => ParseRange(first, last),
                _ => ParseRange(value, value),
            };

        private static IEnumerable<(Ip, Ip)> ParseRange(JsonElement first, JsonElement last) =>
            Ip.TryParse(Text(first), out var low) && Ip.TryParse(Text(last), out var high) ? [(low, high)] : [];
    }
}
