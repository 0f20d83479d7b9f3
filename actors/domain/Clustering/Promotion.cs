using IpvlanActors.Domain.Addressing;

namespace IpvlanActors.Domain.Clustering;

/// <summary>An operator's decision to run the registry on a host, whatever the configuration files specify.</summary>
/// <param name="Term">Higher than every term and promotion that the host knew at the time.</param>
public sealed record Promotion(HostId Host, long Term)
{
    /// <summary>Orders promotions. The host ID decides between concurrent ones, so that all hosts agree.</summary>
    /// <param name="other">Null for a registry that was placed by configuration.</param>
    public bool Supersedes(Promotion? other) =>
        other is null || Term > other.Term || (Term == other.Term && Host.CompareTo(other.Host) < 0);
}
