namespace IpvlanActors.Journal.Mapping;

/// <summary>Maps the one event that the catalogue's snapshot contains too.</summary>
[Mapper]
[UseStaticMapper(typeof(ValuesMapping))]
internal static partial class CredentialsMapping
{
    public static partial Schema.CredentialIssued ToProto(CredentialIssued e);

    public static CredentialIssued ToDomain(this Schema.CredentialIssued p) =>
        new(
            p.Stamp.ToDomain(),
            p.Name,
            p.Role,
            p.Networks,
            p.Fingerprint,
            p.KeyHash,
            DateTimeOffset.FromUnixTimeMilliseconds(p.Expires)
        );
}
