using IpvlanActors.Domain.Addressing;

namespace IpvlanActors.Domain.Clustering;

/// <summary>An operator's decision to run the registry on a host, whatever the configuration files specify.</summary>
/// <param name="Term">
/// The new leadership term, higher than any that the host knew of, including those of earlier promotions.
/// </param>
public sealed record Promotion(HostId Host, long Term)
{
    /// <summary>
    /// Returns whether this registry move overrides another. The host ID breaks ties, so that all hosts agree.
    /// </summary>
    /// <param name="other">Null for a registry that was placed by configuration.</param>
    public bool Supersedes(Promotion? other) =>
        other is null || Term > other.Term || (Term == other.Term && Host.CompareTo(other.Host) < 0);
}
