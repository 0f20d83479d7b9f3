using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Commands;

/// <summary>Finds the network namespace that a request names.</summary>
internal static class SandboxLookup
{
    private const string PidPrefix = "pid:";
    private const string NetnsDirectory = "/run/netns/";

    /// <param name="netns">A path, a name under /run/netns, or <c>pid:N</c>.</param>
    public static async Task<Result<Sandbox>> Find(string netns, NetlinkWorkerPool kernel)
    {
        if (ResolvePath(netns) is not { } path)
        {
            return Refuse(
                $"invalid network namespace '{netns}'. Specify an absolute path, a name under /run/netns, or pid:N."
            );
        }

        var (sandboxLookup, hostLookup) = (kernel.Identify(path), kernel.IdentifyHost());
        var found = await sandboxLookup;
        if (found.Sandbox is null)
        {
            return Refuse(
                $"{netns} is not a network namespace: {found.Fault!.Text}. Create it with 'ip netns add "
                    + "NAME', or specify a path, a name under /run/netns, or pid:N."
            );
        }

        var host = await hostLookup;
        return host.Sandbox?.Inode == found.Sandbox.Inode
            ? Refuse($"{netns} is the host's own namespace. An endpoint requires a separate namespace.")
            : found.Sandbox;
    }

    private static string? ResolvePath(string netns)
    {
        if (netns.StartsWith(PidPrefix, StringComparison.Ordinal))
            return uint.TryParse(netns.AsSpan(PidPrefix.Length), out var pid) ? $"/proc/{pid}/ns/net" : null;
        if (netns.Contains('/', StringComparison.Ordinal))
            return netns.StartsWith('/') ? netns : null;
        return netns is "" or "." or ".." ? null : NetnsDirectory + netns;
    }

    private static Refusal Refuse(string text) => new(RefusalCodes.SandboxInvalid, text);
}
