namespace IpvlanActors.Runtime.Clustering.Protocol;

/// <summary>A registry request about join tokens. The reply lists the valid tokens after the request.</summary>
public interface IEnrolmentRequest : IRegistryRequest<JoinTokenList>;

/// <inheritdoc cref="CreateJoinToken"/>
public sealed record CreateJoinTokenRequest(Stamp Stamp, string Hash, uint Seconds, string Replaces)
    : IEnrolmentRequest;

public sealed record RevokeJoinTokenRequest(Stamp Stamp, string TokenId) : IEnrolmentRequest;

public sealed record ListJoinTokensRequest(Stamp Stamp) : IEnrolmentRequest;

/// <inheritdoc cref="EnrolHost"/>
public sealed record EnrolHostRequest(Stamp Stamp, string Name, string KeyHash, string TokenHash) : IEnrolmentRequest;

public sealed record JoinTokenList(ImmutableArray<JoinTokenCreated> Tokens) : IClusterMessage
{
    public bool Equals(JoinTokenList? other) => other is not null && Tokens.SequenceEqual(other.Tokens);

    public override int GetHashCode() => Tokens.Length;
}
