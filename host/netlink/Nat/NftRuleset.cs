using System.Collections.Immutable;
using System.Text.Json.Nodes;
using IpvlanActors.Domain.Nat;

namespace IpvlanActors.Netlink.Nat;

/// <summary>Formats <see cref="NatRules"/> as one transaction in the JSON syntax of libnftables-json(5).</summary>
internal static class NftRuleset
{
    /// <summary>
    /// The packet mark that triggers a second route lookup. ipvlan considers only routes through the parent, whereas
    /// translated traffic must follow all of the host's routes.
    /// </summary>
    private const int RerouteMark = 0x100000;

    private static readonly Prefix Loopback4 = Prefix.Parse("127.0.0.0/8");
    private static readonly Prefix Loopback6 = Prefix.Parse("::1/128");

    /// <param name="rules">The new contents, or null to delete the table.</param>
    public static string Format(NatRules? rules)
    {
        // Adding the table first makes the deletion succeed even if the table does not exist.
        JsonNode[] delete = [Table("add"), Table("delete")];
        JsonNode[] commands = rules is null ? delete : [.. delete, Table("add"), .. Chains(), .. Contents(rules)];
        return new JsonObject { ["nftables"] = new JsonArray(commands) }.ToJsonString();
    }

    private static JsonNode[] Chains() =>
        [
            Add("chain", new() { ["name"] = "ports" }),
            Add("chain", new() { ["name"] = "mark_translated" }),
            Add("chain", new() { ["name"] = "confine" }),
            // Precedes destination NAT, which gives replies to the host's own clients a loopback destination.
            BaseChain("protect_loopback", "filter", "output", -300),
            // Precedes source NAT. Unlike a NAT chain, it also sees the packets of connections that already exist.
            BaseChain("isolate", "filter", "postrouting", 99),
            BaseChain("prerouting", "nat", "prerouting", -100),
            BaseChain("output", "nat", "output", -100),
            BaseChain("reroute", "route", "output", -150),
            BaseChain("postrouting", "nat", "postrouting", 100),
        ];

    private static JsonNode[] Contents(NatRules rules) =>
        [
            // Without this rule, a machine on the segment could reach ports that are published only on 127.0.0.1.
            Rule("prerouting", Match(Address(IpFamily.V4, "daddr"), Value(Loopback4)), Statement("return")),
            Rule("prerouting", IsLocal("=="), Jump("ports")),
            // The kernel does not route packets from ::1. Leave them to be refused, so that clients try 127.0.0.1.
            Rule("output", Match(Address(IpFamily.V6, "daddr"), Value(Loopback6)), Statement("return")),
            Rule("output", IsLocal("=="), Jump("ports")),
            // Replies to clients that have a route to the container are not translated, and stay on the parent.
            Rule("mark_translated", Match(Key("ct", "direction"), "original"), Mark()),
            Rule("mark_translated", IsForwardedPort(), Mark()),
            Rule("mark_translated", IsLocal("=="), Mark()),
            Rule("confine", Match(Key("ct", "direction"), "reply"), Statement("return")),
            Rule("confine", IsForwardedPort(), Statement("return")),
            Rule("confine", IsLocal("=="), Statement("return")),
            .. rules.Hairpins.SelectMany(h => ForHairpin(h, rules)),
            .. ForFamily(rules, IpFamily.V4),
            .. ForFamily(rules, IpFamily.V6),
            Rule(
                "isolate",
                Match(Address(IpFamily.V6, "saddr"), "@sources6"),
                Match(Address(IpFamily.V6, "daddr"), "@routed6"),
                Jump("confine")
            ),
            .. rules.Confined.Select(c => Confine(c.Subnet, c.Parent)),
            ProtectLoopback(Loopback4),
            ProtectLoopback(Loopback6),
            MasqueradeLocalClient(IpFamily.V4, Value(Loopback4)),
            .. rules.Forwards.Select(Forward),
            .. rules.ServiceAddresses.IsEmpty ? [] : CloseHostPorts(rules.ServiceAddresses),
        ];

    /// <summary>Connections to published ports have another destination by the time they reach this hook.</summary>
    private static JsonNode[] CloseHostPorts(ImmutableArray<Ip> addresses) =>
        [
            BaseChain("services", "filter", "input", 0),
            Rule("services", Match(Key("meta", "l4proto"), (int)PortRange.Icmp), Statement("return")),
            Rule("services", Match(Key("meta", "l4proto"), (int)PortRange.Icmp6), Statement("return")),
            Rule("services", Match(Key("ct", "direction"), "reply"), Statement("return")),
            .. addresses.Select(a =>
                Rule("services", Match(Address(a.Family, "daddr"), a.ToString()), Statement("drop"))
            ),
        ];

    private static JsonNode[] ForFamily(NatRules rules, IpFamily family)
    {
        var (sources, routed) = family == IpFamily.V4 ? ("sources4", "routed4") : ("sources6", "routed6");
        return
        [
            Set(sources, family, rules.Sources),
            Set(routed, family, rules.Routed),
            Rule("reroute", [.. IsOutbound(), Jump("mark_translated")]),
            Rule("postrouting", [.. IsOutbound(), IsLocal("!="), Statement("masquerade")]),
            MasqueradeLocalClient(family, $"@{routed}"),
            .. rules.TunnelPort is { } port ? [ProtectTunnels(port)] : Array.Empty<JsonNode>(),
        ];

        JsonNode ProtectTunnels(ushort port) =>
            Rule("isolate", [Match(Payload("udp", "dport"), port), .. IsOutbound(), IsLocal("!="), Statement("drop")]);

        JsonNode[] IsOutbound() =>
            [Match(Address(family, "saddr"), $"@{sources}"), Match(Address(family, "daddr"), $"@{routed}", "!=")];
    }

    /// <summary>
    /// Routes traffic between the containers of a parent through its NAT link, and keeps its source address. Only a
    /// container that reaches its own published port is masqueraded, because its reply would not leave the container.
    /// </summary>
    private static IEnumerable<JsonNode> ForHairpin(Hairpin hairpin, NatRules rules)
    {
        foreach (
            var target in rules
                .Forwards.Select(f => f.Target)
                .Distinct()
                .Where(t => hairpin.Subnets.Any(s => s.Contains(t)))
        )
        {
            yield return Rule("postrouting", [.. IsWithin([Prefix.Single(target)]), Statement("masquerade")]);
        }
        foreach (var subnets in hairpin.Subnets.GroupBy(s => s.Family))
        {
            yield return Rule("postrouting", [.. IsWithin([.. subnets]), Statement("return")]);

            // IPv6 finds the route through the NAT link in the first lookup.
            yield return subnets.Key == IpFamily.V4
                ? Rule("reroute", [.. IsWithin([.. subnets]), Mark()])
                : Rule(
                    "confine",
                    [
                        .. IsWithin([.. subnets]),
                        Match(Key("meta", "oifname"), hairpin.NatLink.Value),
                        Statement("return"),
                    ]
                );
        }

        static JsonNode[] IsWithin(Prefix[] prefixes) => [IsIn("saddr", prefixes), IsIn("daddr", prefixes)];

        static JsonNode IsIn(string field, Prefix[] prefixes) =>
            Match(
                Address(prefixes[0].Family, field),
                prefixes is [var only]
                    ? Value(only)
                    : new JsonObject { ["set"] = new JsonArray([.. prefixes.Select(Value)]) }
            );
    }

    /// <summary>Drops containers' packets for a loopback address, which the host would route like its own.</summary>
    private static JsonObject ProtectLoopback(Prefix loopback) =>
        Rule(
            "protect_loopback",
            Match(Address(loopback.Family, "daddr"), Value(loopback)),
            IsLocal("!=", "saddr"),
            Statement("drop")
        );

    private static JsonObject Confine(Prefix subnet, LinkName parent) =>
        Rule(
            "confine",
            Match(Address(subnet.Family, "saddr"), Value(subnet)),
            Match(Key("meta", "oifname"), parent.Value, "!="),
            Statement("drop")
        );

    /// <summary>
    /// Hides a client that the container would reply to directly. Such a reply would bypass the host, and so keep the
    /// container's address and port.
    /// </summary>
    private static JsonObject MasqueradeLocalClient(IpFamily family, JsonNode clients) =>
        Rule(
            "postrouting",
            IsForwardedPort(),
            Match(Key("meta", "oifname"), CreateNatLink.NamePrefix + "*"),
            Match(Address(family, "saddr"), clients),
            Statement("masquerade")
        );

    private static JsonObject Forward(PortForward forward)
    {
        var (port, family) = (forward.Port, forward.Target.Family);
        var target = new JsonObject { ["family"] = Protocol(family), ["addr"] = forward.Target.ToString() };
        JsonNode hostPorts = port.HostPort;
        if (port.Following == 0)
            target["port"] = port.Port;
        else
            hostPorts = new JsonObject { ["range"] = new JsonArray(port.HostPort, port.LastHostPort) };
        return Rule(
            "ports",
            port.HostAddress is { IsUnspecified: false } address
                ? Match(Address(family, "daddr"), address.ToString())
                : Match(Key("meta", "nfproto"), family == IpFamily.V4 ? "ipv4" : "ipv6"),
            Match(Payload(port.Protocol == PortProtocol.Tcp ? "tcp" : "udp", "dport"), hostPorts),
            Statement("dnat", target)
        );
    }

    private static JsonObject Set(string name, IpFamily family, IEnumerable<Prefix> prefixes)
    {
        var set = new JsonObject
        {
            ["name"] = name,
            ["type"] = family == IpFamily.V4 ? "ipv4_addr" : "ipv6_addr",
            ["flags"] = new JsonArray((JsonNode)"interval"),
        };
        if (prefixes.Where(p => p.Family == family).Select(Value).ToArray() is { Length: > 0 } elements)
            set["elem"] = new JsonArray(elements);
        return Add("set", set);
    }

    private static JsonObject Table(string verb) =>
        new() { [verb] = Statement("table", new() { ["family"] = "inet", ["name"] = NatRules.Table }) };

    private static JsonObject Add(string kind, JsonObject item)
    {
        (item["family"], item["table"]) = ("inet", NatRules.Table);
        return Statement("add", Statement(kind, item));
    }

    private static JsonObject BaseChain(string name, string type, string hook, int priority) =>
        Add(
            "chain",
            new()
            {
                ["name"] = name,
                ["type"] = type,
                ["hook"] = hook,
                ["prio"] = priority,
                ["policy"] = "accept",
            }
        );

    private static JsonObject Rule(string chain, params JsonNode[] statements) =>
        Add("rule", new() { ["chain"] = chain, ["expr"] = new JsonArray(statements) });

    private static JsonObject Mark() =>
        Statement(
            "mangle",
            new()
            {
                ["key"] = Key("meta", "mark"),
                ["value"] = new JsonObject { ["|"] = new JsonArray(Key("meta", "mark"), RerouteMark) },
            }
        );

    private static JsonObject IsForwardedPort() => Match(Key("ct", "status"), "dnat", "in");

    private static JsonObject IsLocal(string op, string address = "daddr") =>
        Match(Statement("fib", new() { ["result"] = "type", ["flags"] = address }), "local", op);

    private static JsonObject Jump(string chain) => Statement("jump", new() { ["target"] = chain });

    private static JsonObject Match(JsonNode left, JsonNode right, string op = "==") =>
        Statement(
            "match",
            new()
            {
                ["op"] = op,
                ["left"] = left,
                ["right"] = right,
            }
        );

    private static JsonObject Key(string kind, string key) => Statement(kind, new() { ["key"] = key });

    private static JsonObject Address(IpFamily family, string field) => Payload(Protocol(family), field);

    private static JsonObject Payload(string protocol, string field) =>
        Statement("payload", new() { ["protocol"] = protocol, ["field"] = field });

    private static JsonNode Value(Prefix prefix) =>
        Statement("prefix", new() { ["addr"] = prefix.First.ToString(), ["len"] = prefix.Length });

    private static string Protocol(IpFamily family) => family == IpFamily.V4 ? "ip" : "ip6";

    private static JsonObject Statement(string name, JsonObject? arguments = null) => new() { [name] = arguments };
}
