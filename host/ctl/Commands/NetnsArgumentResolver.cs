namespace IpvlanActors.Ctl.Commands;

/// <summary>Converts a --netns value into a form that the node can resolve.</summary>
internal static class NetnsArgumentResolver
{
    /// <summary>The prefix for machines listed by machinectl, such as systemd-nspawn containers.</summary>
    private const string MachinePrefix = "machine:";

    /// <returns>The converted value, or null if the machine does not exist.</returns>
    public static async Task<string?> Resolve(string input, CliEnvironment environment)
    {
        if (!input.StartsWith(MachinePrefix, StringComparison.Ordinal))
            return ResolveLocalPath(input);
        var leader = await environment.Run(
            "machinectl",
            ["show", input[MachinePrefix.Length..], "-p", "Leader", "--value"]
        );
        return string.IsNullOrWhiteSpace(leader) ? null : $"/proc/{leader.Trim()}/ns/net";
    }

    /// <summary>
    /// Resolves relative paths and /proc/self, which would mean something else in the node's process.
    /// </summary>
    private static string ResolveLocalPath(string input)
    {
        if (!input.Contains('/', StringComparison.Ordinal))
            return input;
        var path = Path.GetFullPath(input);
        return path.StartsWith("/proc/self/", StringComparison.Ordinal)
            ? $"/proc/{Environment.ProcessId}/{path["/proc/self/".Length..]}"
            : path;
    }
}
