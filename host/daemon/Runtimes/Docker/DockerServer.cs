using System.Text;
using System.Text.Json.Nodes;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Daemon.Machine;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace IpvlanActors.Daemon.Runtimes.Docker;

/// <summary>The services that handle plugin requests once the node is ready.</summary>
internal sealed record DockerService(DockerPlugin Plugin, ILoggingAdapter Log);

/// <summary>
/// Serves the plugin on a root-only socket. dockerd sends POST requests without a content type, some without a body,
/// and parses every response as JSON regardless of its content type.
/// </summary>
internal static class DockerServer
{
    private const UnixFileMode OwnerOnlyMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const string ContentType = "application/vnd.docker.plugins.v1.2+json";

    /// <summary>dockerd sends about 110 bytes for each port of a published range.</summary>
    private const long MaxBody = BodyBudget.MaxTotalForLarge;

    /// <param name="service">Requests wait for it. It is cancelled if the node fails to start.</param>
    /// <param name="called">Is completed by the first request, before that waits for the service.</param>
    public static async Task<WebApplication> Start(
        DockerSettings settings,
        TaskCompletionSource<DockerService> service,
        TaskCompletionSource? called = null
    )
    {
        SocketPath.Prepare(settings.Socket);
        var builder = MinimalWebHost.CreateBuilder();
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
            called?.TrySetResult();
            await Task.WhenAny(service.Task).WaitAsync(context.RequestAborted);
            if (service.Task.IsCanceled)
            {
                // dockerd ignores an error in the reply to Plugin.Activate unless the status is one too.
                var refusal = new Refusal(RefusalCodes.Busy, "ipvland failed to start. Its log has the cause.");
                await Respond(context, StatusCodes.Status503ServiceUnavailable, DockerJson.Failure([refusal]));
                return;
            }

            var (plugin, log) = await service.Task;
            await HandleRequest(context, bodies, plugin, log);
        });
        await app.StartAsync();
        File.SetUnixFileMode(settings.Socket, OwnerOnlyMode);
        return app;
    }

    private static async Task HandleRequest(
        HttpContext context,
        BodyBudget bodies,
        DockerPlugin plugin,
        ILoggingAdapter log
    )
    {
        var method = context.Request.Path.Value?.TrimStart('/') ?? "";
        JsonObject? response = null;
        try
        {
            var busy = await bodies.Run(context, async c =>
                response = await InvokePlugin(plugin, method, await ReadBody(c), log)
            );
            if (busy is not null)
                response = DockerJson.Failure([busy]);
        }
        catch (Microsoft.AspNetCore.Http.BadHttpRequestException e)
            when (e.StatusCode == StatusCodes.Status413PayloadTooLarge)
        {
            response = DockerJson.Failure(
                $"{method}: the request exceeds the limit of {MaxBody} bytes. Use fewer options, labels or ports on "
                    + "the container or network."
            );
        }

        var status = response is null ? StatusCodes.Status404NotFound : StatusCodes.Status200OK;
        await Respond(context, status, response ?? DockerJson.Failure($"ipvland does not implement {method}."));
    }

    private static async Task Respond(HttpContext context, int status, JsonObject response)
    {
        context.Response.StatusCode = status;
        context.Response.ContentType = ContentType;
        var body = Encoding.UTF8.GetBytes(response.ToJsonString());
        context.Response.ContentLength = body.Length; // A chunked response would need a second write.
        await context.Response.Body.WriteAsync(body, CancellationToken.None);
    }

    private static async Task<string> ReadBody(HttpContext context)
    {
        using var reader = new StreamReader(context.Request.Body, Encoding.UTF8);
        return await reader.ReadToEndAsync(context.RequestAborted);
    }

    private static async Task<JsonObject?> InvokePlugin(
        DockerPlugin plugin,
        string method,
        string body,
        ILoggingAdapter log
    )
    {
        try
        {
            return await plugin.Handle(method, body);
        }
        catch (Exception e)
        {
            return DockerJson.Failure([Faults.ToRefusal(log, e, method, isMutating: true)]);
        }
    }
}
