namespace IpvlanActors.Runtime.Clustering.Protocol.Mapping;

/// <summary>Maps join token and credential requests to and from protobuf.</summary>
internal static class EnrolmentMapping
{
    public static Wire.CreateJoinTokenRequest ToProto(CreateJoinTokenRequest m) =>
        new()
        {
            Stamp = m.Stamp.ToProto(),
            Hash = m.Hash,
            Seconds = m.Seconds,
            Replaces = m.Replaces,
        };

    public static CreateJoinTokenRequest ToDomain(Wire.CreateJoinTokenRequest p) =>
        new(p.Stamp.ToDomain(), p.Hash, p.Seconds, p.Replaces);

    public static Wire.RevokeJoinTokenRequest ToProto(RevokeJoinTokenRequest m) =>
        new() { Stamp = m.Stamp.ToProto(), TokenId = m.TokenId };

    public static RevokeJoinTokenRequest ToDomain(Wire.RevokeJoinTokenRequest p) => new(p.Stamp.ToDomain(), p.TokenId);

    public static Wire.ListJoinTokensRequest ToProto(ListJoinTokensRequest m) => new() { Stamp = m.Stamp.ToProto() };

    public static ListJoinTokensRequest ToDomain(Wire.ListJoinTokensRequest p) => new(p.Stamp.ToDomain());

    public static Wire.EnrolHostRequest ToProto(EnrolHostRequest m) =>
        new()
        {
            Stamp = m.Stamp.ToProto(),
            Name = m.Name,
            KeyHash = m.KeyHash,
            TokenHash = m.TokenHash,
            NewHost = m.NewHost?.ToBytes() ?? Google.Protobuf.ByteString.Empty,
        };

    public static EnrolHostRequest ToDomain(Wire.EnrolHostRequest p) =>
        new(p.Stamp.ToDomain(), p.Name, p.KeyHash, p.TokenHash)
        {
            NewHost = p.NewHost.IsEmpty ? null : p.NewHost.ToHostId(),
        };

    public static Wire.JoinTokenList ToProto(JoinTokenList m) => new() { Tokens = { m.Tokens.Select(ToProto) } };

    public static JoinTokenList ToDomain(Wire.JoinTokenList p) => new([.. p.Tokens.Select(ToDomain)]);

    public static Wire.RecordCredentialRequest ToProto(RecordCredentialRequest m) =>
        new() { Credential = m.Credential.ToProto(), Renewal = m.IsRenewal };

    public static RecordCredentialRequest ToDomain(Wire.RecordCredentialRequest p) =>
        new(ValuesMapping.Require(p.Credential, "credential").ToDomain(), p.Renewal);

    public static Wire.Credential ToProto(this CredentialIssued e) =>
        new()
        {
            Stamp = e.Stamp.ToProto(),
            Name = e.Name,
            Role = e.Role,
            Networks = e.Networks,
            Fingerprint = e.Fingerprint,
            KeyHash = e.KeyHash,
            Expires = e.Expires.ToMilliseconds(),
        };

    public static CredentialIssued ToDomain(this Wire.Credential p) =>
        new(p.Stamp.ToDomain(), p.Name, p.Role, p.Networks, p.Fingerprint, p.KeyHash, p.Expires.ToTime());

    private static Wire.JoinToken ToProto(JoinTokenCreated t) =>
        new()
        {
            Stamp = t.Stamp.ToProto(),
            Hash = t.Hash,
            Expires = t.Expires.ToMilliseconds(),
            Replaces = t.Replaces,
        };

    private static JoinTokenCreated ToDomain(Wire.JoinToken p) =>
        new(p.Stamp.ToDomain(), p.Hash, p.Expires.ToTime(), p.Replaces);
}
