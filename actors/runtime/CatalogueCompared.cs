using Akka.Actor;

namespace IpvlanActors.Runtime;

/// <summary>
/// Published in-process once this host has applied the cluster's list of networks and block owners (the catalogue) and
/// journaled the resulting changes.
/// </summary>
public sealed record CatalogueCompared(long Version) : INoSerializationVerificationNeeded
{
    /// <summary>The cluster that the version belongs to, or default if it is unknown.</summary>
    public Guid Cluster { get; init; }

    public bool Includes(Guid cluster, long version) =>
        Version >= version && (Cluster == cluster || Cluster == default || cluster == default);
}
