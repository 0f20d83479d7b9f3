#pragma warning disable IDE0005 // The lab tests compile this file without the global usings of the daemon.
using System.Collections.Immutable;
using System.Text.Json.Nodes;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Daemon.Features.Policy;

/// <summary>
/// Reads the Kubernetes objects that policy depends on. As the API requires, a peer or port that this version does not
/// understand matches nothing.
/// </summary>
internal static class WorkloadReader
{
    /// <summary>A range that no packet matches, because no pod can have a port of this name.</summary>
    private static readonly PodPort NoPort = new(PortRange.All, Name: "");

    /// <summary>Returns <c>NAMESPACE/NAME</c>, or the name of an object without a namespace.</summary>
    public static string GetKey(JsonNode item) =>
        $"{(string?)item["metadata"]?["namespace"]}/{(string?)item["metadata"]?["name"]}".TrimStart('/');

    public static ImmutableDictionary<string, string> ReadLabels(JsonNode item) => ReadMap(item["metadata"]?["labels"]);

    public static PodInfo ReadPod(JsonNode pod) =>
        new(
            ReadLabels(pod),
            [
                .. from container in Items(pod["spec"]?["containers"])
                    .Concat(Items(pod["spec"]?["initContainers"]).Where(c => (string?)c["restartPolicy"] == "Always"))
                from port in Items(container["ports"])
                let protocol = ReadProtocol(port)
                where protocol is not null && (string?)port["name"] is { Length: > 0 }
                select ((string)port["name"]!, PortRange.Of(protocol.Value, (ushort)port["containerPort"]!)),
            ]
        )
        {
            // The API object of a static pod is a mirror with another UID, and names the kubelet's in an annotation.
            Uid = (string?)(pod["metadata"]?["annotations"]?["kubernetes.io/config.mirror"] ?? pod["metadata"]?["uid"])
                ?? "",
            Addresses =
            [
                .. Items(pod["status"]?["podIPs"])
                    .Select(item => Ip.TryParse((string?)item["ip"], out var address) ? address : (Ip?)null)
                    .OfType<Ip>(),
            ],
        };

    public static PodPolicy ReadPolicy(JsonNode policy)
    {
        var spec = policy["spec"];
        var types = Items(spec?["policyTypes"]).Select(type => (string?)type).ToList();
        if (types.Count == 0)
            types = Items(spec?["egress"]).Any() ? ["Ingress", "Egress"] : ["Ingress"];
        return new(
            (string?)policy["metadata"]?["namespace"] ?? "",
            (string?)policy["metadata"]?["name"] ?? "",
            ReadSelector(spec?["podSelector"]) ?? new([]),
            types.Contains("Ingress") ? ReadRules(spec?["ingress"], "from") : null,
            types.Contains("Egress") ? ReadRules(spec?["egress"], "to") : null
        );
    }

    private static ImmutableArray<PodRule> ReadRules(JsonNode? rules, string peers) =>
        [
            .. Items(rules)
                .Select(rule => new PodRule(
                    [.. Items(rule[peers]).Select(ReadPeer)],
                    [.. Items(rule["ports"]).Select(ReadPort)]
                )),
        ];

    private static PodPeer ReadPeer(JsonNode peer)
    {
        if (peer["ipBlock"] is not { } block)
        {
            return new()
            {
                Pods = ReadSelector(peer["podSelector"]),
                Namespaces = ReadSelector(peer["namespaceSelector"]),
            };
        }
        var prefixes = Items(block["except"]).Prepend(block["cidr"]).Select(ReadPrefix).ToList();
        return prefixes.Contains(null)
            ? new()
            : new() { Block = prefixes[0], Except = [.. prefixes.Skip(1).OfType<Prefix>()] };

        static Prefix? ReadPrefix(JsonNode? text) => Prefix.TryParse((string?)text, out var prefix) ? prefix : null;
    }

    private static PodPort ReadPort(JsonNode port) =>
        ReadProtocol(port) is not { } protocol ? NoPort
        : port["port"] is not JsonValue value ? new(PortRange.Whole(protocol))
        : value.TryGetValue(out string? name) ? new(PortRange.Whole(protocol), name)
        : new(new PortRange(protocol, (ushort)value, (ushort)(port["endPort"] ?? value)));

    private static byte? ReadProtocol(JsonNode port) =>
        PortRange.ParseProtocol(((string?)port["protocol"] ?? "TCP").ToLowerInvariant());

    private static LabelSelector? ReadSelector(JsonNode? selector) =>
        selector is null
            ? null
            : new([
                .. ReadMap(selector["matchLabels"]).Select(l => new LabelRequirement(l.Key, [l.Value], false)),
                .. Items(selector["matchExpressions"])
                    .Select(e => new LabelRequirement(
                        (string)e["key"]!,
                        [.. Items(e["values"]).Select(value => (string)value!)],
                        IsNegated: (string?)e["operator"] is "NotIn" or "DoesNotExist"
                    )),
            ]);

    private static ImmutableDictionary<string, string> ReadMap(JsonNode? map) =>
        (map as JsonObject ?? []).ToImmutableDictionary(entry => entry.Key, entry => (string?)entry.Value ?? "");

    private static IEnumerable<JsonNode> Items(JsonNode? list) => (list as JsonArray ?? []).OfType<JsonNode>();
}
