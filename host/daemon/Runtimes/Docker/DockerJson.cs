using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using IpvlanActors.Api.Docker;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Runtime.Runtimes;

namespace IpvlanActors.Daemon.Runtimes.Docker;

// Requests of libnetwork's remote driver and IPAM APIs. A field is nullable if any Docker version may omit it or send
// null.

internal sealed record CreateNetworkCall(
    string NetworkID,
    IReadOnlyDictionary<string, JsonElement>? Options,
    IReadOnlyList<IpamData>? IPv4Data,
    IReadOnlyList<IpamData>? IPv6Data
);

/// <param name="Pool">The subnet in CIDR notation.</param>
/// <param name="Gateway">The gateway address with its prefix length.</param>
internal sealed record IpamData(
    string? AddressSpace,
    string? Pool,
    string? Gateway,
    IReadOnlyDictionary<string, string>? AuxAddresses
);

internal sealed record CreateEndpointCall(
    string NetworkID,
    string EndpointID,
    InterfaceData? Interface,
    IReadOnlyDictionary<string, JsonElement>? Options
);

/// <summary>An endpoint's interface. The IP addresses include their prefix length.</summary>
internal sealed record InterfaceData(string? Address, string? AddressIPv6, string? MacAddress);

/// <param name="Proto">The IP protocol number.</param>
/// <param name="HostPort">The host port, or 0 for any.</param>
internal sealed record PortBinding(int Proto, int Port, string? HostIP, int HostPort, int HostPortEnd);

internal sealed record EndpointCall(
    string NetworkID,
    string EndpointID,
    string? SandboxKey,
    IReadOnlyDictionary<string, JsonElement>? Options
);

internal sealed record RequestPoolCall(
    string? Pool,
    string? SubPool,
    IReadOnlyDictionary<string, string>? Options,
    bool V6
);

internal sealed record AddressCall(string PoolID, string? Address, IReadOnlyDictionary<string, string>? Options);

[JsonSourceGenerationOptions(PropertyNameCaseInsensitive = true)]
[JsonSerializable(typeof(CreateNetworkCall))]
[JsonSerializable(typeof(CreateEndpointCall))]
[JsonSerializable(typeof(EndpointCall))]
[JsonSerializable(typeof(RequestPoolCall))]
[JsonSerializable(typeof(AddressCall))]
[JsonSerializable(typeof(IReadOnlyList<PortBinding>))]
internal sealed partial class DockerJson : JsonSerializerContext
{
    private const string Generic = "com.docker.network.generic";
    private const string PortMap = "com.docker.network.portmap";
    private const string Exposed = "com.docker.network.endpoint.exposedports";
    private const string Internal = "com.docker.network.internal";

    /// <summary>Returns the options passed with <c>-o key=value</c>, except for dockerd's own.</summary>
    public static ImmutableSortedDictionary<string, string> DriverOptions(
        IReadOnlyDictionary<string, JsonElement>? options
    ) =>
        options?.GetValueOrDefault(Generic) is { ValueKind: JsonValueKind.Object } generic
            ? generic
                .EnumerateObject()
                .Where(o => !DockerdOptions.Contains(o.Name))
                .ToImmutableSortedDictionary(o => o.Name, o => o.Value.ToString(), StringComparer.Ordinal)
            : ImmutableSortedDictionary<string, string>.Empty;

    public static bool IsInternal(IReadOnlyDictionary<string, JsonElement>? options) =>
        options?.GetValueOrDefault(Internal) is { ValueKind: JsonValueKind.True };

    /// <summary>
    /// Formats the -p options as <c>8080:80/tcp</c>, or <c>80/tcp</c> for any host port. Lists only the first few,
    /// because Docker expands ranges into individual ports.
    /// </summary>
    public static string PublishedPorts(IReadOnlyDictionary<string, JsonElement>? options)
    {
        const int MaxListedPorts = 10;
        if (options?.GetValueOrDefault(PortMap) is not { ValueKind: JsonValueKind.Array } map)
            return "";
        var ports = map.Deserialize(Default.IReadOnlyListPortBinding)!;
        var formatted = ports.Take(MaxListedPorts).Select(p => Format(p, anyPort: ""));
        return string.Join(
            ' ',
            ports.Count > MaxListedPorts ? formatted.Append($"and {ports.Count - MaxListedPorts} more") : formatted
        );
    }

    /// <summary>Returns every -p option in the syntax of <see cref="CreateEndpointCommand.Publish"/>.</summary>
    public static ImmutableArray<string> PortsToPublish(IReadOnlyDictionary<string, JsonElement>? options) =>
        options?.GetValueOrDefault(PortMap) is { ValueKind: JsonValueKind.Array } map
            ?
            [
                .. map.Deserialize(Default.IReadOnlyListPortBinding)!
                    .Select(p => Format(p, $"{HostPortChoice.DefaultRange}:")),
            ]
            : [];

    /// <summary>Returns the exposed ports, such as <c>80/tcp</c>, or null if the call does not list them.</summary>
    public static HashSet<string>? ExposedPorts(IReadOnlyDictionary<string, JsonElement>? options) =>
        options?.GetValueOrDefault(Exposed) is { ValueKind: JsonValueKind.Array } ports
            ? [.. ports.Deserialize(Default.IReadOnlyListPortBinding)!.Select(p => Format(p, anyPort: ""))]
            : null;

    /// <summary>Returns the address part of a port mapping, including its colon.</summary>
    public static string FormatHostAddress(string? address) =>
        address is null or "" ? ""
        : address.Contains(':', StringComparison.Ordinal) ? $"[{address}]:"
        : $"{address}:";

    /// <param name="anyPort">The text that stands for an omitted host port, including its colon.</param>
    private static string Format(PortBinding port, string anyPort)
    {
        var address = FormatHostAddress(port.HostIP);
        var hostPort = port.HostPortEnd > port.HostPort ? $"{port.HostPort}-{port.HostPortEnd}" : $"{port.HostPort}";
        return $"{address}{(port.HostPort > 0 ? $"{hostPort}:" : anyPort)}{port.Port}/{GetProtocolName(port.Proto)}";
    }

    private static string GetProtocolName(int number) =>
        number switch
        {
            6 => "tcp",
            17 => "udp",
            132 => "sctp",
            _ => $"{number}",
        };

    /// <summary>Sets both error fields: Err for the network driver API and Error for the IPAM API.</summary>
    public static JsonObject Failure(string text) => new() { ["Err"] = text, ["Error"] = text };

    /// <summary>Appends the codes by which <see cref="DockerDecider"/> recognizes a failed start.</summary>
    public static JsonObject Failure(IEnumerable<Refusal> reasons) =>
        Failure(
            string.Join(" ", reasons.Select(r => DockerDecider.ResumableCodes.Contains(r.Code) ? r.ToString() : r.Text))
        );
}
