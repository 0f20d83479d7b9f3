using IpvlanActors.Daemon.Http.Contract;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Runtime;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace IpvlanActors.Daemon.Http;

/// <summary>
/// Serves the API on a Unix socket restricted to root and <c>ipvland.api.group</c>. <see cref="TcpApi"/> serves the
/// same API to other callers.
/// </summary>
internal static class ApiServer
{
    public const long MaxBody = 1 << 20;

    public static async Task<WebApplication> Start(NodeFacts facts)
    {
        var settings = facts.Settings;
        SocketPath.Clear(settings.Socket);
        var app = Build(facts, kestrel => kestrel.ListenUnixSocket(settings.Socket, o =>
            {
                o.Protocols = HttpProtocols.Http1;
                ApiAuthentication.LetIn(o);
                ConnectionLimit.Guard(o);
            }));
        await app.StartAsync();
        settings.ApiGroup.Allow(settings.Socket);
        return app;
    }

    /// <param name="listen">
    /// Configures the listener. Callers must authenticate unless it uses <see cref="ApiAuthentication.LetIn"/>.
    /// </param>
    public static WebApplication Build(NodeFacts facts, Action<KestrelServerOptions> listen)
    {
        var builder = BareWeb.New();
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            kestrel.Limits.MaxRequestBodySize = MaxBody;
            kestrel.AddServerHeader = false;
            listen(kestrel);
        });
        if (facts.Settings.ApiTcp is not null)
            builder.WebHost.UseKestrelHttpsConfiguration();
        // Throw on malformed requests, so that the response can explain the error.
        builder.Services.Configure<RouteHandlerOptions>(o => o.ThrowOnBadRequest = true);
        builder.Services.ConfigureHttpJsonOptions(o =>
            o.SerializerOptions.TypeInfoResolverChain.Insert(0, ContractJson.Default)
        );

        var app = builder.Build();
        app.UseMiddleware<ProblemMiddleware>(facts.Node.System.Log);
        app.UseMiddleware<ApiAuthentication>(facts);
        app.UseMiddleware<QueryLimits>();
        var bodies = app.Services.GetRequiredService<BodyBudget>();
        app.Use((context, next) => LimitBodies(context, next, bodies));
        Map(app, facts, isOpen: false);
        return app;
    }

    /// <summary>Routes that take no body never read one, so they use none of the budget.</summary>
    private static async Task LimitBodies(HttpContext context, RequestDelegate next, BodyBudget bodies)
    {
        if (context.GetEndpoint()?.Metadata.GetMetadata<Operation>()?.Request is null)
            await next(context);
        else if (await bodies.Run(context, next) is { } busy)
            await Problems.From(new Refused(busy)).ExecuteAsync(context);
    }

    /// <summary>Maps the API routes shared by all listeners.</summary>
    /// <param name="isOpen">Whether any local user can reach the listener. If so, expensive routes are omitted.</param>
    public static void Map(IEndpointRouteBuilder app, NodeFacts facts, bool isOpen)
    {
        NetworkApi.Map(app, facts.Node);
        EndpointApi.Map(app, facts.Node);
        NodeApi.Map(app, facts, isOpen);
        BgpApi.Map(app, facts);
        AccessApi.Map(app, facts.Node);
        EventApi.Map(app, facts.Node);
        JournalApi.Map(app, facts.Settings.JournalPath);
    }
}
