using Riok.Mapperly.Abstractions;

namespace IpvlanActors.Runtime.Clustering.Protocol.Mapping;

/// <summary>Maps join token and credential requests to and from protobuf.</summary>
[Mapper(AllowNullPropertyAssignment = false)]
[UseStaticMapper(typeof(ValuesMapping))]
internal static partial class EnrolmentMapping
{
    public static partial Wire.CreateJoinTokenRequest ToProto(CreateJoinTokenRequest m);

    public static CreateJoinTokenRequest ToDomain(Wire.CreateJoinTokenRequest p) =>
        new(p.Stamp.ToDomain(), p.Hash, p.Seconds, p.Replaces);

    public static partial Wire.RevokeJoinTokenRequest ToProto(RevokeJoinTokenRequest m);

    public static RevokeJoinTokenRequest ToDomain(Wire.RevokeJoinTokenRequest p) => new(p.Stamp.ToDomain(), p.TokenId);

    public static partial Wire.ListJoinTokensRequest ToProto(ListJoinTokensRequest m);

    public static ListJoinTokensRequest ToDomain(Wire.ListJoinTokensRequest p) => new(p.Stamp.ToDomain());

    public static partial Wire.EnrolHostRequest ToProto(EnrolHostRequest m);

    public static EnrolHostRequest ToDomain(Wire.EnrolHostRequest p) =>
        new(p.Stamp.ToDomain(), p.Name, p.KeyHash, p.TokenHash)
        {
            NewHost = p.NewHost.IsEmpty ? null : p.NewHost.ToHostId(),
        };

    public static partial Wire.JoinTokenList ToProto(JoinTokenList m);

    public static JoinTokenList ToDomain(Wire.JoinTokenList p) => new([.. p.Tokens.Select(ToDomain)]);

    [MapperIgnoreSource("Stamp")]
    public static partial Wire.RecordCredentialRequest ToProto(RecordCredentialRequest m);

    public static RecordCredentialRequest ToDomain(Wire.RecordCredentialRequest p) =>
        new(ValuesMapping.Require(p.Credential, "credential").ToDomain(), p.IsRenewal);

    public static partial Wire.Credential ToProto(this CredentialIssued e);

    public static CredentialIssued ToDomain(this Wire.Credential p) =>
        new(p.Stamp.ToDomain(), p.Name, p.Role, p.Networks, p.Fingerprint, p.KeyHash, p.Expires.ToTime());

    private static partial Wire.JoinToken ToProto(JoinTokenCreated t);

    private static JoinTokenCreated ToDomain(Wire.JoinToken p) =>
        new(p.Stamp.ToDomain(), p.Hash, p.Expires.ToTime(), p.Replaces);
}
