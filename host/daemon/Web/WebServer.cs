using System.Net;
using IpvlanActors.Client.Security;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Security;
using IpvlanActors.Daemon.Telemetry;
using IpvlanActors.Daemon.Web.Views;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;

namespace IpvlanActors.Daemon.Web;

/// <summary>
/// The read-only TCP listener for the web page, metrics and API queries. On a non-loopback address it requires TLS and
/// a client certificate signed by the cluster's CA. On loopback, queries need the key of <see cref="PageAccess"/>.
/// </summary>
internal static class WebServer
{
    public const string MetricsPath = "/metrics";

    private const long NoBody = 0;

    /// <returns>The server, or null if it is disabled.</returns>
    public static async Task<WebApplication?> Start(DaemonContext daemon, NodeTelemetry telemetry)
    {
        if (daemon.Settings.Web.Port == 0)
            return null;
        if (!IPAddress.IsLoopback(daemon.Settings.Web.Address) && daemon.Settings.Tls is null)
            throw new CredentialsException("that address requires TLS, and this host has no cluster certificate");
        return await Build(daemon, telemetry).StartOrDispose();
    }

    internal static WebApplication Build(DaemonContext daemon, NodeTelemetry telemetry)
    {
        var builder = MinimalWebHost.CreateBuilder();
        builder.WebHost.UseKestrelHttpsConfiguration();
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            kestrel.Limits.MaxRequestBodySize = NoBody;
            kestrel.AddServerHeader = false;
            kestrel.Listen(daemon.Settings.Web, listen =>
            {
                ConfigureTls(listen, daemon);
                ConnectionLimit.Apply(listen);
            });
        });
        builder.Services.ConfigureHttpJsonOptions(o =>
            o.SerializerOptions.TypeInfoResolverChain.Insert(0, ContractJson.Default)
        );

        var app = builder.Build();
        app.UseMiddleware<ProblemMiddleware>(daemon.Node.System.Log);
        app.Use(PageFiles.AddSecurityHeaders);
        app.Use((context, next) => ValidateHostAndMethod(context, next, daemon));
        app.Use(next => CheckCertificates(next, daemon));
        app.Use(PageFiles.Serve);
        app.UseOpenTelemetryPrometheusScrapingEndpoint(telemetry.Metrics, null, MetricsPath, null, null);
        app.Use((context, next) => PageAccess.Require(context, next, daemon.PageKey));
        app.UseMiddleware<QueryLimits>(TimeProvider.System);
        app.Use(RouteValues.DecodeSlashes);
        ApiServer.Map(app, daemon, isPublic: true);
        PageApi.Map(app, daemon);
        HealthProbes.Map(app, daemon);
        return app;
    }

    /// <summary>Requests on loopback have no certificate. Elsewhere the TLS handshake requires one.</summary>
    private static RequestDelegate CheckCertificates(RequestDelegate next, DaemonContext daemon)
    {
        var credentials = new RemoteCredentials(daemon);
        var remote = new RemoteAccess(daemon.Node.Context.ReadModels.RevocationList);
        return context =>
            context.Connection.ClientCertificate is { } certificate
                ? remote.Serve(
                    context,
                    () => credentials.Validate(certificate, daemon.Credentials?.Authorities ?? []),
                    next
                )
                : next(context);
    }

    private static void ConfigureTls(ListenOptions listen, DaemonContext daemon)
    {
        if (IPAddress.IsLoopback(daemon.Settings.Web.Address))
            return;
        var initial = daemon.Credentials ??= HostCredentials.Load(daemon.Settings.Tls!);
        var certificate = new ReloadableCertificate(() =>
            (
                CurrentCredentials().Certificate,
                [.. CurrentCredentials().Intermediates, .. CurrentCredentials().Authorities]
            )
        );
        listen.UseHttps(
            new HttpsConnectionAdapterOptions
            {
                ServerCertificate = initial.Certificate,
                // Send the intermediate certificates too, because a browser has only the root.
                OnAuthenticate = (_, tls) => certificate.ApplyTo(tls),
                ClientCertificateMode = ClientCertificateMode.RequireCertificate,
                ClientCertificateValidation = (clientCertificate, chain, _) =>
                    CurrentCredentials().Mesh.Validate(clientCertificate, chain, mustBeHost: false) is null
                    && new ClientAuthorities(CurrentCredentials().Authorities).IsTrusted(clientCertificate, chain),
            }
        );

        HostCredentials CurrentCredentials() => daemon.Credentials ?? initial;
    }

    /// <summary>On loopback, accepts only loopback host names, to protect against DNS rebinding.</summary>
    private static Task ValidateHostAndMethod(HttpContext context, RequestDelegate next, DaemonContext daemon)
    {
        var host = context.Request.Host.Host;
        if (
            IPAddress.IsLoopback(daemon.Settings.Web.Address)
            && host != "localhost"
            && !(IPAddress.TryParse(host.Trim('[', ']'), out var address) && IPAddress.IsLoopback(address))
        )
        {
            return Problems
                .From(
                    RefusalCodes.RequestInvalid,
                    $"invalid Host header '{host}'. Connect to localhost or {daemon.Settings.Web}."
                )
                .ExecuteAsync(context);
        }

        return HttpMethods.IsGet(context.Request.Method) || HttpMethods.IsHead(context.Request.Method)
            ? next(context)
            : Problems
                .From(
                    RefusalCodes.RequestUnknown,
                    $"{context.Request.Method} is not allowed: this listener is read-only. To make changes, "
                        + $"use ipvlanctl or the API at {daemon.Settings.Socket}.",
                    StatusCodes.Status405MethodNotAllowed
                )
                .ExecuteAsync(context);
    }
}
