using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;

namespace IpvlanActors.Daemon.Http;

/// <summary>
/// Identifies the caller. Users of the Unix socket are administrators, since its file mode controls access. All other
/// callers need a client certificate or a token.
/// </summary>
internal sealed class ApiAuthentication(RequestDelegate next, DaemonContext daemon)
{
    private readonly RemoteCredentials _credentials = new(daemon);
    private readonly RemoteAccess _remote = new(daemon.Node.Context.ReadModels.RevocationList);

    public async Task InvokeAsync(HttpContext context)
    {
        if (context.Features.Get<SocketUser>() is { } user)
        {
            Principal.Current = user.GetPrincipal(context.Request);
            await next(context);
            return;
        }

        var certificate = context.Connection.ClientCertificate;
        var header = context.Request.Headers.Authorization.ToString();
        await _remote.Serve(context, Authenticate, next);

        Authentication Authenticate() =>
            context.Features.Get<ClusterPortCaller>() is { } caller
                ? _credentials.Validate(caller.Certificate, daemon.Credentials?.Authorities ?? [])
            : certificate is null ? _credentials.Validate(header)
            : _credentials.Validate(certificate, daemon.Settings.ApiTcp?.Clients?.Authorities ?? []);
    }

    /// <summary>Marks connections as trusted, for a socket that only administrators can open.</summary>
    public static void TrustSocketUsers(ListenOptions socket) =>
        socket.Use(nextHandler =>
            connection =>
            {
                connection.Features.Set(SocketUser.FromConnection(connection));
                return nextHandler(connection);
            }
        );

    /// <param name="getSettings">Returns the settings after any reloads.</param>
    public static void ConfigureTls(HttpsConnectionAdapterOptions https, ApiTcp tcp, Func<ApiTcp> getSettings)
    {
        https.ServerCertificate = tcp.Certificate;
        var certificate = new ReloadableCertificate(() => (getSettings().Certificate, getSettings().Chain));
        https.OnAuthenticate = (_, tls) => certificate.ApplyTo(tls);
        if (tcp.Clients is null)
            return;
        https.ClientCertificateMode = tcp.Tokens is null
            ? ClientCertificateMode.RequireCertificate
            : ClientCertificateMode.AllowCertificate;
        https.ClientCertificateValidation = (clientCertificate, chain, _) =>
            getSettings().Clients!.IsTrusted(clientCertificate, chain);
    }
}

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
