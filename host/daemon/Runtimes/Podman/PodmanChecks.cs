using System.Text.Json;
using System.Text.Json.Nodes;
using IpvlanActors.Daemon.Health;
using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Daemon.Runtimes.Podman;

/// <summary>Finds inconsistencies with Podman, which does not notify plugins when it removes a network.</summary>
internal static class PodmanChecks
{
    /// <summary>The label in which the plugin records the host whose Podman created the network.</summary>
    private const string CreatorLabel = "podman";

    /// <summary>Precedes HOST.NAME in the label of a network that Podman has joined.</summary>
    private const string UserLabelPrefix = "ipvland.user.podman-";

    private const string NetworksDirectory = "/etc/containers/networks";
    private const string Setting = "netavark_plugin_dirs";

    /// <summary>The directories in which the plugin may be installed.</summary>
    private static readonly string[] PluginDirectories = ["/usr/lib/netavark", "/usr/local/lib/netavark"];

    /// <param name="host">This machine's host name.</param>
    public static IEnumerable<HealthCondition> Check(
        MachineFiles machine,
        HostView view,
        string host,
        RuleSet? rules = null
    )
    {
        var names = view
            .Networks.Values.Where(n => n.Spec?.Labels.GetValueOrDefault(CreatorLabel) == host)
            .Select(n => n.Spec!.Name)
            .Where(name => !machine.Exists($"{NetworksDirectory}/{name}.json"));
        foreach (var name in names)
        {
            yield return CheckResult.Warning(
                $"network {name} was created by Podman on this host, but no longer exists in Podman",
                $"If nothing else uses it, run 'ipvlanctl network rm {name}'."
            );
        }

        var userPrefix = $"{UserLabelPrefix}{host}.";
        var leftovers =
            from spec in view.Networks.Values.Select(n => n.Spec).OfType<NetworkSpec>()
            from label in spec.Labels.Keys
            where label.StartsWith(userPrefix, StringComparison.Ordinal)
            where !machine.Exists($"{NetworksDirectory}/{label[userPrefix.Length..]}.json")
            select (spec.Name, label);
        foreach (var (name, label) in leftovers)
        {
            yield return CheckResult.Warning(
                $"network {name} is kept for Podman's network {label[userPrefix.Length..]}, which no longer exists",
                $"Run 'ipvlanctl network update --label-rm {label} {name}'."
            );
        }

        foreach (var condition in CheckProtection(machine, view, rules ?? RuleSet.Empty))
            yield return condition;

        foreach (var file in GetConfigFiles(machine).Where(f => OmitsPluginDirectory(machine.ReadLines(f))))
        {
            yield return CheckResult.Warning(
                $"{Setting} in {file} omits ipvland's directory, so Podman cannot find the plugin",
                $"Add \"{PluginDirectories[0]}\" to the list, or \"{PluginDirectories[1]}\" if ipvland was installed "
                    + "from source."
            );
        }
    }

    /// <summary>
    /// Repeats the plugin's warning about isolated networks, which Podman shows only at debug level. It is not a health
    /// condition, because the isolation may be intended.
    /// </summary>
    public static IEnumerable<HealthCondition> CheckIsolation(HostView view, string host) =>
        from spec in view.Networks.Values.Select(n => n.Spec).OfType<NetworkSpec>()
        where spec.IsIsolated && spec.Labels.GetValueOrDefault(CreatorLabel) == host
        select CheckResult.Warning(
            $"Podman's network {spec.Name} is isolated from the LAN, because it has no parent or is internal. With "
                + "Podman's own ipvlan driver it would not be",
            "If that is not intended, re-create it with '-o parent=auto', and with '-o no_default_route=1' instead of "
                + "--internal."
        );

    private static IEnumerable<HealthCondition> CheckProtection(MachineFiles machine, HostView view, RuleSet rules) =>
        from file in machine.ListFiles(NetworksDirectory, "*.json").Order(StringComparer.Ordinal)
        let name = Path.GetFileNameWithoutExtension(file)
        let definition = ReadDefinition(machine, file)
        from network in view.Networks.Values
        where network.Spec?.Name == definition.Options.GetValueOrDefault("network", name)
        from condition in definition.IsFromCompose && definition.Options.Keys.All(key => key == "network")
            ? CheckDroppedOptions(name, network.Spec!, rules)
            : ProtectionConditions.Check("Podman", name, definition.Options, network.Spec!)
        select condition;

    /// <summary>
    /// Podman's Docker API drops a Compose file's options. The only remaining sign that the network should be closed
    /// is a rule that has no effect while it is open.
    /// </summary>
    private static IEnumerable<HealthCondition> CheckDroppedOptions(string name, NetworkSpec network, RuleSet rules)
    {
        if (
            PolicyOption.GetValue(network) == PolicyOption.Open
            && rules
                .Parse()
                .Any(r =>
                    (r.To.Network == name || r.To.Network == network.Name)
                    && (r.From.Network ?? r.To.Network) == r.To.Network
                )
        )
        {
            yield return HealthCondition.Warning(
                HealthCodes.NetworkUnprotected,
                $"network {name} is open although it has rules. Its Compose file may ask for policy=closed or "
                    + "encrypted=on, but Podman drops driver_opts",
                $"Run 'ipvlanctl network update -o policy=closed {network.Name}', or remove its rules."
            );
        }
    }

    /// <summary>Reads a network's file. Another driver or an invalid file has no options.</summary>
    private static (Dictionary<string, string> Options, bool IsFromCompose) ReadDefinition(
        MachineFiles machine,
        string file
    )
    {
        try
        {
            if (
                JsonNode.Parse(string.Join('\n', machine.ReadLines(file))) is not JsonObject network
                || network["driver"]?.ToString() != "ipvland"
            )
            {
                return ([], false);
            }

            return (
                (network["options"] as JsonObject ?? []).ToDictionary(o => o.Key, o => o.Value?.ToString() ?? ""),
                network["labels"] is JsonObject labels && labels.ContainsKey("com.docker.compose.network")
            );
        }
        catch (Exception e) when (e is JsonException or ArgumentException)
        {
            return ([], false); // Podman ignores such a file too.
        }
    }

    private static IEnumerable<string> GetConfigFiles(MachineFiles machine) =>
        machine.ListFiles("/etc/containers/containers.conf.d", "*.conf").Prepend("/etc/containers/containers.conf");

    private static bool OmitsPluginDirectory(IReadOnlyList<string> lines) =>
        lines.Any(l => l.TrimStart().StartsWith(Setting, StringComparison.Ordinal))
        && !lines.Any(l => PluginDirectories.Any(f => l.Contains(f, StringComparison.Ordinal)));
}
