using System.Text;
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
/// <param name="Path">The jumps to the dropping rule, and that rule. Empty if the chain's policy drops.</param>
internal sealed record FirewallDrop(
    FirewallChain Chain,
    string Hook,
    IReadOnlyList<string> Visited,
    IReadOnlyList<FirewallRule> Path
);

/// <param name="Index">The number of rules before this one in its chain.</param>
internal sealed record FirewallRule(string Chain, int Index);

/// <summary>Packets of a subnet that a firewall is to accept.</summary>
/// <param name="Output">The output link, or empty if the packets are not forwarded.</param>
internal sealed record FirewallFlow(Prefix Subnet, Traffic Traffic, string Input, string Output = "");

internal enum Traffic
{
    /// <summary>Connections from other machines to the containers of an L3S network.</summary>
    Routed,

    /// <summary>Connections from a NAT network's containers to other machines.</summary>
    Outbound,

    /// <summary>Replies to <see cref="Outbound"/> connections.</summary>
    Replies,

    /// <summary>Connections to published ports.</summary>
    Published,

    /// <summary>Connections between a NAT network's containers on two hosts.</summary>
    BetweenHosts,

    /// <summary>Connections from a NAT network's containers to their host.</summary>
    ToHost,
}

/// <summary>Predicts the verdict of an nftables ruleset on a <see cref="FirewallFlow"/>.</summary>
/// <remarks>
/// A flow has links and a subnet, but no particular outside address, protocol or port. A rule that tests anything else
/// is skipped, so the result is the default for connections that no such rule covers. The exception is a rule that
/// names the subnet or the gateway link and accepts some of its traffic, which shows that the default is intended.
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

    /// <summary>Parses the JSON documents that nft has printed for some tables.</summary>
    /// <param name="hasIptables">Whether the daemon can add its own rules to iptables' FORWARD chains.</param>
    public static FirewallRuleset Parse(string json, bool hasIptables = false)
    {
        var (ruleset, dormant) = (new FirewallRuleset(), new HashSet<(string, string)>());
        foreach (var item in ParseDocuments(json).SelectMany(document => Items(Get(document, "nftables"))))
        {
            var (kind, body) = Unwrap(item);
            var (family, table) = (Text(Get(body, "family")), Text(Get(body, "table")));
            var chain = new FirewallChain(family, table, Text(Get(body, kind == "rule" ? "chain" : "name")));
            var hook = Text(Get(body, "hook"));
            if (kind == "table" && $"{Get(body, "flags")}".Contains("dormant", StringComparison.Ordinal))
                dormant.Add((family, chain.Name));
            else if (kind == "table" && HasOwnerFlag(Get(body, "flags")))
                ruleset._ownedTables.Add((family, chain.Name));
            else if (hook.Length > 0 && !dormant.Contains((family, table)))
                ruleset._baseChains.Add((chain, hook, Text(Get(body, "policy")) == "drop"));
            else if (kind is "set" or "map")
                ruleset._sets[(family, table, $"@{chain.Name}")] = Get(body, "elem");
            else if (kind == "rule" && !ruleset._rules.TryAdd(chain, [Get(body, "expr")]))
                ruleset._rules[chain].Add(Get(body, "expr"));
        }

        if (hasIptables)
        {
            ruleset.Open(new("ip", "filter", "FORWARD"));
            ruleset.Open(new("ip6", "filter", "FORWARD"));
        }

        return ruleset;
    }

    /// <summary>Returns the base chains that drop the connection. Each of them must accept it.</summary>
    public IEnumerable<FirewallDrop> FindDroppingChains(FirewallFlow flow) =>
        from input in _baseChains
        where
            input.Hook switch
            {
                "prerouting" => flow.Traffic is Traffic.Routed or Traffic.Outbound,
                "input" => flow.Output.Length == 0,
                "forward" => flow.Output.Length > 0,
                _ => false,
            }
        where input.Chain.Family == "inet" || input.Chain.Family == GetProtocol(flow.Subnet)
        let connection = new Connection(flow.Subnet, flow.Traffic, flow.Input, flow.Output)
        let verdict = RunChain(input.Chain, connection)
        where verdict == Verdict.Drop || (verdict == Verdict.Return && input.DropsByPolicy)
        select new FirewallDrop(
            input.Chain,
            input.Hook,
            connection.Visited,
            verdict == Verdict.Drop ? connection.Path : []
        );

    /// <summary>Returns whether only the process that created the chain's table can change it.</summary>
    public bool IsOwned(FirewallChain chain) => _ownedTables.Contains((chain.Family, chain.Table));

    public bool HasRules(FirewallChain chain) => _rules.ContainsKey(chain);

    private static List<JsonElement> ParseDocuments(string json)
    {
        var reader = new Utf8JsonReader(Encoding.UTF8.GetBytes(json), new() { AllowMultipleValues = true });
        var documents = new List<JsonElement>();
        while (reader.Read())
            documents.Add(JsonElement.ParseValue(ref reader));
        return documents;
    }

    /// <summary>ufw's last chain has such a rule after <c>ufw default reject routed</c>.</summary>
    private static bool RejectsAll(JsonElement rule) =>
        Items(rule)
            .Select(Unwrap)
            .Select(s => s.Kind is "xt" or "jump" ? Text(Get(s.Body, s.Kind == "xt" ? "name" : "target")) : s.Kind)
            .FirstOrDefault(name => name is not ("counter" or "comment"))
            is "drop"
                or "reject"
                or "REJECT"
                or "ufw-reject-forward"
                or "ufw6-reject-forward";

    /// <summary>Also matches an unknown value, because nft 1.0.6 prints other text instead of a single flag.</summary>
    private static bool HasOwnerFlag(JsonElement flags) =>
        flags.ValueKind == JsonValueKind.Array
            ? Items(flags).Exists(f => Text(f) == "owner")
            : flags.ValueKind != JsonValueKind.Undefined && Text(flags) is not ("dormant" or "persist");

    /// <summary>Removes the policy and final rejection, before which the daemon accepts NAT's traffic.</summary>
    private void Open(FirewallChain chain)
    {
        if (_baseChains.FindIndex(c => c.Chain == chain) is >= 0 and var index)
            _baseChains[index] = _baseChains[index] with { DropsByPolicy = false };
        if (_rules.TryGetValue(chain, out var rules))
            _rules[chain] = [.. rules.TakeWhile(rule => !RejectsAll(rule))];
    }

    private Verdict RunChain(FirewallChain chain, Connection connection, int depth = 0)
    {
        connection.Visited.Add(chain.Name);
        foreach (var (index, rule) in (depth > MaxDepth ? [] : _rules.GetValueOrDefault(chain, [])).Index())
        {
            connection.Path.RemoveRange(depth, connection.Path.Count - depth);
            connection.Path.Add(new(chain.Name, index));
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
                    var target = chain with { Name = Text(Get(argument, "target")) };
                    var verdict = RunChain(target, connection, depth + 1);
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
        var (isCertain, isIntended) = (true, false);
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
                    isIntended |= op == "==" && connection.IsNetworkKey(left);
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
                // nft does not list the state that iptables matches. Such a rule usually accepts replies, or published
                // ports if it names the subnet.
                case "xt" when Text(Get(body, "name")) == "conntrack":
                    if (connection.IsFromSubnet)
                        return ("", default);
                    (isCertain, isIntended) = (false, isIntended || connection.Traffic == Traffic.Replies);
                    break;
                case "accept":
                    return (isCertain || isIntended ? kind : "", body);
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

    /// <summary>A flow on its way through one base chain.</summary>
    private sealed record Connection(Prefix Subnet, Traffic Traffic, string Input, string Output)
    {
        public List<string> Visited { get; } = [];

        public List<FirewallRule> Path { get; } = [];

        public bool IsFromSubnet => Traffic is Traffic.BetweenHosts or Traffic.Outbound or Traffic.ToHost;

        private bool IsToSubnet => Traffic is not (Traffic.Outbound or Traffic.ToHost);

        /// <summary>Returns whether the key's value is the subnet or its gateway link.</summary>
        public bool IsNetworkKey(JsonElement key) =>
            IsAddress(key, IsToSubnet ? "daddr" : "saddr")
            || GetLink(key)?.StartsWith(PrivateLink.GatewayPrefix, StringComparison.Ordinal) == true;

        /// <summary>Returns whether the key has one of the values, or null if that depends on the connection.</summary>
        public bool? IsAnyOf(JsonElement key, IEnumerable<JsonElement> elements)
        {
            var values = elements.Select(e => Unwrap(e) is ("elem", var annotated) ? Get(annotated, "val") : e);
            var (kind, body) = Unwrap(key);
            return (kind, Text(Get(body, "key"))) switch
            {
                _ when GetLink(key) is { } link => values.Any(v => IsLink(link, Text(v))),
                ("meta", "nfproto") => values.Any(v => Text(v) == (Subnet.Family == IpFamily.V4 ? "ipv4" : "ipv6")),
                ("ct", "state") => values.Any(v => Text(v) == (Traffic == Traffic.Replies ? "established" : "new")),
                ("ct", "status") when Traffic != Traffic.Routed && values.Any(v => Text(v) == "dnat") => Traffic
                    == Traffic.Published,
                _ when IsAddress(key, "daddr") => IsAmong([.. values.SelectMany(v => ParseRange(v))], IsToSubnet),
                _ when IsAddress(key, "saddr") => IsAmong([.. values.SelectMany(v => ParseRange(v))], IsFromSubnet),
                _ => null,
            };
        }

        private bool IsAddress(JsonElement key, string field) =>
            Get(key, "payload") is var payload
            && Text(Get(payload, "field")) == field
            && Text(Get(payload, "protocol")) == GetProtocol(Subnet);

        private string? GetLink(JsonElement key) =>
            Text(Get(Get(key, "meta"), "key")) switch
            {
                "iif" or "iifname" => Input,
                "oif" or "oifname" => Output,
                _ => null,
            };

        private bool? IsAmong(List<(Ip First, Ip Last)> ranges, bool isInSubnet) =>
            isInSubnet ? IsWithin(ranges)
            : Traffic != Traffic.Routed && ranges.TrueForAll(r => Subnet.Contains(r.First) && Subnet.Contains(r.Last))
                ? false
            : null;

        private static bool IsLink(string link, string pattern) =>
            pattern.EndsWith('*') ? link.StartsWith(pattern[..^1], StringComparison.Ordinal) : link == pattern;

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
