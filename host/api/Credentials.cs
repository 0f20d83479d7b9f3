using System.Text.Json.Serialization;

namespace IpvlanActors.Api;

/// <summary>The body of POST /v1/access/credentials.</summary>
/// <param name="SigningRequest">A certificate request in PEM format. Only its key is used.</param>
/// <param name="Role">reader, client or admin.</param>
/// <param name="Networks">Comma-separated name patterns of the networks that a client may change.</param>
/// <param name="Renew">Keeps the role and networks of the name's latest certificate, so both must be omitted.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record IssueCredentialRequest(
    string? Name = null,
    string? SigningRequest = null,
    string? Role = null,
    string? Networks = null,
    int Days = 365,
    bool Renew = false
)
{
    /// <summary>
    /// Whether the holder may renew the certificate until it is revoked. By default it may if the lifetime is 365 days.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? Renewable { get; init; }
}

/// <summary>The body of POST /v1/access/renewal.</summary>
/// <param name="SigningRequest">A certificate request in PEM format, for the key of the caller's certificate.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record RenewCredentialRequest(string? SigningRequest = null);

/// <summary>The contents of a profile, except for the private key.</summary>
/// <param name="Certificate">The holder's certificate in PEM format.</param>
/// <param name="Authority">The cluster's CA certificate in PEM format.</param>
/// <param name="Contacts">The cluster ports of a few hosts, starting with the one that responded.</param>
public sealed record IssuedCredentialReply(
    CredentialSummary Credential,
    string Certificate,
    string Authority,
    IReadOnlyList<string> Contacts
);

/// <summary>A client certificate that the cluster has issued.</summary>
/// <param name="Networks">The name patterns of the networks that it may change, or empty for all.</param>
/// <param name="State">valid, expired or revoked.</param>
/// <param name="Fingerprint">The SHA-256 by which this certificate can be revoked, instead of its name.</param>
public sealed record CredentialSummary(
    string Name,
    string Role,
    string Networks,
    string State,
    DateTimeOffset Issued,
    DateTimeOffset Expires,
    string IssuedBy,
    string Fingerprint
)
{
    /// <summary>The other certificates that self-renewal has linked to this one. Null if there are none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? RevokedWith { get; init; }
}
