using System.Text.Json;
using System.Text.Json.Serialization;

namespace IpvlanActors.Api.Docker;

// The parts of the Docker Engine API that ipvland and ipvlanctl use. Property names are Docker's.

/// <summary>A network as dockerd reports it, or a request to create one.</summary>
internal sealed record DockerNetwork(string Name, string Driver)
{
    public string? Id { get; init; }

    public string? Scope { get; init; }

    public DateTimeOffset? Created { get; init; }

    public DockerIpam? IPAM { get; init; }

    public Dictionary<string, string>? Options { get; init; }

    public Dictionary<string, string>? Labels { get; init; }

    public bool Internal { get; init; }

    public bool Attachable { get; init; }

    /// <summary>Null before Docker 28, which always enables IPv4.</summary>
    public bool? EnableIPv4 { get; init; }

    public bool EnableIPv6 { get; init; }

    public bool ConfigOnly { get; init; }

    public DockerConfigReference? ConfigFrom { get; init; }

    /// <summary>Before Docker 25, a second network of the same name is created unless this is set.</summary>
    public bool CheckDuplicate { get; init; }

    /// <summary>The active endpoints by container ID. Stopped containers are not listed.</summary>
    public Dictionary<string, DockerActiveEndpoint>? Containers { get; init; }

    /// <summary>The pools in use. Without IPv6 enabled, dockerd lists IPv6 pools but ignores them.</summary>
    [JsonIgnore]
    public IEnumerable<DockerPool> Pools =>
        (IPAM?.Config ?? []).Where(p => EnableIPv6 || p.Subnet?.Contains(':', StringComparison.Ordinal) != true);

    /// <summary>The subnets in use. The null IPAM driver's 0.0.0.0/0 is not a subnet.</summary>
    [JsonIgnore]
    public IEnumerable<Prefix> Subnets =>
        Pools.SelectMany<DockerPool, Prefix>(p => Prefix.TryParse(p.Subnet, out var s) && !s.IsDefault ? [s] : []);

    /// <summary>Returns the network with its pools in the form that every Docker version accepts.</summary>
    public DockerNetwork Normalize() =>
        this with
        {
            IPAM = IPAM! with { Config = [.. Pools.Select(p => p.Normalize())] },
        };

    public string GetOption(string key) => Options?.GetValueOrDefault(key) ?? "";

    public string? GetLabel(string key) => Labels?.GetValueOrDefault(key);

    public bool HasActiveEndpoint(string container) => Containers?.ContainsKey(container) == true;
}

internal sealed record DockerIpam(string Driver, List<DockerPool>? Config, Dictionary<string, string>? Options = null);

internal sealed record DockerPool(
    string Subnet,
    string? IPRange = null,
    string? Gateway = null,
    Dictionary<string, string>? AuxiliaryAddresses = null
)
{
    /// <summary>
    /// Returns the pool as Docker's IPAM driver reads it: without host bits, and with a range no larger than the
    /// subnet. Docker 25 and later keep a network that is written otherwise, but refuse to create it.
    /// </summary>
    public DockerPool Normalize() =>
        Prefix.TryParse(Subnet, out var subnet)
            ? this with
            {
                Subnet = $"{subnet}",
                IPRange = Prefix.TryParse(IPRange, out var range)
                    ? $"{(range.Contains(subnet) ? subnet : range)}"
                    : IPRange,
                Gateway = Gateway?.Split('/')[0], // Docker 20.10 reports a default IPv6 gateway with its prefix length.
            }
            : this;
}

internal sealed record DockerConfigReference(string? Network);

internal sealed record DockerActiveEndpoint(string Name, string EndpointID);

internal sealed record DockerContainerSummary(string Id, DockerNetworkSettings? NetworkSettings)
{
    /// <summary>The container's name as <c>/NAME</c>, and its legacy links as <c>/PARENT/ALIAS</c>.</summary>
    public List<string>? Names { get; init; }

    public string? State { get; init; }

    public Dictionary<string, string>? Labels { get; init; }

    public DockerHostConfig? HostConfig { get; init; }

    /// <summary>The name without its slash, or null for a container that is being removed.</summary>
    [JsonIgnore]
    public string? Name => Names?.Find(n => n.LastIndexOf('/') == 0)?[1..];
}

internal sealed record DockerContainer(
    string Id,
    string Name,
    DockerContainerState State,
    DockerContainerConfig? Config,
    DockerHostConfig HostConfig,
    DockerNetworkSettings NetworkSettings
)
{
    /// <summary>The image's ID.</summary>
    public string? Image { get; init; }
}

internal sealed record DockerImage(DockerContainerConfig? Config);

internal sealed record DockerContainerState(string Status, bool Running, string? Error)
{
    /// <summary>Null if the container has no health check.</summary>
    public DockerHealth? Health { get; init; }
}

/// <param name="Status"><c>starting</c>, <c>healthy</c>, <c>unhealthy</c> or <c>none</c>.</param>
internal sealed record DockerHealth(string? Status);

internal sealed record DockerContainerConfig(Dictionary<string, string>? Labels, string? Hostname = null)
{
    /// <summary>The ports, such as <c>80/tcp</c>. The values are empty.</summary>
    public Dictionary<string, JsonElement>? ExposedPorts { get; init; }

    /// <summary>A name or a number, or null for SIGTERM.</summary>
    public string? StopSignal { get; init; }
}

internal sealed record DockerHostConfig(string NetworkMode, DockerRestartPolicy? RestartPolicy)
{
    /// <summary>The -p options by container port, such as <c>80/tcp</c>.</summary>
    public Dictionary<string, List<DockerHostPort>?>? PortBindings { get; init; }

    public bool PublishAllPorts { get; init; }

    public Dictionary<string, string>? Sysctls { get; init; }

    public List<string>? Dns { get; init; }
}

/// <param name="HostPort">A port, a range, or empty for any port.</param>
internal sealed record DockerHostPort(string? HostIp, string? HostPort);

internal sealed record DockerRestartPolicy(string? Name);

internal sealed record DockerNetworkSettings(Dictionary<string, DockerEndpoint>? Networks)
{
    /// <summary>The path of the container's network namespace.</summary>
    public string? SandboxKey { get; init; }

    /// <summary>Returns the container's settings for a network, or null if it is not connected.</summary>
    public DockerEndpoint? Find(DockerNetwork network) =>
        Networks?.FirstOrDefault(n => n.Key == network.Name || IsIdOf(network, n.Key)).Value;

    /// <summary>Matches a network's ID, or an abbreviation that is at least as long as Docker's short ID.</summary>
    public static bool IsIdOf(DockerNetwork network, string text) =>
        text.Length >= 12 && network.Id?.StartsWith(text, StringComparison.Ordinal) == true;
}

/// <summary>A container's settings for one network, followed by the values that dockerd assigned.</summary>
internal sealed record DockerEndpoint(
    DockerAddresses? IPAMConfig = null,
    List<string>? Aliases = null,
    List<string>? Links = null,
    Dictionary<string, string>? DriverOpts = null,
    int? GwPriority = null,
    string? EndpointID = null,
    string? IPAddress = null,
    string? GlobalIPv6Address = null,
    string? Gateway = null,
    string? IPv6Gateway = null,
    string? NetworkID = null,
    string? MacAddress = null
)
{
    /// <summary>The current addresses, or the configured ones if the container is stopped.</summary>
    [JsonIgnore]
    public DockerAddresses Addresses =>
        new(
            Choose(IPAddress, IPAMConfig?.IPv4Address),
            Choose(GlobalIPv6Address, IPAMConfig?.IPv6Address),
            IPAMConfig?.LinkLocalIPs
        );

    /// <summary>Returns the settings that connect a container with the same addresses.</summary>
    public DockerEndpoint ToSettings() => new(Addresses, Aliases, Links, DriverOpts, GwPriority);

    private static string? Choose(string? current, string? configured) =>
        current is { Length: > 0 } ? current
        : configured is { Length: > 0 } ? configured
        : null;
}

internal sealed record DockerAddresses(string? IPv4Address, string? IPv6Address, List<string>? LinkLocalIPs = null)
{
    [JsonIgnore]
    public IEnumerable<string> All => new[] { IPv4Address, IPv6Address }.OfType<string>();
}

internal sealed record DockerConnection(string Container, DockerEndpoint? EndpointConfig);

internal sealed record DockerInfo(string ServerVersion, DockerPlugins? Plugins, string? DockerRootDir = null);

internal sealed record DockerPlugins(List<string>? Network);

internal sealed record DockerError([property: JsonPropertyName("message")] string? Message);

[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(List<DockerNetwork>))]
[JsonSerializable(typeof(List<DockerContainerSummary>))]
[JsonSerializable(typeof(DockerContainer))]
[JsonSerializable(typeof(DockerImage))]
[JsonSerializable(typeof(DockerConnection))]
[JsonSerializable(typeof(DockerInfo))]
[JsonSerializable(typeof(DockerError))]
internal sealed partial class EngineJson : JsonSerializerContext;
