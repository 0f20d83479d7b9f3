namespace IpvlanActors.Runtime.Protocol;

/// <summary>Actor names and paths that other hosts, including released versions, depend on.</summary>
internal static class ClusterPaths
{
    public const string RegistryManager = "registry";

    /// <summary>Resolves only on the host that runs the registry.</summary>
    public const string Registry = "/user/" + RegistryManager + "/singleton";
}
