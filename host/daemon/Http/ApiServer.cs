using System.Text.Json.Serialization.Metadata;
using IpvlanActors.Daemon.Enrolment;
using IpvlanActors.Daemon.Features.Flows;
using IpvlanActors.Daemon.Features.Policy;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Daemon.Web;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace IpvlanActors.Daemon.Http;

/// <summary>
/// Serves the API on a Unix socket restricted to root and <c>ipvland.api.group</c>. <see cref="TcpApi"/> and
/// <see cref="ClusterPortApi"/> serve the same API to other callers.
/// </summary>
internal static partial class ApiServer
{
    public const long MaxBodyBytes = RequestLimits.MaxBodyBytes;

    public static async Task<WebApplication> Start(DaemonContext daemon)
    {
        var settings = daemon.Settings;
        SocketPath.Prepare(settings.Socket);
        var app = Build(daemon, kestrel => kestrel.ListenUnixSocket(settings.Socket, o =>
            {
                o.Protocols = HttpProtocols.Http1;
                ApiAuthentication.TrustSocketUsers(o);
                ConnectionLimit.Apply(o);
            }));
        await app.StartAsync();
        settings.ApiGroup.GrantAccess(settings.Socket);
        return app;
    }

    /// <param name="listen">
    /// Configures the listener. Callers must authenticate unless it uses
    /// <see cref="ApiAuthentication.TrustSocketUsers"/>.
    /// </param>
    /// <param name="transport">The source of connections, or null for sockets.</param>
    public static WebApplication Build(
        DaemonContext daemon,
        Action<KestrelServerOptions> listen,
        IConnectionListenerFactory? transport = null
    )
    {
        var builder = MinimalWebHost.CreateBuilder();
        if (transport is not null)
            builder.Services.RemoveAll<IConnectionListenerFactory>().AddSingleton(transport);
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            kestrel.Limits.MaxRequestBodySize = MaxBodyBytes;
            kestrel.AddServerHeader = false;
            listen(kestrel);
        });
        if (daemon.Settings.ApiTcp is not null)
            builder.WebHost.UseKestrelHttpsConfiguration();
        // Throw on malformed requests, so that the response can explain the error.
        builder.Services.Configure<RouteHandlerOptions>(o => o.ThrowOnBadRequest = true);
        builder.Services.ConfigureHttpJsonOptions(o =>
            o.SerializerOptions.TypeInfoResolverChain.Insert(
                0,
                ContractJson.Default.WithAddedModifier(NetworkOptionsConverter.Attach)
            )
        );

        var app = builder.Build();
        app.UseMiddleware<ProblemMiddleware>(daemon.Node.System.Log);
        app.UseMiddleware<ApiAuthentication>(daemon);
        app.UseMiddleware<QueryLimits>(TimeProvider.System);
        var budget = app.Services.GetRequiredService<BodyBudget>();
        app.Use((context, next) => LimitBodies(context, next, budget));
        app.Use(RouteValues.DecodeSlashes);
        InjectFaults(app, daemon);
        Map(app, daemon, isPublic: false);
        return app;
    }

    /// <summary>Has a body only in test builds. See <see cref="NodeParts"/>.</summary>
    static partial void InjectFaults(WebApplication app, DaemonContext daemon);

    /// <summary>
    /// Limits the total size of concurrent request bodies. Routes that take no body never read one and are exempt.
    /// </summary>
    private static async Task LimitBodies(HttpContext context, RequestDelegate next, BodyBudget budget)
    {
        if (Operation.GetRequestType(context.GetEndpoint()) is null)
            await next(context);
        else if (await budget.Run(context, next) is { } busy)
            await Problems.From(new Refused(busy)).ExecuteAsync(context);
    }

    /// <summary>Maps the API routes shared by all listeners.</summary>
    /// <param name="isPublic">Whether the listener is the status page's, which omits expensive routes.</param>
    public static void Map(IEndpointRouteBuilder app, DaemonContext daemon, bool isPublic)
    {
        NetworkApi.Map(app, daemon.Node);
        ApplyApi.Map(app, daemon.Node);
        EndpointApi.Map(app, daemon.Node);
        TraceApi.Map(app, daemon.Node);
        PolicyApi.Map(app, daemon.Node);
        FlowApi.Map(app, daemon.Node);
        DirectoryApi.Map(app, daemon.Node.Context.ReadModels);
        NodeApi.Map(app, daemon, isPublic);
        BgpApi.Map(app, daemon);
        AccessApi.Map(app, daemon);
        EventApi.Map(app, daemon.Node, daemon.Settings.JournalPath);
        JournalApi.Map(app, daemon.Settings.JournalPath);
        HistoryApi.MapState(app, daemon.Node);
        if (isPublic)
            return;
        HistoryApi.MapEvents(app, daemon.Node);
        EnrolmentApi.Map(app, daemon.Enrolment);
        PageAccess.Map(app, daemon);
        WhoisApi.Map(app, daemon.Node);
        JournalApi.MapCompaction(app, daemon);
    }
}
