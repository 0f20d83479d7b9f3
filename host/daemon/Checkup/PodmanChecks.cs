using IpvlanActors.Daemon.Http.Contract;
using IpvlanActors.Domain.Hosts;

namespace IpvlanActors.Daemon.Checkup;

/// <summary>Finds inconsistencies with Podman, which does not notify plugins when it removes a network.</summary>
internal static class PodmanChecks
{
    /// <summary>The label in which the plugin records the host whose Podman created the network.</summary>
    private const string CreatorLabel = "podman";

    private const string NetworksDirectory = "/etc/containers/networks";
    private const string Setting = "netavark_plugin_dirs";

    /// <summary>The directories in which the plugin may be installed.</summary>
    private static readonly string[] PluginDirectories = ["/usr/lib/netavark", "/usr/local/lib/netavark"];

    /// <param name="host">This machine's host name.</param>
    public static IEnumerable<DoctorFinding> Check(MachineFiles machine, HostView view, string host)
    {
        var names = view
            .Networks.Values.Where(n => n.Spec?.Labels.GetValueOrDefault(CreatorLabel) == host)
            .Select(n => n.Spec!.Name)
            .Where(name => !machine.Exists($"{NetworksDirectory}/{name}.json"));
        foreach (var name in names)
        {
            yield return Finding.Warning(
                "podman",
                $"network {name} was created by Podman on this host, but no longer exists in Podman",
                $"If nothing else uses it, run 'ipvlanctl network rm {name}'."
            );
        }

        foreach (var file in GetConfigFiles(machine).Where(f => OmitsPluginDirectory(machine.ReadLines(f))))
        {
            yield return Finding.Warning(
                "podman",
                $"{Setting} in {file} omits ipvland's directory, so Podman cannot find the plugin",
                $"Add \"{PluginDirectories[0]}\" to the list, or \"{PluginDirectories[1]}\" if ipvland was installed "
                    + "from source."
            );
        }
    }

    private static IEnumerable<string> GetConfigFiles(MachineFiles machine) =>
        machine.ListFiles("/etc/containers/containers.conf.d", "*.conf").Prepend("/etc/containers/containers.conf");

    private static bool OmitsPluginDirectory(IReadOnlyList<string> lines) =>
        lines.Any(l => l.TrimStart().StartsWith(Setting, StringComparison.Ordinal))
        && !lines.Any(l => PluginDirectories.Any(f => l.Contains(f, StringComparison.Ordinal)));
}
