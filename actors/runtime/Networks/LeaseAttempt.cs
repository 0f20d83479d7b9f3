using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Dhcp;

namespace IpvlanActors.Runtime.Networks;

/// <summary>The result of one request for a new lease.</summary>
/// <param name="Lease">The lease, or null if none was obtained.</param>
/// <param name="Failure">The reason for having no lease, with advice, or null if there is a lease.</param>
internal sealed record LeaseAttempt(Lease? Lease, string? Failure)
{
    /// <summary>Whether no server responded, or the parent link could not be used.</summary>
    public bool IsUnanswered { get; init; }

    /// <summary>The identity that was used, or null if the parent link could not be used.</summary>
    public DhcpIdentity? Client { get; init; }

    /// <inheritdoc cref="LeaseAcquisition.Unwanted"/>
    public Ip? Offered { get; init; }
}
