using IpvlanActors.Domain.Runtimes;

namespace IpvlanActors.Cni;

/// <summary>
/// Derives an endpoint name from a CNI attachment's network, container and interface, so that DEL, CHECK and GC need no
/// local state. The name is <c>cni.IFNAME.CONTAINER</c>, or <c>cni-NETWORK.IFNAME.CONTAINER</c> if the configuration
/// and the cluster network have different names. The daemon converts the first form to the second if it selects another
/// network by its subnet, and accepts the first form in requests.
/// </summary>
/// <remarks>Dots within NETWORK and IFNAME are doubled to keep names unique.</remarks>
internal static class Attachment
{
    public static string GetEndpointName(Configuration configuration, string container, string ifName) =>
        $"{GetPrefix(configuration)}{CniConventions.EscapeDots(ifName)}.{container}";

    /// <summary>Returns whether the endpoint's name shows that it was created through this CNI configuration.</summary>
    /// <remarks>
    /// Dots in names are escaped by doubling, so <c>cni-a..b.eth0.c1</c> belongs to configuration "a.b", not "a". An
    /// interface name that starts with a dot looks like such an escape, so it never matches.
    /// </remarks>
    public static bool BelongsTo(Configuration configuration, string endpoint)
    {
        var prefix = GetPrefix(configuration);
        return endpoint.StartsWith(prefix, StringComparison.Ordinal)
            && !endpoint.AsSpan(prefix.Length).StartsWith(".", StringComparison.Ordinal);
    }

    /// <summary>Returns the name that an endpoint in a shared network was requested with, or null for others.</summary>
    public static string? GetRequestedName(Configuration configuration, string endpoint) =>
        CniConventions.GetQualifiedPrefix(configuration.Name) is var prefix
        && endpoint.StartsWith(prefix, StringComparison.Ordinal)
            ? CniConventions.EndpointPrefix + endpoint[prefix.Length..]
            : null;

    private static string GetPrefix(Configuration configuration) =>
        configuration.Name == configuration.Network
            ? CniConventions.EndpointPrefix
            : CniConventions.GetQualifiedPrefix(configuration.Name);
}
