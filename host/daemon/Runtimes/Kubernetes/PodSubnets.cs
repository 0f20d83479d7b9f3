namespace IpvlanActors.Daemon.Runtimes.Kubernetes;

/// <summary>Finds the pod subnets that a cluster publishes.</summary>
internal static class PodSubnets
{
    private const string Default = "10.244.0.0/16";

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

        return ([Default], "the default settings");
    }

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
}
