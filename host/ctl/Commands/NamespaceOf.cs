namespace IpvlanActors.Ctl.Commands;

/// <summary>Converts a --netns value into a form that the node can resolve.</summary>
internal static class NamespaceOf
{
    /// <summary>The prefix for machines listed by machinectl, such as systemd-nspawn containers.</summary>
    private const string Machine = "machine:";

    /// <returns>The converted value, or null if the machine does not exist.</returns>
    public static async Task<string?> Typed(string typed, Surroundings around)
    {
        if (!typed.StartsWith(Machine, StringComparison.Ordinal))
            return FromHere(typed);
        var leader = await around.Run("machinectl", ["show", typed[Machine.Length..], "-p", "Leader", "--value"]);
        return string.IsNullOrWhiteSpace(leader) ? null : $"/proc/{leader.Trim()}/ns/net";
    }

    /// <summary>
    /// Resolves relative paths and /proc/self, which would mean something else in the node's process.
    /// </summary>
    private static string FromHere(string typed)
    {
        if (!typed.Contains('/', StringComparison.Ordinal))
            return typed;
        var path = Path.GetFullPath(typed);
        return path.StartsWith("/proc/self/", StringComparison.Ordinal)
            ? $"/proc/{Environment.ProcessId}/{path["/proc/self/".Length..]}"
            : path;
    }
}
