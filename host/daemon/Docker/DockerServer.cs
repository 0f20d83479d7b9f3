using System.Text;
using System.Text.Json.Nodes;
using Akka.Event;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Machine;
using IpvlanActors.Runtime;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace IpvlanActors.Daemon.Docker;

/// <summary>The services that handle plugin requests once the node is ready.</summary>
internal sealed record DockerService(DockerPlugin Plugin, ILoggingAdapter Log);

/// <summary>
/// Serves the plugin on a root-only socket. dockerd sends POST requests without a content type, some without a body,
/// and parses every response as JSON regardless of its content type.
/// </summary>
internal static class DockerServer
{
    private const UnixFileMode OnlyRoot = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const string ContentType = "application/vnd.docker.plugins.v1.2+json";
    private const long MaxBody = ApiServer.MaxBody;

    /// <param name="service">Completes when the node is ready. Earlier requests wait for it.</param>
    public static async Task<WebApplication> Start(DockerSettings settings, TaskCompletionSource<DockerService> service)
    {
        SocketPath.Clear(settings.Socket);
        var builder = BareWeb.New();
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            kestrel.Limits.MaxRequestBodySize = MaxBody;
            kestrel.AddServerHeader = false;
            kestrel.ListenUnixSocket(settings.Socket, o => o.Protocols = HttpProtocols.Http1);
        });
        var app = builder.Build();
        var bodies = app.Services.GetRequiredService<BodyBudget>();
        app.Run(async context =>
        {
            var (plugin, log) = await service.Task.WaitAsync(context.RequestAborted);
            await Answer(context, bodies, plugin, log);
        });
        await app.StartAsync();
        File.SetUnixFileMode(settings.Socket, OnlyRoot);
        return app;
    }

    private static async Task Answer(HttpContext context, BodyBudget bodies, DockerPlugin plugin, ILoggingAdapter log)
    {
        var method = context.Request.Path.Value?.TrimStart('/') ?? "";
        JsonObject? answer = null;
        try
        {
            var busy = await bodies.Run(context, async c => answer = await Safely(plugin, method, await Body(c), log));
            if (busy is not null)
                answer = DockerJson.Failure([busy]);
        }
        catch (Microsoft.AspNetCore.Http.BadHttpRequestException e)
            when (e.StatusCode == StatusCodes.Status413PayloadTooLarge)
        {
            answer = DockerJson.Failure(
                $"{method}: the request exceeds the limit of {MaxBody} bytes. Use fewer options, labels or ports on "
                    + "the container or network."
            );
        }

        context.Response.StatusCode = answer is null ? StatusCodes.Status404NotFound : StatusCodes.Status200OK;
        context.Response.ContentType = ContentType;
        await context.Response.WriteAsync(
            (answer ?? DockerJson.Failure($"ipvland does not implement {method}.")).ToJsonString(),
            CancellationToken.None
        );
    }

    private static async Task<string> Body(HttpContext context)
    {
        using var reader = new StreamReader(context.Request.Body, Encoding.UTF8);
        return await reader.ReadToEndAsync(context.RequestAborted);
    }

    private static async Task<JsonObject?> Safely(DockerPlugin plugin, string method, string body, ILoggingAdapter log)
    {
        try
        {
            return await plugin.Answer(method, body);
        }
        catch (Exception e)
        {
            return DockerJson.Failure([Faults.Refuse(log, e, method, changes: true)]);
        }
    }
}
