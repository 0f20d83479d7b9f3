using System.Text.Json;
using IpvlanActors.Daemon.Http.Contract;

namespace IpvlanActors.Cni;

/// <summary>Compares the runtime's cached ADD result with the node's state.</summary>
internal static class PreviousResult
{
    /// <exception cref="CniException">The result does not match the endpoint.</exception>
    public static void Compare(JsonElement previous, EndpointDetail endpoint, Call call)
    {
        if (Plain(endpoint.Sandbox) != Plain(call.Netns))
            throw Differs($"endpoint {endpoint.Name} is in namespace {endpoint.Sandbox}, expected {call.Netns}");
        var interfaces = previous.List("interfaces").ToList();
        var ours = interfaces.FindIndex(i => i.Text("name") == call.IfName && i.Text("sandbox").Length > 0);
        if (ours < 0)
            throw Differs($"container interface {call.IfName} not found in prevResult");
        if (
            interfaces[ours].Text("mac") is { Length: > 0 } mac
            && endpoint.Mac.Length > 0
            && !mac.Equals(endpoint.Mac, StringComparison.OrdinalIgnoreCase)
        )
        {
            throw Differs($"interface {call.IfName} has MAC address {endpoint.Mac}, expected {mac}");
        }

        var theirs = previous
            .List("ips")
            .Where(i => i.Get("interface") is null || i.Number("interface") == ours)
            .Select(i => i.Text("address"))
            .ToList();
        if (theirs.Find(a => !endpoint.Addresses.Contains(a)) is { } lost)
            throw Differs($"interface {call.IfName} is missing {lost} (found {string.Join(", ", endpoint.Addresses)})");
    }

    /// <summary>
    /// Reads the runtime's valid attachments, also under the legacy key. Go runtimes send null for an empty list.
    /// </summary>
    public static IEnumerable<(string Container, string IfName)> ValidAttachments(Configuration configuration)
    {
        string[] keys = ["cni.dev/valid-attachments", "cni.dev/attachments"];
        var key = Array.Find(keys, k => configuration.Root.TryGetProperty(k, out _));
        return key is null
            ? throw new CniException(
                CniCode.InvalidConfiguration,
                "GC requires cni.dev/valid-attachments. Without that list, every attachment would be removed"
            )
            : configuration.Root.Objects(key).Select(a => (a.Text("containerID"), a.Text("ifname")));
    }

    /// <summary>Normalizes /var/run, which is a symlink to /run on every system that has both.</summary>
    private static string Plain(string path) =>
        path.StartsWith("/var/run/", StringComparison.Ordinal) ? path["/var".Length..] : path;

    private static CniException Differs(string how) => new(CniCode.Missing, how);
}
