using IpvlanActors.Domain.Addressing;

namespace IpvlanActors.Domain.Clustering;

/// <summary>An operator's decision to run the registry on a host, overriding the configuration files.</summary>
/// <param name="Term">The registry's new generation number. It exceeds every generation known to the host.</param>
public sealed record Promotion(HostId Host, long Term)
{
    /// <summary>
    /// Returns whether this registry move overrides another. The host ID breaks ties, so that all hosts agree.
    /// </summary>
    /// <param name="other">Null for a registry that was placed by configuration.</param>
    public bool Supersedes(Promotion? other) =>
        other is null || Term > other.Term || (Term == other.Term && Host.CompareTo(other.Host) < 0);
}
