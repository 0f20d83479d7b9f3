using IpvlanActors.Daemon.Config;
using IpvlanActors.Runtime;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;

namespace IpvlanActors.Daemon.Http;

/// <summary>
/// Identifies the caller. Users of the Unix socket are administrators, since its file mode controls access. All other
/// callers need a client certificate or a token.
/// </summary>
internal sealed class ApiAuthentication(RequestDelegate next, NodeFacts facts)
{
    private readonly RemoteCredentials _credentials = new(facts);
    private readonly RemoteAccess _remote = new(facts.Node.Context.ReadModels.RevocationList);

    public async Task InvokeAsync(HttpContext context)
    {
        if (context.Features.Get<SocketUser>() is { } user)
        {
            Asker.Current = user.Asker(context.Request);
            await next(context);
            return;
        }

        var certificate = context.Connection.ClientCertificate;
        var header = context.Request.Headers.Authorization.ToString();
        await _remote.Serve(context, Authenticate, next);

        Authentication Authenticate() =>
            certificate is null
                ? _credentials.Validate(header)
                : _credentials.Validate(certificate, facts.Settings.ApiTcp?.Clients?.Authorities ?? []);
    }

    /// <summary>Marks connections as trusted, for a socket that only administrators can open.</summary>
    public static void LetIn(ListenOptions socket) =>
        socket.Use(enter =>
            connection =>
            {
                connection.Features.Set(SocketUser.Of(connection));
                return enter(connection);
            }
        );

    /// <param name="current">Returns the settings after any reloads.</param>
    public static void Secure(HttpsConnectionAdapterOptions https, ApiTcp tcp, Func<ApiTcp> current)
    {
        https.ServerCertificate = tcp.Certificate;
        var certificate = new FreshCertificate(() => (current().Certificate, current().Chain));
        https.OnAuthenticate = (_, tls) => certificate.Show(tls);
        if (tcp.Clients is null)
            return;
        https.ClientCertificateMode = tcp.Tokens is null
            ? ClientCertificateMode.RequireCertificate
            : ClientCertificateMode.AllowCertificate;
        https.ClientCertificateValidation = (shown, _, _) => current().Clients!.Signed(shown);
    }
}
