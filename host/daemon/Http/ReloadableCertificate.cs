using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace IpvlanActors.Daemon.Http;

/// <summary>Presents the most recently loaded certificate and its intermediates on each new TLS connection.</summary>
internal sealed class ReloadableCertificate(Func<(X509Certificate2 Own, X509Certificate2Collection Chain)> getCurrent)
{
    private (X509Certificate2 Own, SslStreamCertificateContext Shown)? _cached;

    public void ApplyTo(SslServerAuthenticationOptions tls)
    {
        var (certificate, chain) = getCurrent();
        if (_cached is not { } cached || cached.Own != certificate)
            _cached = cached = (certificate, SslStreamCertificateContext.Create(certificate, chain, offline: true));
        tls.ServerCertificateContext = cached.Shown;
    }
}
