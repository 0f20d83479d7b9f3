namespace IpvlanActors.Daemon.Config;

/// <summary>The ipvland.kubernetes settings.</summary>
/// <param name="Credentials">The directory with the service account's tokens and the API server's CA.</param>
/// <param name="HasPodNetwork">Whether ipvland provides the pod network, or null to keep it as installed.</param>
public sealed record KubernetesSettings(
    string Credentials,
    bool BacksUpAuthority,
    bool? HasPodNetwork,
    ImmutableArray<string> PodSubnets,
    ImmutableSortedDictionary<string, string> PodOptions
)
{
    public bool EnforcesPolicies { get; init; }

    /// <summary>Returns null if this host does not use the Kubernetes API.</summary>
    /// <exception cref="ConfigException">A value is invalid.</exception>
    public static KubernetesSettings? Read(SettingValues config)
    {
        var settings = new KubernetesSettings(
            config.Get(KubernetesKeys.Credentials) ?? "",
            config.Get(KubernetesKeys.BacksUpAuthority),
            config.Get(KubernetesKeys.PodNetwork),
            config.Get(KubernetesKeys.PodSubnets),
            config.Get(KubernetesKeys.PodOptions)
        )
        {
            EnforcesPolicies = config.Get(KubernetesKeys.NetworkPolicy),
        };
        return settings.Credentials.Length > 0 ? settings : null;
    }
}

/// <summary>Declares the settings that the Helm chart sets.</summary>
internal static class KubernetesKeys
{
    public static SettingGroup Group { get; } = new("Kubernetes");

    public static Setting<string?> Credentials { get; } =
        Group.Add(
            "kubernetes.credentials",
            SettingTypes.Optional(SettingTypes.FilePath),
            defaultText: "",
            """
            Directory with the service account tokens of the DaemonSet's pod. If set, the host joins its cluster through
            the Kubernetes API. If empty, the other settings in this group have no effect.
            """
        );

    public static Setting<bool> BacksUpAuthority { get; } =
        Group.Add(
            "kubernetes.ca-backup",
            SettingTypes.Boolean,
            defaultText: "on",
            "Whether to keep a copy of the CA key in the Secret ipvland-ca, so that it survives the loss of all voters."
        );

    public static Setting<bool?> PodNetwork { get; } =
        Group.Add(
            "kubernetes.pod-network",
            SettingTypes.BooleanOrAuto(),
            defaultText: "auto",
            """
            Whether to create the network `pods` and install its CNI configuration. `auto` does so unless the cluster
            was created by hand.
            """
        );

    public static Setting<ImmutableArray<string>> PodSubnets { get; } =
        Group.Add(
            "kubernetes.pod-subnets",
            new SettingType<ImmutableArray<string>>("list of subnets", ParseSubnets),
            defaultText: null,
            """
            Subnets with which the network `pods` is created. If empty, the Kubernetes cluster's pod subnets are used
            if they can be detected, and otherwise 10.244.0.0/16.
            """
        );

    public static Setting<ImmutableSortedDictionary<string, string>> PodOptions { get; } =
        Group.Add(
            "kubernetes.pod-options",
            new SettingType<ImmutableSortedDictionary<string, string>>("list of NAME=VALUE entries", ParseOptions),
            defaultText: null,
            """Network options with which the network `pods` is created, such as "mtu=1400"."""
        );

    public static Setting<bool> NetworkPolicy { get; } =
        Group.Add(
            "kubernetes.network-policy",
            SettingTypes.Boolean,
            defaultText: "off",
            "Whether to enforce NetworkPolicies in the network `pods`. The chart turns it on."
        );

    private static ImmutableArray<string> ParseSubnets(SettingValue value) =>
        [
            .. value
                .AsList()
                .Select(item =>
                    System.Net.IPNetwork.TryParse(item, out var subnet)
                        ? subnet.ToString()
                        : throw value.Invalid(
                            $"contains '{item}', which is not a subnet. Use a form such as 10.244.0.0/16."
                        )
                ),
        ];

    private static ImmutableSortedDictionary<string, string> ParseOptions(SettingValue value) =>
        value
            .AsList()
            .Aggregate(ImmutableSortedDictionary<string, string>.Empty, (options, item) =>
                item.Split('=', 2) is [{ Length: > 0 } name, var text]
                    ? options.SetItem(name, text)
                    : throw value.Invalid($"contains '{item}'. Use NAME=VALUE, such as nat=on.")
            );
}
