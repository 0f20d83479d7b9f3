using System.Globalization;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Event;
using Akka.Remote.Transport.DotNetty;
using IpvlanActors.Client.Remoting;

namespace IpvlanActors.Client.Security;

/// <summary>
/// What a host or a service shows to the hosts of a cluster, and by what it judges what they show. Both are of the
/// cluster if its CA has signed them; what they may do there is their certificates' <see cref="CertificateRole"/>.
/// </summary>
/// <param name="certificate">With its key.</param>
/// <param name="authorities">
/// Whoever is signed by one of these is of this cluster. Nothing else is trusted, not even the machine's own list.
/// </param>
public sealed class MeshCredentials(X509Certificate2 certificate, X509Certificate2Collection authorities)
{
    private static readonly Oid ForServers = new("1.3.6.1.5.5.7.3.1");
    private static readonly Oid ForClients = new("1.3.6.1.5.5.7.3.2");

    public X509Certificate2 Certificate => certificate;

    public X509Certificate2Collection Authorities => authorities;

    /// <summary>
    /// Whether a certificate without a role is refused. Otherwise its holder may do whatever a host may.
    /// </summary>
    public bool RequiresRole { get; init; }

    /// <summary>
    /// Reads files in PEM, as <c>ipvland certs</c> makes them, and holds them to what others will hold them to.
    /// </summary>
    /// <param name="ca">Of the cluster; may hold several.</param>
    /// <exception cref="CredentialsException">
    /// A file cannot be read, or others would refuse this certificate.
    /// </exception>
    public static MeshCredentials Load(string ca, string certificate, string key)
    {
        var authorities = new X509Certificate2Collection();
        Try(ca, () => authorities.ImportFromPemFile(ca));
        if (authorities.Count == 0)
            throw new CredentialsException($"{ca} holds no certificate in PEM: give the file of the cluster's CA.");
        X509Certificate2? own = null;
        Try($"{certificate} with the key {key}", () => own = X509Certificate2.CreateFromPemFile(certificate, key));
        var credentials = new MeshCredentials(own!, authorities);
        return credentials.Judge(own) is { } why
            ? throw new CredentialsException($"other hosts would refuse {certificate}: {why}")
            : credentials;
    }

    /// <summary>
    /// What Akka.Remote asks for. Whoever calls may be a client, and whoever is called must be a host.
    /// </summary>
    public DotNettySslSetup ForRemoting()
    {
        var peers = new PeerCertificates(PeerCertificate.Of(Certificate));
        var setup = new DotNettySslSetup(
            Certificate,
            suppressValidation: false,
            requireMutualAuthentication: true,
            customValidator: (certificate, _, peer, _, log) =>
            {
                if (Admit(certificate, peer, peers) is not { } why)
                    return true;
                if (peers.Refuse(peer, why))
                    log.Warning("the certificate of {0} is refused: {1}", peer, why);
                return false;
            }
        );
        peers.Serve(setup);
        return setup;
    }

    /// <returns>Why whoever shows this certificate is not of this cluster, as a sentence; null: it is.</returns>
    public string? Judge(X509Certificate2? certificate)
    {
        if (certificate is null)
            return "there is none.";
        using var chain = new X509Chain();
        var policy = chain.ChainPolicy;
        policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        policy.CustomTrustStore.AddRange(Authorities);
        policy.RevocationMode = X509RevocationMode.NoCheck;
        policy.DisableCertificateDownloads = true;
        policy.ApplicationPolicy.Add(ForServers);
        policy.ApplicationPolicy.Add(ForClients);
        return chain.Build(certificate)
            ? JudgeRole(certificate)
            : string.Join(' ', chain.ChainStatus.Select(s => Words(s.Status, certificate)).Distinct());
    }

    private string? JudgeRole(X509Certificate2 certificate)
    {
        try
        {
            return RequiresRole && PeerCertificate.Of(certificate).Role == CertificateRole.None
                ? $"{Name(certificate)} has no role, and ipvland.security.tls.require-role is set: renew it "
                    + "(ipvland certs --renew)."
                : null;
        }
        catch (CredentialsException e)
        {
            return e.Message;
        }
    }

    /// <summary>Takes down who is at the other end of a connection.</summary>
    /// <returns>Why there is to be none; null: there may be one.</returns>
    private string? Admit(X509Certificate2? certificate, string peer, PeerCertificates peers)
    {
        if (Judge(certificate) is { } why)
            return why;
        var shown = PeerCertificate.Of(certificate!);
        if (peers.IsRevoked(shown))
            return $"{shown.Name} was revoked: ipvlanctl access ls says by whom.";
        if (!PeerCertificates.IsCalled(peer))
        {
            peers.Calls(peer, shown);
            return null;
        }

        if (!shown.MayBeHost)
            return $"{shown.Name} is a {shown.Role.ToString().ToLowerInvariant()}, and only hosts are called.";
        peers.KnowHost(Address.Parse(peer), shown);
        return null;
    }

    private string Words(X509ChainStatusFlags fault, X509Certificate2 certificate) =>
        fault switch
        {
            X509ChainStatusFlags.NotTimeValid =>
                $"{Name(certificate)}, or its CA, counts from {Day(certificate.NotBefore)} to "
                    + $"{Day(certificate.NotAfter)}: renew it, or set this host's clock.",
            X509ChainStatusFlags.PartialChain
            or X509ChainStatusFlags.UntrustedRoot
            or X509ChainStatusFlags.NotSignatureValid => $"{Name(certificate)} is signed by "
                + $"{certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: true)}, and this host's ca has "
                + $"{string.Join(", ", Authorities.Select(Name))}: all hosts need certificates of one CA, "
                + "so see which of the two is the cluster's.",
            X509ChainStatusFlags.NotValidForUsage =>
                $"{Name(certificate)} is not for server and client authentication: its extended key usage "
                    + "must name both.",
            _ => $"{Name(certificate)}: {fault}.",
        };

    private static string Name(X509Certificate2 certificate) =>
        certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: false);

    private static string Day(DateTime time) =>
        time.ToUniversalTime().ToString("yyyy-MM-dd HH:mm'Z'", CultureInfo.InvariantCulture);

    private static void Try(string what, Action read)
    {
        try
        {
            read();
        }
        catch (Exception e)
            when (e is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException)
        {
            throw new CredentialsException($"{what} cannot be read: {e.Message}");
        }
    }
}

/// <summary>There is nothing good to show to the others; the message says what is wrong, and the way out.</summary>
public sealed class CredentialsException(string message) : Exception(message);
