namespace IpvlanActors.Domain.Clustering;

/// <summary>Decides which versions of ipvland can share a cluster with this one.</summary>
public static class HostVersions
{
    public static Version Own { get; } = new(typeof(HostVersions).Assembly.GetName().Version!.ToString(3));

    private static readonly Version Oldest = new(1, 2);
    private static readonly Version FirstToRefuse = new(2, 0);

    /// <param name="version">The version that a host advertises, or null if it is too old to advertise one.</param>
    public static bool IsOutdated(Version? version) => version < Oldest;

    /// <summary>Returns whether a registry of this version refuses the requests of outdated hosts.</summary>
    public static bool RefusesOutdated(Version? version) => version >= FirstToRefuse;

    /// <summary>Returns whether a host of this major version has NAT networks on a private link.</summary>
    public static bool HasPrivateLinks(int major) => major >= 2;

    public static string DescribeOutdated(string address, Version? version) =>
        $"the host at {address} runs {(version is null ? "an ipvland" : $"ipvland {version}, which is")} older than "
        + $"{Oldest}, and cannot share a cluster with version {Own}";

    public static string Advice => $"Upgrade that host to {Oldest} first.";
}
