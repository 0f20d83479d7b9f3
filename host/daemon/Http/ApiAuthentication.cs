using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Security;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;

namespace IpvlanActors.Daemon.Http;

/// <summary>
/// Finds out who asks. Whoever comes by the Unix socket may do everything, as its mode says. Everybody else shows a
/// certificate, which the handshake has judged by now, or a token.
/// </summary>
internal sealed class ApiAuthentication(RequestDelegate next, NodeFacts facts)
{
    private const string Bearer = "Bearer ";

    public async Task InvokeAsync(HttpContext context)
    {
        var (asker, refusal) = Find(context);
        if (asker is null)
        {
            context.Response.Headers.WWWAuthenticate = "Bearer";
            await Problems.From(RefusalCodes.Unauthorized, refusal).ExecuteAsync(context);
            return;
        }

        if (asker.Require(RouteRights.RequiredRole(context)) is { } forbidden)
        {
            await Problems.From(new Refused(forbidden)).ExecuteAsync(context);
            return;
        }

        Asker.Current = asker;
        await next(context);
    }

    /// <summary>Marks those who come by a socket that only those may open who may do everything.</summary>
    public static void LetIn(ListenOptions socket) =>
        socket.Use(enter =>
            connection =>
            {
                connection.Features.Set(SocketUser.Of(connection));
                return enter(connection);
            }
        );

    /// <param name="current">What a reload has made of it.</param>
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

    /// <returns>Null: nobody who is let in, and why.</returns>
    private (Asker? Asker, string Refusal) Find(HttpContext context)
    {
        if (context.Features.Get<SocketUser>() is { } user)
            return (user.Asker(context.Request), "");
        if (context.Connection.ClientCertificate is { } certificate)
            return Find(PeerCertificate.Of(certificate));
        var shown = context.Request.Headers.Authorization.ToString();
        var tokens = facts.Settings.ApiTcp?.Tokens;
        if (
            shown.StartsWith(Bearer, StringComparison.OrdinalIgnoreCase)
            && tokens?.Find(shown[Bearer.Length..].Trim()) is { } token
        )
        {
            return Find(token);
        }

        return (
            null,
            tokens?.Problem is { Length: > 0 } problem
                ? $"this node's tokens cannot be read: {problem}"
                : "this node does not know you: show a token (Authorization: Bearer ...) that is in its "
                    + "ipvland.api.tcp.tokens, or a certificate of its client-ca."
        );
    }

    private (Asker? Asker, string Refusal) Find(PeerCertificate peer) =>
        facts.Node.Context.ReadModels.IsRevoked(peer.Name, peer.Fingerprint)
            ? (null, Revoked("certificate", peer.Name))
            : (new($"certificate {peer.Name}") { Role = RoleOf(peer.Role), Networks = peer.Networks }, "");

    private (Asker? Asker, string Refusal) Find(Token token) =>
        token.HasExpired(DateTimeOffset.UtcNow)
            ? (null, $"the token of {token.Name} has expired: make a new one (ipvland token).")
        : facts.Node.Context.ReadModels.IsRevoked(token.Name, token.Hash) ? (null, Revoked("token", token.Name))
        : (new($"token {token.Name}") { Role = RoleOf(token.Role), Networks = token.Networks }, "");

    private CallerRole RoleOf(CertificateRole role) =>
        role switch
        {
            CertificateRole.None when facts.Settings.Tls is { RequiresRole: true } => CallerRole.Client,
            CertificateRole.None or CertificateRole.Host or CertificateRole.Admin => CallerRole.Admin,
            CertificateRole.Client => CallerRole.Client,
            _ => CallerRole.Reader,
        };

    private static CallerRole RoleOf(TokenRole role) =>
        role switch
        {
            TokenRole.Admin => CallerRole.Admin,
            TokenRole.Client => CallerRole.Client,
            _ => CallerRole.Reader,
        };

    private static string Revoked(string what, string name) =>
        $"the {what} of {name} was revoked: ipvlanctl access ls says by whom.";
}
