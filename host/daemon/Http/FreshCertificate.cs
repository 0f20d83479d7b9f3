using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace IpvlanActors.Daemon.Http;

/// <summary>Presents the most recently loaded certificate and its intermediates on each new TLS connection.</summary>
internal sealed class FreshCertificate(Func<(X509Certificate2 Own, X509Certificate2Collection Chain)> current)
{
    private (X509Certificate2 Own, SslStreamCertificateContext Shown)? _made;

    public void Show(SslServerAuthenticationOptions tls)
    {
        var (own, chain) = current();
        if (_made is not { } made || made.Own != own)
            _made = made = (own, SslStreamCertificateContext.Create(own, chain, offline: true));
        tls.ServerCertificateContext = made.Shown;
    }
}
