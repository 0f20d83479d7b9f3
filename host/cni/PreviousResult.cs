using System.Text.Json;
using IpvlanActors.Api;

namespace IpvlanActors.Cni;

/// <summary>Compares the runtime's cached ADD result with the node's state.</summary>
internal static class PreviousResult
{
    /// <exception cref="CniException">The result does not match the endpoint.</exception>
    public static void Compare(JsonElement previous, EndpointDetail endpoint, CniInvocation call)
    {
        if (NormalizePath(endpoint.Sandbox) != NormalizePath(call.Netns))
        {
            throw CreateMismatchError(
                $"endpoint {endpoint.Name} is in namespace {endpoint.Sandbox}, expected {call.Netns}"
            );
        }
        var interfaces = previous.ReadArray("interfaces").ToList();
        var interfaceIndex = interfaces.FindIndex(i =>
            i.ReadString("name") == call.IfName && i.ReadString("sandbox").Length > 0
        );
        if (interfaceIndex < 0)
            throw CreateMismatchError($"container interface {call.IfName} not found in prevResult");
        if (
            interfaces[interfaceIndex].ReadString("mac") is { Length: > 0 } mac
            && endpoint.Mac.Length > 0
            && !mac.Equals(endpoint.Mac, StringComparison.OrdinalIgnoreCase)
        )
        {
            throw CreateMismatchError($"interface {call.IfName} has MAC address {endpoint.Mac}, expected {mac}");
        }

        var expectedAddresses = previous
            .ReadArray("ips")
            .Where(i => i.Get("interface") is null || i.ReadInt32("interface") == interfaceIndex)
            .Select(i => i.ReadString("address"))
            .ToList();
        if (expectedAddresses.Find(a => !endpoint.Addresses.Contains(a)) is { } missing)
        {
            throw CreateMismatchError(
                $"interface {call.IfName} is missing {missing} (found {string.Join(", ", endpoint.Addresses)})"
            );
        }
    }

    /// <summary>
    /// Reads the runtime's valid attachments, also under the legacy key. Go runtimes send null for an empty list.
    /// </summary>
    public static IEnumerable<(string Container, string IfName)> ReadValidAttachments(Configuration configuration)
    {
        string[] keys = ["cni.dev/valid-attachments", "cni.dev/attachments"];
        var key = Array.Find(keys, k => configuration.Root.EnumerateObject().Any(p => p.HasName(k)));
        return key is null
            ? throw new CniException(
                CniCode.InvalidConfiguration,
                "GC requires cni.dev/valid-attachments. Without that list, every attachment would be removed"
            )
            : configuration.Root.ReadObjects(key).Select(a => (a.ReadString("containerID"), a.ReadString("ifname")));
    }

    /// <summary>Normalizes /var/run, which is a symlink to /run on every system that has both.</summary>
    private static string NormalizePath(string path) =>
        path.StartsWith("/var/run/", StringComparison.Ordinal) ? path["/var".Length..] : path;

    private static CniException CreateMismatchError(string message) => new(CniCode.CheckFailed, message);
}
