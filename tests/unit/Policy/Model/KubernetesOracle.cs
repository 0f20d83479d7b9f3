using System.Collections.Immutable;
using System.Net;
using System.Text.Json.Nodes;
using IpvlanActors.Daemon.Features.Policy;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Tests.Policy.Model;

/// <summary>Evaluates NetworkPolicies in their JSON form, as the Kubernetes documentation describes them.</summary>
public sealed record KubernetesOracle(List<JsonNode> Policies)
{
    private static readonly Dictionary<string, string[]> NamespaceLabels = new()
    {
        ["a"] = ["team=x"],
        ["b"] = ["team=y", "tier=front"],
    };

    /// <summary>Generates policies for pods in the namespaces a and b.</summary>
    public static KubernetesOracle Generate(Random random, IReadOnlyList<Party> parties)
    {
        return new([.. Enumerable.Range(0, random.Next(1, 5)).Select(n => JsonNode.Parse(Policy(n))!)]);

        string Policy(int number) =>
            $$"""
                {"metadata": {"namespace": "{{random.Pick("a", "b")}}", "name": "p{{number}}"}, "spec": {
                "podSelector": {{Selector("tier", "front", "back")}},
                "policyTypes": [{{random.Pick("\"Ingress\"", "\"Egress\"", "\"Ingress\", \"Egress\"", "")}}],
                "ingress": {{List(() => Rule("from"))}}, "egress": {{List(() => Rule("to"))}} } }
                """;

        string List(Func<string> item) =>
            $"[{string.Join(", ", Enumerable.Range(0, random.Next(3)).Select(_ => item()))}]";

        string Rule(string peers) => $$"""{"{{peers}}": {{List(Peer)}}, "ports": {{List(Port)}} }""";

        string Port() =>
            random.Pick(
                """{"port": 80}""",
                """{"port": 81, "protocol": "UDP"}""",
                """{"port": 81, "endPort": 90, "protocol": "TCP"}""",
                """{"protocol": "UDP"}""",
                """{"port": 80, "protocol": "SCTP"}""",
                """{"port": "http"}""",
                """{"port": "http", "protocol": "UDP"}""",
                """{"port": "dns", "protocol": "UDP"}"""
            );

        string Peer()
        {
            var (pods, namespaces) = (Selector("tier", "front", "back"), Selector("team", "x", "y"));
            var address = random.Pick(random.Pick([.. parties]).Addresses);
            var others = parties.SelectMany(p => p.Addresses).Where(a => a.AddressFamily == address.AddressFamily);
            var except = List(() => $"\"{random.PrefixAround(random.Pick([.. others]), maxHostBits: 3)}\"");
            return random.Pick(
                $$"""{"podSelector": {{pods}} }""",
                $$"""{"namespaceSelector": {{namespaces}} }""",
                $$"""{"podSelector": {{pods}}, "namespaceSelector": {{namespaces}} }""",
                $$"""{"ipBlock": {"cidr": "{{random.PrefixAround(address)}}", "except": {{except}} } }"""
            );
        }

        string Selector(string key, params string[] values) =>
            random.Pick(
                "{}",
                "{}",
                $$"""{"matchLabels": {"{{key}}": "{{random.Pick(values)}}"} }""",
                $$"""{"matchExpressions": [{"key": "{{key}}", "operator": "{{random.Pick("Exists", "DoesNotExist")}}"}]}""",
                $$"""
                {"matchExpressions": [
                {"key": "{{key}}", "operator": "{{random.Pick("In", "NotIn")}}", "values": ["{{random.Pick(
                    values
                )}}", "z"]}]}
                """
            );
    }

    /// <summary>Returns what the product reads from the API for these policies and pods.</summary>
    public Workloads ToWorkloads(string network, IEnumerable<Party> parties) =>
        new(network)
        {
            Policies = [.. Policies.Select(WorkloadReader.ReadPolicy)],
            Namespaces = NamespaceLabels.ToSortedMap(
                n => new ObjectKey(n.Key),
                n => WorkloadReader.ReadLabels(ToJson(n.Value, 0))
            ),
            Pods = parties
                .Where(p => p.Network is not null)
                .ToSortedMap(
                    p => new ObjectKey($"{p.Namespace}/{p.Name}"),
                    p => WorkloadReader.ReadPod(ToJson(p.Labels, p.NamedPort)) with { Uid = p.Name }
                ),
        };

    public bool Allows(Flow flow) =>
        Allows(flow, flow.From, "Egress", "egress", rule =>
            HasPeer(rule.Policy, rule.Rule["to"], flow.To, flow.Destination)
        )
        && Allows(flow, flow.To, "Ingress", "ingress", rule =>
            HasPeer(rule.Policy, rule.Rule["from"], flow.From, flow.Source)
        );

    public override string ToString() => string.Join('\n', Policies.Select(p => p.ToJsonString()));

    private static JsonNode ToJson(string[] labels, int port) =>
        JsonNode.Parse(
            $$"""
            {"metadata": {"labels": { {{string.Join(
                ", ",
                labels.Select(l => $"\"{l.Replace("=", "\": \"", StringComparison.Ordinal)}\"")
            )}} } },
            "spec": {"containers": [{"ports": [
            {"name": "http", "containerPort": {{port}} }, {"name": "dns", "containerPort": {{port}}, "protocol": "UDP"}]}]} }
            """
        )!;

    private static bool HasType(JsonNode spec, string type) =>
        spec["policyTypes"]!.AsArray() is { Count: > 0 } types
            ? types.Any(t => (string?)t == type)
            : type == "Ingress" || spec["egress"]!.AsArray().Count > 0;

    private static bool HasPeer(JsonNode policy, JsonNode? peers, Party party, IPAddress address) =>
        peers!.AsArray().Count == 0
        || peers
            .AsArray()
            .Any(peer =>
                peer!["ipBlock"] is { } block
                    ? Contains(block["cidr"], address) && !block["except"]!.AsArray().Any(e => Contains(e, address))
                    : party.Network is not null
                        && Selects(peer["podSelector"], party.Labels)
                        && (
                            peer["namespaceSelector"] is { } selector
                                ? Selects(selector, NamespaceLabels[party.Namespace])
                                : party.Namespace == (string?)policy["metadata"]!["namespace"]
                        )
            );

    private static bool Contains(JsonNode? prefix, IPAddress address) =>
        IPNetwork.Parse((string)prefix!).Contains(address);

    private static bool HasPort(JsonNode? ports, Flow flow) =>
        ports!.AsArray().Count == 0
        || ports
            .AsArray()
            .Any(port =>
                flow.Protocol.Equals((string?)port!["protocol"] ?? "TCP", StringComparison.OrdinalIgnoreCase)
                && port["port"]?.ToString() switch
                {
                    null => true,
                    "http" => flow.Protocol == "tcp" && flow.Port == flow.To.NamedPort,
                    "dns" => flow.Protocol == "udp" && flow.Port == flow.To.NamedPort,
                    _ => (int)port["port"]! <= flow.Port && flow.Port <= (int)(port["endPort"] ?? port["port"])!,
                }
            );

    private static bool Selects(JsonNode? selector, string[] labels) =>
        (selector?["matchLabels"]?.AsObject() ?? []).All(l => labels.Contains($"{l.Key}={l.Value}"))
        && (selector?["matchExpressions"]?.AsArray() ?? []).All(e =>
            (string?)e!["operator"] switch
            {
                "In" => e["values"]!.AsArray().Any(v => labels.Contains($"{e["key"]}={v}")),
                "NotIn" => !e["values"]!.AsArray().Any(v => labels.Contains($"{e["key"]}={v}")),
                "Exists" => labels.Any(l => l.Split('=')[0] == (string?)e["key"]),
                _ => labels.All(l => l.Split('=')[0] != (string?)e["key"]),
            }
        );

    private bool Allows(
        Flow flow,
        Party pod,
        string type,
        string section,
        Func<(JsonNode Policy, JsonNode Rule), bool> hasPeer
    )
    {
        var selecting = Policies.FindAll(p =>
            (string?)p["metadata"]!["namespace"] == pod.Namespace
            && HasType(p["spec"]!, type)
            && Selects(p["spec"]!["podSelector"], pod.Labels)
        );
        return selecting.Count == 0
            || selecting.Exists(p =>
                p["spec"]![section]!.AsArray().Any(r => hasPeer((p, r!)) && HasPort(r!["ports"], flow))
            );
    }
}
