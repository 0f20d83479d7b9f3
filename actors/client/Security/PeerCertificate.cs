using System.Collections.Immutable;
using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace IpvlanActors.Client.Security;

/// <summary>What the holder of a certificate may do in a cluster.</summary>
public enum CertificateRole : byte
{
    /// <summary>
    /// It has none, as all that were made before there were roles: the holder may do whatever a host may.
    /// </summary>
    None,

    /// <summary>Be the host that the certificate names.</summary>
    Host,

    /// <summary>Manage networks and endpoints through the API.</summary>
    Client,

    /// <summary>Look by the API, and change nothing.</summary>
    Reader,

    /// <summary>Use the whole API, including cluster administration. Cannot join the cluster as a host.</summary>
    Admin,
}

/// <summary>
/// Whose certificate it is, and what it lets them do. The role stands among its alternative names, as a URI that any CA
/// can write: <c>ipvland:host</c>, <c>ipvland:reader</c>, <c>ipvland:client?networks=team-a-*,lab</c>.
/// </summary>
/// <param name="Name">The common name of its subject.</param>
/// <param name="Networks">Patterns of the names of networks that a client may change; none: of all.</param>
public sealed record PeerCertificate(string Name, CertificateRole Role, ImmutableArray<string> Networks)
{
    private const string Scheme = "ipvland:";
    private const string NetworksKey = "?networks=";
    private const string AlternativeNames = "2.5.29.17";
    private static readonly Asn1Tag UriTag = new(TagClass.ContextSpecific, 6);

    /// <summary>SHA-256 of the certificate, in hex: by it a single one is revoked.</summary>
    public string Fingerprint { get; init; } = "";

    /// <summary>Whether the role allows the holder to be a cluster member, and not only an API caller.</summary>
    public bool MayBeHost => Role is CertificateRole.None or CertificateRole.Host;

    internal DateTimeOffset NotAfter { get; init; } = DateTimeOffset.MaxValue;

    /// <exception cref="CredentialsException">It names a role that there is not.</exception>
    public static PeerCertificate Of(X509Certificate2 certificate)
    {
        var name = certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: false);
        var uri = Uris(certificate).FirstOrDefault(u => u.StartsWith(Scheme, StringComparison.Ordinal));
        var words = (uri ?? Scheme + CertificateRole.None)[Scheme.Length..].Split(NetworksKey, 2);
        if (!Enum.TryParse<CertificateRole>(words[0], ignoreCase: true, out var role) || !Enum.IsDefined(role))
        {
            throw new CredentialsException(
                $"the certificate of {name} has the role '{words[0]}', which this version does not know: a role is "
                    + "host, admin, client or reader."
            );
        }

        return new(name, role, words.Length > 1 ? [.. words[1].Split(',')] : [])
        {
            Fingerprint = Convert.ToHexStringLower(certificate.GetCertHash(HashAlgorithmName.SHA256)),
            NotAfter = certificate.NotAfter.ToUniversalTime(),
        };
    }

    /// <summary>How the role stands in a certificate.</summary>
    public static Uri RoleUri(CertificateRole role, IReadOnlyCollection<string> networks) =>
        new(
            Scheme
                + role.ToString().ToLowerInvariant()
                + (networks.Count > 0 ? NetworksKey + string.Join(',', networks) : "")
        );

    /// <summary>
    /// Whether a host of this name may show it. One of the two may be the short form of the other, as <c>h1</c> of
    /// <c>h1.example.com</c>.
    /// </summary>
    public bool IsOfHost(string host) =>
        Role == CertificateRole.None
        || Name.Equals(host, StringComparison.OrdinalIgnoreCase)
        || (
            Name.Contains('.', StringComparison.Ordinal) != host.Contains('.', StringComparison.Ordinal)
            && Name.Split('.')[0].Equals(host.Split('.')[0], StringComparison.OrdinalIgnoreCase)
        );

    private static List<string> Uris(X509Certificate2 certificate)
    {
        var uris = new List<string>();
        if (certificate.Extensions[AlternativeNames] is not { } names)
            return uris;
        var list = new AsnReader(names.RawData, AsnEncodingRules.DER).ReadSequence();
        while (list.HasData)
        {
            if (list.PeekTag().HasSameClassAndValue(UriTag))
                uris.Add(list.ReadCharacterString(UniversalTagNumber.IA5String, UriTag));
            else
                list.ReadEncodedValue();
        }

        return uris;
    }
}
