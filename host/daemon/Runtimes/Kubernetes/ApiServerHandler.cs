using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace IpvlanActors.Daemon.Runtimes.Kubernetes;

/// <summary>Connects to the API server. New connections trust the certificates that the CA file has now.</summary>
internal sealed class ApiServerHandler : HttpMessageHandler
{
    /// <summary>An HTTP/2 connection is pinged after this much silence, and closed if that goes unanswered.</summary>
    private static readonly TimeSpan PingDelay = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PingTimeout = TimeSpan.FromSeconds(10);

    /// <summary>An attempt outlives its request, and all HTTP/2 requests wait for the same attempt.</summary>
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private readonly string _authorityPath;
    private string _authority;
    private HttpMessageInvoker _connections;

    /// <exception cref="IOException">The file is unreadable.</exception>
    public ApiServerHandler(string authorityPath)
    {
        (_authorityPath, _authority) = (authorityPath, File.ReadAllText(authorityPath));
        _connections = Trust(_authority);
    }

    protected override Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request,
        CancellationToken cancellationToken
    )
    {
        lock (_lock)
        {
            ReloadAuthority();
            return _connections.SendAsync(request, cancellationToken);
        }
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
            _connections.Dispose();
        base.Dispose(disposing);
    }

    private void ReloadAuthority()
    {
        var authority = File.ReadAllText(_authorityPath);
        if (authority == _authority)
            return;
        using var previous = _connections; // Its requests in progress continue.
        (_connections, _authority) = (Trust(authority), authority);
    }

    private static HttpMessageInvoker Trust(string authority)
    {
        var trust = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        trust.CustomTrustStore.ImportFromPem(authority);
        return new(
            new SocketsHttpHandler
            {
                UseProxy = false,
                SslOptions = { CertificateChainPolicy = trust, RemoteCertificateValidationCallback = IsTrusted },
                AutomaticDecompression = DecompressionMethods.GZip,
                ConnectTimeout = ConnectTimeout,
                KeepAlivePingDelay = PingDelay,
                KeepAlivePingTimeout = PingTimeout,
            }
        );

        // Go trusts every certificate in the file, whereas .NET accepts a chain only if it ends at a trusted root.
        bool IsTrusted(object sender, X509Certificate? server, X509Chain? chain, SslPolicyErrors errors)
        {
            const X509ChainStatusFlags NoRoot = X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot;
            if (errors != SslPolicyErrors.RemoteCertificateChainErrors)
                return errors == SslPolicyErrors.None;
            return chain!
                .ChainElements.TakeWhile(e => e.ChainElementStatus.All(s => (s.Status & ~NoRoot) == 0))
                .Any(e =>
                    trust.CustomTrustStore.Any(c =>
                        c.RawDataMemory.Span.SequenceEqual(e.Certificate.RawDataMemory.Span)
                    )
                );
        }
    }
}
