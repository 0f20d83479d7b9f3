namespace IpvlanActors.Domain.Deciding;

/// <summary>The persistence IDs of all journals. Like event names, they must never change.</summary>
public static class PersistenceIds
{
    public const string Host = "host";
    public const string Registry = "registry";

    /// <summary>This host's cached copy of the registry's published state: one snapshot and no events.</summary>
    public const string Catalogue = "catalogue";

    /// <summary>A large cluster's latest list of hosts: one snapshot, numbered by the last event of the host.</summary>
    public const string Members = "members";

    /// <summary>The ID prefix of per-host network journals.</summary>
    public const string HostNetworks = "host-";

    /// <summary>
    /// The record of compactions. Versions without compaction read every stream with this prefix at startup, so they
    /// refuse to start instead of assuming that the history is complete.
    /// </summary>
    public const string Compactions = HostNetworks + "compactions";

    /// <summary>The ID prefix of cluster-wide network journals.</summary>
    public const string Networks = "network-";

    private const string NetworkPrefix = Networks;
    private const string EndpointPrefix = "endpoint-";

    public static string Network(NetworkId network) => NetworkPrefix + network;

    public static string Endpoint(EndpointId endpoint) => EndpointPrefix + endpoint;

    public static string HostNetwork(HostId host, NetworkId network) =>
        $"{HostNetworks}{host}-{NetworkPrefix}{network}";

    public static bool IsNetwork(string id, out NetworkId network)
    {
        network = default;
        return id.StartsWith(NetworkPrefix, StringComparison.Ordinal)
            && NetworkId.TryParse(id[NetworkPrefix.Length..], out network);
    }

    public static bool IsEndpoint(string id, out EndpointId endpoint)
    {
        endpoint = default;
        return id.StartsWith(EndpointPrefix, StringComparison.Ordinal)
            && EndpointId.TryParse(id[EndpointPrefix.Length..], out endpoint);
    }

    public static bool IsHostNetwork(string id, out NetworkId network)
    {
        network = default;
        var dash = id.IndexOf('-' + NetworkPrefix, StringComparison.Ordinal);
        return dash > 0
            && id.StartsWith(HostNetworks, StringComparison.Ordinal)
            && IsNetwork(id[(dash + 1)..], out network);
    }
}
