using System.Text.Json.Nodes;

namespace IpvlanActors.Daemon.Runtimes.Kubernetes;

/// <summary>Finds the pod subnets that a cluster publishes.</summary>
internal static class PodSubnets
{
    private const string Default = "10.244.0.0/16";

    /// <summary>The prefix length of the pod subnet that k3s, RKE2 and most other installers choose.</summary>
    private const int UsualLength = 16;

    private static readonly (string Map, string Key, string Field)[] Sources =
    [
        ("kubeadm-config", "ClusterConfiguration", "podSubnet"),
        ("kube-proxy", "config.conf", "clusterCIDR"),
    ];

    /// <summary>Returns the subnets, and their origin for the log.</summary>
    public static async Task<(ImmutableArray<string> Subnets, string Origin)> Find(
        KubernetesApi api,
        CancellationToken cancel
    )
    {
        foreach (var (name, key, field) in Sources)
        {
            var map = await api.Find($"api/v1/namespaces/kube-system/configmaps/{name}", cancel);
            if (Parse((string?)map?["data"]?[key] ?? "", field) is { IsEmpty: false } subnets)
                return (subnets, $"the ConfigMap {name}");
        }

        var nodes = (
            await api.List(KubernetesApi.Nodes, "", n => (Subnets: ReadArguments(n), Blocks: ReadBlocks(n)), cancel)
        ).Items;
        if (nodes.Select(n => n.Subnets).FirstOrDefault(subnets => !subnets.IsEmpty) is { IsDefault: false } configured)
            return (configured, "the server's argument --cluster-cidr");
        var blocks = nodes.SelectMany(n => n.Blocks).Where(b => b.Family == IpFamily.V4).ToList();
        if (blocks.Count == 0)
            return ([Default], "the default settings");
        var subnet = Prefix.Create(blocks[0].First, Math.Min(blocks[0].Length, UsualLength));
        while (!blocks.TrueForAll(subnet.Contains))
            subnet = Prefix.Create(subnet.First, subnet.Length - 1);
        return ([subnet.ToString()], "the Nodes' podCIDRs");
    }

    /// <summary>Returns the parts of the cluster's pod subnets that Kubernetes has assigned to a Node.</summary>
    public static ImmutableArray<Prefix> ReadBlocks(JsonNode node) =>
        [.. (node["spec"]?["podCIDRs"] as JsonArray ?? []).Select(block => Prefix.Parse((string)block!))];

    /// <summary>Warns if kube-proxy cannot recognise the network's pods, and therefore masquerades them.</summary>
    public static HealthCondition? FindMismatch(NetworkSpec spec, IEnumerable<Prefix> blocks) =>
        blocks
            .Where(block => spec.GetSubnets(block.Family).Any() && !spec.Subnets.Any(s => s.Prefix.Overlaps(block)))
            .Select(block =>
                HealthCondition.Warning(
                    HealthCodes.PodNetwork,
                    $"the network {spec.Name} does not include this Node's podCIDR {block}. If kube-proxy masquerades "
                        + "its pods for that reason, NetworkPolicies deny their connections through Services",
                    $"Set the cluster CIDR of kube-proxy to {string.Join(',', spec.Subnets.Select(s => s.Prefix))}, or "
                        + "re-create the network with the cluster's pod subnet."
                )
            )
            .FirstOrDefault();

    /// <summary>Reads a comma-separated scalar from the block-style YAML that kubeadm writes.</summary>
    public static ImmutableArray<string> Parse(string yaml, string field) =>
        [
            .. yaml.Split('\n', StringSplitOptions.TrimEntries)
                .Where(line => line.StartsWith($"{field}:", StringComparison.Ordinal))
                .SelectMany(line =>
                    line[(field.Length + 1)..]
                        .Split('#')[0]
                        .Split([',', ' ', '"', '\''], StringSplitOptions.RemoveEmptyEntries)
                ),
        ];

    /// <summary>k3s and RKE2 record each node's arguments, including those of its configuration file.</summary>
    private static ImmutableArray<string> ReadArguments(JsonNode node)
    {
        var annotations = node["metadata"]?["annotations"];
        var json = (string?)(annotations?["k3s.io/node-args"] ?? annotations?["rke2.io/node-args"]) ?? "[]";
        var arguments = (JsonNode.Parse(json) as JsonArray ?? []).Select(a => (string?)a ?? "").ToList();
        return
        [
            .. arguments
                .Zip(arguments.Skip(1))
                .Where(pair => pair.First == "--cluster-cidr")
                .SelectMany(pair => pair.Second.Split(',', StringSplitOptions.TrimEntries))
                .Distinct(),
        ];
    }
}
