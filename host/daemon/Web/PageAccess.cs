using System.Net;
using System.Security.Cryptography;
using System.Text;
using IpvlanActors.Daemon.Http;

namespace IpvlanActors.Daemon.Web;

/// <summary>
/// Keeps local users from the data behind the status page, unless they have the link that the API gives to
/// administrators. The key ends with the process, because any user can listen on the port while the daemon is down.
/// </summary>
internal static class PageAccess
{
    /// <summary>The link has the key in its query. The page then sends it as a bearer token.</summary>
    private const string KeyParameter = "key";

    public static string CreateKey() => RandomNumberGenerator.GetHexString(32, lowercase: true);

    public static void Map(IEndpointRouteBuilder app, DaemonContext daemon) =>
        app.MapGet("/v1/page", () => GetLink(daemon))
            .WithOperation(new("Get a link that opens the status page", typeof(PageLink)) { Role = CallerRole.Admin });

    /// <summary>Passes the health probes, and requests with the key or a verified certificate.</summary>
    public static Task Require(HttpContext context, RequestDelegate next, string key)
    {
        var request = context.Request;
        var offered = request.Query.TryGetValue(KeyParameter, out var value)
            ? $"Bearer {value}"
            : request.Headers.Authorization.ToString();
        return
            context.Connection.ClientCertificate is not null
            || request.Path.Value is HealthProbes.LivePath or HealthProbes.ReadyPath
            || CryptographicOperations.FixedTimeEquals(
                Encoding.UTF8.GetBytes(offered),
                Encoding.UTF8.GetBytes($"Bearer {key}")
            )
            ? next(context)
            : Problems
                .From(
                    RefusalCodes.Unauthorized,
                    "the request lacks the status page's current key. Run 'ipvlanctl page' for a link, or use the API "
                        + "socket."
                )
                .ExecuteAsync(context);
    }

    private static IResult GetLink(DaemonContext daemon)
    {
        var (web, host) = (daemon.Settings.Web, daemon.Node.Context.HostName);
        if (web.Port == 0)
        {
            return Problems.From(
                RefusalCodes.RequestInvalid,
                "the status page is turned off. Set ipvland.web.port, and restart ipvland."
            );
        }

        if (daemon.Node.Context.ReadModels.Reported.Get(WebListeners.PageSetting) is [var failure, ..])
            return Problems.From(RefusalCodes.NotReady, failure.Message);
        var link = IPAddress.IsLoopback(web.Address)
            ? new PageLink(
                $"http://{web}/?{KeyParameter}={daemon.PageKey}",
                $"From another machine, first run 'ssh -L {web.Port}:{web} {host}'."
            )
            : new PageLink($"https://{host}:{web.Port}/", "The browser needs a certificate from the cluster's CA.");
        return Results.Json(link, ContractJson.Default.PageLink);
    }
}
