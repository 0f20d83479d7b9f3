using System.Collections.Immutable;
using System.Formats.Asn1;
using System.Globalization;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace IpvlanActors.Client.Security;

/// <summary>What the holder of a certificate may do in a cluster.</summary>
public enum CertificateRole : byte
{
    /// <summary>No role. Such a certificate has no rights.</summary>
    None,

    /// <summary>Join the cluster as the host named in the certificate.</summary>
    Host,

    /// <summary>Manage networks, endpoints and policy rules through the API.</summary>
    Client,

    /// <summary>Use the API read-only.</summary>
    Reader,

    /// <summary>Use the whole API, including cluster administration. Cannot join the cluster as a host.</summary>
    Admin,

    /// <summary>Read, and manage the endpoints of existing networks.</summary>
    Attach,

    /// <summary>Like <see cref="Attach"/>, without published ports or routes.</summary>
    Connect,
}

/// <summary>
/// The identity and permissions in a certificate. The role is a URI subject alternative name, which any CA can issue:
/// <c>ipvland:host</c>, <c>ipvland:reader</c> or <c>ipvland:client?networks=team-a-*,lab</c>.
/// </summary>
/// <param name="Name">The common name of its subject or, without one, its first DNS name.</param>
/// <param name="Networks">Name patterns of the networks that a client may modify, or empty for all.</param>
public sealed record PeerCertificate(string Name, CertificateRole Role, ImmutableArray<string> Networks)
{
    private const string Scheme = "ipvland:";
    private const string RenewalScheme = "ipvland-renewal:";
    private const string NetworksKey = "?networks=";
    private const string SubjectAltNameOid = "2.5.29.17";
    private const string CommonNameOid = "2.5.4.3";
    private static readonly Asn1Tag DnsTag = new(TagClass.ContextSpecific, 2);
    private static readonly Asn1Tag UriTag = new(TagClass.ContextSpecific, 6);

    /// <summary>The SHA-256 hash in hex, used to revoke an individual certificate.</summary>
    public string Fingerprint { get; init; } = "";

    /// <summary>Whether the role allows the holder to be a cluster member, and not only an API caller.</summary>
    public bool MayBeHost => Role == CertificateRole.Host;

    /// <summary>
    /// The simple name of a certificate without a common name, such as its email address, or null if that equals
    /// <see cref="Name"/>. Stored revocations and host names may refer to it.
    /// </summary>
    internal string? LegacyName { get; init; }

    /// <summary>The SHA-256 hash of the public key in hex. It does not change when a host renews.</summary>
    internal string KeyHash { get; init; } = "";

    internal string RoleName => Role.ToString().ToLowerInvariant();

    /// <summary>Why a certificate without a role is rejected, or null if it has a role.</summary>
    internal string? MissingRole =>
        Role == CertificateRole.None
            ? $"certificate {Name} has no role, so it has no rights. Reissue it with 'ipvland certs --renew --role "
                + $"ROLE', or have your own CA add the URI {Scheme}ROLE to its subject alternative names."
            : null;

    internal DateTimeOffset NotAfter { get; init; } = DateTimeOffset.MaxValue;

    /// <summary>The lifetime in days for which the holder may renew the certificate, or 0 if it may not.</summary>
    internal int RenewalDays { get; init; }

    /// <exception cref="CredentialsException">The certificate has an unknown role.</exception>
    public static PeerCertificate Of(X509Certificate2 certificate)
    {
        var simpleName = certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: false);
        var name = LacksCommonName(certificate)
            ? ReadAltNames(certificate, DnsTag).FirstOrDefault(simpleName)
            : simpleName;
        var uri = ReadAltNames(certificate, UriTag).FirstOrDefault(u => u.StartsWith(Scheme, StringComparison.Ordinal));
        var parts = (uri ?? Scheme + CertificateRole.None)[Scheme.Length..].Split(NetworksKey, 2);
        if (!Enum.TryParse<CertificateRole>(parts[0], ignoreCase: true, out var role) || !Enum.IsDefined(role))
        {
            throw new CredentialsException(
                $"certificate {name} has the unknown role '{parts[0]}'. This version supports host, admin, client, "
                    + "attach, connect and reader."
            );
        }

        return new(name, role, parts.Length > 1 ? [.. parts[1].Split(',')] : [])
        {
            Fingerprint = Convert.ToHexStringLower(certificate.GetCertHash(HashAlgorithmName.SHA256)),
            KeyHash = HashKey(certificate.PublicKey),
            LegacyName = simpleName.Length == 0 || simpleName == name ? null : simpleName,
            NotAfter = certificate.NotAfter.ToUniversalTime(),
            RenewalDays = ReadAltNames(certificate, UriTag).Select(ReadRenewalDays).DefaultIfEmpty().Max(),
        };
    }

    /// <summary>Encodes the right to renew as a subject alternative name URI.</summary>
    internal static Uri RenewalUri(int days) => new(RenewalScheme + days.ToString(CultureInfo.InvariantCulture));

    /// <summary>Returns whether the holder may renew the certificate, and a third of its lifetime has passed.</summary>
    internal bool IsRenewalDue(DateTimeOffset now) =>
        RenewalDays > 0 && NotAfter - now < TimeSpan.FromDays(RenewalDays) * 2 / 3;

    private static int ReadRenewalDays(string uri) =>
        uri.StartsWith(RenewalScheme, StringComparison.Ordinal)
        && ushort.TryParse(uri[RenewalScheme.Length..], NumberStyles.None, CultureInfo.InvariantCulture, out var days)
            ? days
            : 0;

    /// <summary>Encodes a role as a subject alternative name URI.</summary>
    public static Uri RoleUri(CertificateRole role, IReadOnlyCollection<string> networks) =>
        new(
            Scheme
                + role.ToString().ToLowerInvariant()
                + (networks.Count > 0 ? NetworksKey + string.Join(',', networks) : "")
        );

    /// <summary>
    /// Whether the certificate is valid for a host name. A short name such as <c>h1</c> matches <c>h1.example.com</c>,
    /// and vice versa.
    /// </summary>
    public bool IsOfHost(string host) =>
        (LegacyName is not null && new PeerCertificate(LegacyName, Role, Networks).IsOfHost(host))
        || Name.Equals(host, StringComparison.OrdinalIgnoreCase)
        || (
            Name.Contains('.', StringComparison.Ordinal) != host.Contains('.', StringComparison.Ordinal)
            && Name.Split('.')[0].Equals(host.Split('.')[0], StringComparison.OrdinalIgnoreCase)
        );

    internal static string HashKey(PublicKey key) =>
        Convert.ToHexStringLower(SHA256.HashData(key.ExportSubjectPublicKeyInfo()));

    private static bool LacksCommonName(X509Certificate2 certificate) =>
        certificate
            .SubjectName.EnumerateRelativeDistinguishedNames()
            .All(part => !part.HasMultipleElements && part.GetSingleElementType().Value != CommonNameOid);

    private static List<string> ReadAltNames(X509Certificate2 certificate, Asn1Tag kind)
    {
        var values = new List<string>();
        if (certificate.Extensions[SubjectAltNameOid] is not { } names)
            return values;
        try
        {
            var list = new AsnReader(names.RawData, AsnEncodingRules.DER).ReadSequence();
            while (list.HasData)
            {
                if (list.PeekTag().HasSameClassAndValue(kind))
                    values.Add(list.ReadCharacterString(UniversalTagNumber.IA5String, kind));
                else
                    list.ReadEncodedValue();
            }
        }
        catch (AsnContentException)
        {
            throw new CredentialsException(
                $"certificate '{certificate.Subject}' has a malformed subject alternative name. Reissue it."
            );
        }

        return values;
    }
}
