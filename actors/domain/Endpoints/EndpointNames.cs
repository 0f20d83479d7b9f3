using System.Text.Json.Serialization;

namespace IpvlanActors.Domain.Endpoints;

/// <summary>
/// The names by which users know an endpoint's container. Unlike the endpoint's own name, they need not be unique and
/// can change. A name that is unknown or does not apply is empty.
/// </summary>
public sealed record EndpointNames
{
    public const string Docker = "docker";
    public const string Podman = "podman";
    public const string Kubernetes = "kubernetes";
    public const string Cni = "cni";

    /// <summary>The length of a container ID as Docker and Podman list it.</summary>
    public const int ShortIdLength = 12;

    public static EndpointNames None { get; } = new();

    /// <summary>The container runtime, such as <see cref="Docker"/>. Empty for a direct join through an API.</summary>
    public string Runtime { get; init; } = "";

    /// <summary>The container's name.</summary>
    public string Container { get; init; } = "";

    /// <summary>The container's ID, shortened to <see cref="ShortIdLength"/> characters if it is hexadecimal.</summary>
    public string ContainerId { get; init; } = "";

    /// <summary>The network's name in the container runtime.</summary>
    public string Network { get; init; } = "";

    /// <summary>Further names, which several endpoints may share.</summary>
    public ValueList<string> Aliases { get; init; }

    /// <summary>The labels that policy rules can select, as <c>KEY=VALUE</c>.</summary>
    public ValueList<string> Labels { get; init; }

    /// <summary>The container's host name for DHCP servers, or null unless the user has set one.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? HostName { get; init; }

    /// <summary>The Compose service.</summary>
    public string Service { get; init; } = "";

    /// <summary>The Compose project.</summary>
    public string Project { get; init; } = "";

    /// <summary>The Kubernetes pod.</summary>
    public string Pod { get; init; } = "";

    /// <summary>The pod's UID, which a re-created pod does not share, or null if it is unknown.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? PodUid { get; init; }

    /// <summary>The pod's Kubernetes namespace.</summary>
    public string Namespace { get; init; } = "";

    public bool IsEmpty => Equals(None);

    /// <summary>The pod as <c>NAMESPACE/POD</c>, or as <c>POD</c> if its namespace is unknown.</summary>
    public string QualifiedPod => Pod.Length > 0 && Namespace.Length > 0 ? $"{Namespace}/{Pod}" : Pod;

    /// <summary>Returns the name to show in listings: the pod, the container, or else the endpoint's own.</summary>
    public string GetDisplayName(string endpointName) =>
        Pod.Length > 0 ? QualifiedPod
        : Container.Length > 0 ? Container
        : endpointName;

    /// <summary>Returns every name that finds the endpoint, including its own. Names may repeat.</summary>
    public IEnumerable<string> GetLookupNames(string endpointName)
    {
        string[] names = [endpointName, Container, ContainerId, Service, Pod, QualifiedPod, .. Aliases];
        return names.Where(name => name.Length > 0);
    }

    /// <summary>Returns whether one of <see cref="GetLookupNames"/> equals the text, ignoring case.</summary>
    public bool Matches(string text, string endpointName) =>
        GetLookupNames(endpointName).Contains(text, StringComparer.OrdinalIgnoreCase);

    /// <summary>Like <see cref="Matches"/>, but also after the name of the project or network and a slash.</summary>
    public bool MatchesInScope(string text, string endpointName) =>
        Matches(text, endpointName)
        || (
            text.Split('/') is [{ Length: > 0 } scope, var name]
            && new[] { Project, Network }.Contains(scope, StringComparer.OrdinalIgnoreCase)
            && Matches(name, endpointName)
        );

    /// <summary>
    /// Returns whether the text is exactly the container's name or ID, or its pod. Aliases and services do not identify
    /// a container: a command that is repeated could reach another one.
    /// </summary>
    public bool Identifies(string text) =>
        text.Length > 0 && (text == Container || text == ContainerId || text == Pod || text == QualifiedPod);

    /// <summary>
    /// Serializes the names to compare requests with the same idempotency key. Never change this text: the IDs of
    /// existing endpoints contain its hash.
    /// </summary>
    public IEnumerable<string> Fingerprint() =>
        IsEmpty
            ? []
            :
            [
                "names",
                Runtime,
                Container,
                ContainerId,
                Network,
                Service,
                Project,
                Pod,
                Namespace,
                .. Aliases,
                .. Labels,
            ];

    public override string ToString()
    {
        (string Label, string Value)[] parts =
        [
            ("runtime", Runtime),
            ("container", Container),
            ("container ID", ContainerId),
            ("network", Network),
            ("aliases", string.Join(' ', Aliases)),
            ("labels", string.Join(' ', Labels)),
            ("host name", HostName ?? ""),
            ("service", Service),
            ("project", Project),
            ("pod", QualifiedPod),
        ];
        return string.Join(
            ", ",
            parts.Where(p => p.Value.Length > 0).Select(p => $"{p.Label} {p.Value}").DefaultIfEmpty("no names")
        );
    }
}
