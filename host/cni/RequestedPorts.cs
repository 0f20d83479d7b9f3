using System.Globalization;
using System.Text.Json;

namespace IpvlanActors.Cni;

/// <summary>Converts a runtime's port mappings to the daemon's syntax. The daemon validates them.</summary>
internal static class RequestedPorts
{
    /// <summary>TCP, UDP and SCTP. The daemon refuses the rest of a longer list as an unknown protocol.</summary>
    private const int MaxProtocols = 3;

    /// <summary>Reads the CNI <c>portMappings</c> capability.</summary>
    /// <returns>The ports, or null if there are none.</returns>
    public static List<string>? Read(Configuration configuration) =>
        (configuration.Root.ReadObject("runtimeConfig") ?? default)
            .ReadObjects("portMappings")
            .Where(p => p.ReadInt32("hostPort") != 0) // Kubernetes also lists ports that have no hostPort.
            .Select(p =>
                Format(
                    p.ReadString("hostIP"),
                    p.ReadInt32("hostPort"),
                    p.ReadInt32("containerPort"),
                    1,
                    p.ReadString("protocol")
                )
            )
            .ToList()
            is { Count: > 0 } ports
            ? ports
            : null;

    /// <summary>Podman passes 0.0.0.0 as no address, which already includes the same port on <c>[::]</c>.</summary>
    public static List<string> ReadPodman(IEnumerable<JsonElement> mappings)
    {
        var ports = mappings.SelectMany(ReadPodman).ToList();
        return [.. ports.Except(ports.Select(port => $"[::]:{port}"))];
    }

    /// <summary>Reads one of Podman's <c>port_mappings</c>, which may cover a range and several protocols.</summary>
    private static IEnumerable<string> ReadPodman(JsonElement mapping) =>
        mapping
            .ReadString("protocol")
            .Split(',', MaxProtocols)
            .Select(protocol =>
                Format(
                    mapping.ReadString("host_ip"),
                    mapping.ReadInt32("host_port"),
                    mapping.ReadInt32("container_port"),
                    mapping.ReadInt32("range"),
                    protocol
                )
            );

    private static string Format(string address, int hostPort, int port, int count, string protocol) =>
        (
            address.Length == 0 ? ""
            : address.Contains(':', StringComparison.Ordinal) ? $"[{address}]:"
            : $"{address}:"
        )
        + $"{FormatRange(hostPort, count)}:{FormatRange(port, count)}"
        + (protocol.Length == 0 ? "" : $"/{protocol.ToLowerInvariant()}");

    private static string FormatRange(int first, int count) =>
        count > 1
            ? string.Create(CultureInfo.InvariantCulture, $"{first}-{first + count - 1}")
            : first.ToString(CultureInfo.InvariantCulture);
}
