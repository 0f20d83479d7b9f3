using System.Security.Cryptography.X509Certificates;
using IpvlanActors.Client.Remoting;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Daemon.Security;

/// <summary>This host's certificate and the CAs that validate its peers. See <see cref="MeshCredentials"/>.</summary>
/// <param name="Certificate">The host certificate, including its private key.</param>
/// <param name="Authorities">The CAs whose certificates belong to this cluster.</param>
public sealed record HostCredentials(X509Certificate2 Certificate, X509Certificate2Collection Authorities)
{
    /// <summary>The certificates between the host certificate and a trusted CA.</summary>
    public X509Certificate2Collection Intermediates { get; init; } = [];

    public MeshCredentials Mesh => new(Certificate, Authorities) { Intermediates = Intermediates };

    /// <summary>Loads the files and validates the certificate as peers will.</summary>
    /// <exception cref="CredentialsException">A file cannot be read, or peers would reject this host.</exception>
    public static HostCredentials Load(TlsFiles files)
    {
        var loaded = MeshCredentials.Read(files.Authorities, files.Certificate, files.Key);
        var own = PeerCertificate.Of(loaded.Certificate);
        if (own.Role == CertificateRole.None)
            throw new CredentialsException(DescribeMissingRole(files, files.Host.Length > 0 ? files.Host : own.Name));

        loaded.RequireValid(files.Certificate);
        if (!own.MayBeHost)
        {
            throw new CredentialsException(
                $"{files.Certificate} was issued to the {own.Role.ToString().ToLowerInvariant()} {own.Name}, but a "
                    + "host certificate is required. Create one with 'ipvland certs --role host'."
            );
        }

        if (files.Host.Length > 0 && !own.IsOfHost(files.Host))
        {
            throw new CredentialsException(
                $"{files.Certificate} is for host {own.Name}, but this host is named {files.Host}. Create a "
                    + $"certificate for {files.Host} with 'ipvland certs', or set ipvland.host.name = {own.Name}."
            );
        }

        return new(loaded.Certificate, loaded.Authorities) { Intermediates = loaded.Intermediates };
    }

    /// <returns>The credentials, or null if they are not configured or unusable.</returns>
    public static HostCredentials? TryLoad(TlsFiles? files)
    {
        try
        {
            return files is null ? null : Load(files);
        }
        catch (CredentialsException)
        {
            return null;
        }
    }

    public bool IsSameAs(HostCredentials? other) =>
        other is not null
        && Certificate.Equals(other.Certificate)
        && Intermediates.Select(a => a.Thumbprint).SequenceEqual(other.Intermediates.Select(a => a.Thumbprint))
        && Authorities.Select(a => a.Thumbprint).SequenceEqual(other.Authorities.Select(a => a.Thumbprint));

    /// <summary>Creates a transport setup that always uses these credentials.</summary>
    internal TlsSetup ForRemoting() => new(() => Mesh);

    /// <inheritdoc cref="MeshCredentials.Judge"/>
    public string? Validate(X509Certificate2? certificate) => Mesh.Judge(certificate);

    /// <remarks>host/package/preinst looks for the text "has no role".</remarks>
    private static string DescribeMissingRole(TlsFiles files, string host) =>
        $"{files.Certificate} has no role, so it has no rights. In the directory that holds the cluster's ca.key, run "
        + $"'ipvland certs --out . --renew --role host {host}', or have your own CA issue a certificate for {host} "
        + $"with the URI ipvland:host. Copy {host}.pem to {files.Certificate} and {host}.key to {files.Key}, then run "
        + "'ipvlanctl reload'.";
}
