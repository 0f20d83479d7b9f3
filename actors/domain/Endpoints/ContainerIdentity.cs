namespace IpvlanActors.Domain.Endpoints;

/// <summary>
/// Builds the key by which a restarted or re-created container finds its previous addresses. Keys are journaled, so
/// their format must not change.
/// </summary>
public static class ContainerIdentity
{
    private const string DockerPrefix = EndpointNames.Docker + "/";

    /// <summary>Returns the key of a joining container, or null if it has no name that outlives its endpoint.</summary>
    /// <param name="link">The interface name. A pod or CNI container can join one network several times.</param>
    public static string? Of(EndpointId endpoint, string endpointName, EndpointNames names, LinkName link) =>
        names.Pod.Length > 0 ? $"pod/{names.QualifiedPod}/{link}"
        : names.Container.Length > 0 ? $"{names.Runtime}/{names.Container}"
        : names.ContainerId.Length > 0 ? $"id/{names.ContainerId}/{link}"
        : endpointName != endpoint.Short ? $"endpoint/{endpointName}"
        : null;

    /// <summary>Returns the key of an existing endpoint, whose names may have changed since it joined.</summary>
    public static string? Of(EndpointState endpoint) =>
        Of(endpoint.Endpoint, endpoint.Name, endpoint.Names, endpoint.Interface);

    public static string OfDocker(string container) => DockerPrefix + container;

    public static bool IsDocker(string identity) => identity.StartsWith(DockerPrefix, StringComparison.Ordinal);
}
