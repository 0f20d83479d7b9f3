using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using IpvlanActors.Api;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace IpvlanActors.Tests.Unit.Ctl;

/// <summary>A fake node API on a Unix socket that records requests and returns configured responses.</summary>
internal sealed class FakeNode : IAsyncDisposable
{
    private readonly WebApplication _http;
    private readonly ConcurrentQueue<(string Request, string Body)> _requests = new();
    private readonly Dictionary<string, RequestDelegate> _handlers = [];

    private FakeNode(WebApplication http) => _http = http;

    public string Socket { get; private init; } = "";

    /// <summary>The method, raw target and body of each request received.</summary>
    public IReadOnlyList<(string Request, string Body)> Requests => [.. _requests];

    /// <summary>Receives the requests that have no configured response, with their bodies.</summary>
    public Func<HttpContext, string, Task>? Fallback { get; set; }

    public static async Task<FakeNode> Start()
    {
        var socket = Path.Combine(Path.GetTempPath(), $"ctl-{Path.GetRandomFileName()}");
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore();
        builder.WebHost.ConfigureKestrel(kestrel =>
            kestrel.ListenUnixSocket(socket, l => l.Protocols = HttpProtocols.Http1)
        );
        var node = new FakeNode(builder.Build()) { Socket = socket };
        node._http.Run(node.HandleRequest);
        await node._http.StartAsync();
        return node;
    }

    public FakeNode On(string request, RequestDelegate handler)
    {
        _handlers[request] = handler;
        return this;
    }

    public FakeNode On(string request, string body, int status = 200, string type = "application/json") =>
        On(request, context =>
        {
            context.Response.StatusCode = status;
            context.Response.ContentType = type;
            return context.Response.WriteAsync(body);
        });

    public FakeNode On<T>(string request, T body, Func<ContractJson, JsonTypeInfo<T>> type) =>
        On(request, JsonSerializer.Serialize(body, type(ContractJson.Default)));

    public FakeNode OnNoContent(string request) => On(request, context =>
        {
            context.Response.StatusCode = StatusCodes.Status204NoContent;
            return Task.CompletedTask;
        });

    public FakeNode Refuse(string request, int status, params ProblemReason[] reasons) =>
        On(
            request,
            JsonSerializer.Serialize(new Problem("Refused", status, reasons), ContractJson.Default.Problem),
            status,
            "application/problem+json"
        );

    public async ValueTask DisposeAsync() => await _http.DisposeAsync();

    private async Task HandleRequest(HttpContext context)
    {
        using var reader = new StreamReader(context.Request.Body);
        var request = $"{context.Request.Method} {context.Features.Get<IHttpRequestFeature>()!.RawTarget}";
        var body = await reader.ReadToEndAsync();
        _requests.Enqueue((request, body));
        if (_handlers.TryGetValue(request, out var handler))
            await handler(context);
        else if (Fallback is not null)
            await Fallback(context, body);
        else
            context.Response.StatusCode = StatusCodes.Status404NotFound;
    }
}
