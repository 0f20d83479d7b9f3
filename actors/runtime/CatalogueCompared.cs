using System.Collections.Immutable;
using System.Diagnostics;
using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Domain.Registry;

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
