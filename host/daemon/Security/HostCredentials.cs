using System.Security.Cryptography.X509Certificates;
using IpvlanActors.Client.Remoting;
using IpvlanActors.Client.Security;

namespace IpvlanActors.Daemon.Security;

/// <summary>This host's certificate and the CAs that validate its peers. See <see cref="MeshCredentials"/>.</summary>
/// <param name="Certificate">The host certificate, including its private key.</param>
/// <param name="Authorities">The CAs whose certificates belong to this cluster.</param>
public sealed record HostCredentials(X509Certificate2 Certificate, X509Certificate2Collection Authorities)
{
    /// <inheritdoc cref="MeshCredentials.RequiresRole"/>
    public bool RequiresRole { get; init; }

    /// <summary>The certificates between the host certificate and a trusted CA.</summary>
    public X509Certificate2Collection Intermediates { get; init; } = [];

    public MeshCredentials Mesh =>
        new(Certificate, Authorities) { RequiresRole = RequiresRole, Intermediates = Intermediates };

    /// <summary>Loads the files and validates the certificate as peers will.</summary>
    /// <exception cref="CredentialsException">A file cannot be read, or peers would reject this host.</exception>
    public static HostCredentials Load(TlsFiles files)
    {
        var loaded = MeshCredentials.Load(files.Authorities, files.Certificate, files.Key);
        var own = PeerCertificate.Of(loaded.Certificate);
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

        var credentials = new HostCredentials(loaded.Certificate, loaded.Authorities)
        {
            RequiresRole = files.RequiresRole,
            Intermediates = loaded.Intermediates,
        };
        return credentials.Validate(loaded.Certificate) is { } reason
            ? throw new CredentialsException($"other hosts would reject {files.Certificate}: {reason}")
            : credentials;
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
        && RequiresRole == other.RequiresRole
        && Certificate.Equals(other.Certificate)
        && Intermediates.Select(a => a.Thumbprint).SequenceEqual(other.Intermediates.Select(a => a.Thumbprint))
        && Authorities.Select(a => a.Thumbprint).SequenceEqual(other.Authorities.Select(a => a.Thumbprint));

    /// <summary>Creates a transport setup that always uses these credentials.</summary>
    internal TlsSetup ForRemoting() => new(() => Mesh);

    /// <inheritdoc cref="MeshCredentials.Judge"/>
    public string? Validate(X509Certificate2? certificate) => Mesh.Judge(certificate);
}
