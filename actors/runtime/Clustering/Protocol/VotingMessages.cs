using IpvlanActors.Domain.Clustering;

namespace IpvlanActors.Runtime.Clustering.Protocol;

/// <summary>A request or a reply between two voters' replicas, which define its format.</summary>
public sealed record ReplicaPacket(byte[] Data) : IClusterMessage
{
    public bool Equals(ReplicaPacket? other) => other is not null && Data.SequenceEqual(other.Data);

    public override int GetHashCode() => Data.Length;
}

/// <summary>Asks a host for its part in replicating the registry. The reply is <see cref="VoterAnswer"/>.</summary>
/// <param name="Leadership">The sender's announcement, or null.</param>
/// <param name="DismissedSeat">A seat that the recipient must give up, or default.</param>
public sealed record VoterQuestion(Leadership? Leadership, Guid DismissedSeat = default) : IClusterMessage;

public sealed record VoterAnswer(VoterStatus Status) : IClusterMessage;
