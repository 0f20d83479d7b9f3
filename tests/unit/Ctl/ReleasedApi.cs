using System.Collections.Concurrent;
using System.IO.Compression;
using System.Text.Json.Nodes;
using IpvlanActors.Api;
using IpvlanActors.Tests.Unit.Support;
using Microsoft.AspNetCore.Http;

namespace IpvlanActors.Tests.Unit.Ctl;

/// <summary>
/// Imitates a 1.2 daemon (commit 849d3a2b) from its OpenAPI document. It rejects the routes and fields that the release
/// lacks, and its replies have only the release's fields.
/// </summary>
internal sealed class ReleasedApi
{
    private static readonly string Folder = Path.Combine(Repository.Root, "tests", "unit", "Ctl", "Released");

    private readonly JsonNode _document = ReadDocument();

    /// <summary>The examples in the release's command reference.</summary>
    public static IEnumerable<string> Examples => File.ReadLines(Path.Combine(Folder, "examples.txt"));

    /// <summary>The parts of requests that the release would have rejected or ignored.</summary>
    public ConcurrentQueue<string> Unsupported { get; } = new();

    /// <returns>The names of a type's fields, or null if the release lacks the type.</returns>
    public IEnumerable<string>? GetFields(string type) =>
        _document["components"]!["schemas"]![type]?["properties"]!.AsObject().Select(p => p.Key);

    public async Task<FakeNode> Start()
    {
        var node = await FakeNode.Start();
        node.Fallback = Serve;
        return node;
    }

    private static JsonNode ReadDocument()
    {
        var file = Path.Combine(Folder, "openapi.json.gz");
        using var stream = new GZipStream(File.OpenRead(file), CompressionMode.Decompress);
        return JsonNode.Parse(stream)!;
    }

    private Task Serve(HttpContext http, string body)
    {
        var (request, route) = (http.Request, $"{http.Request.Method} {http.Request.Path}");
        if (FindOperation(request) is not { } operation)
            return Refuse(http, 404, "request-unknown", $"API route {route} not found.");
        var parameters = (operation["parameters"]?.AsArray() ?? []).Select(p => (string)p!["name"]!);
        foreach (var name in request.Query.Keys.Except(parameters))
            Unsupported.Enqueue($"{route} ignores the parameter '{name}'");
        var json = body.Length == 0 ? null : JsonNode.Parse(body);
        if (FindUnknownFields(json, GetSchema(operation["requestBody"])).FirstOrDefault() is { } field)
            return Refuse(http, 400, "request-invalid", $"invalid request: unknown field '{field}' (line 1).");

        // The document describes this body only in words.
        if (
            request.Path.StartsWithSegments("/v1/access/revoked")
            && request.Headers["Prefer"] == "return=representation"
        )
        {
            return http.Response.WriteAsync("""{"holder":"x","pendingHosts":[]}""");
        }

        var (status, response) = operation["responses"]!.AsObject().First();
        http.Response.StatusCode = int.Parse(status, System.Globalization.CultureInfo.InvariantCulture);
        return GetSchema(response) is { } schema
            ? http.Response.WriteAsync(CreateSample(schema).ToJsonString())
            : Task.CompletedTask;
    }

    private Task Refuse(HttpContext http, int status, string code, string text)
    {
        Unsupported.Enqueue($"{http.Request.Method} {http.Request.Path}: {text}");
        http.Response.StatusCode = status;
        return http.Response.WriteAsJsonAsync(new("Refused", status, [new(code, text)]), ContractJson.Default.Problem);
    }

    private JsonNode? FindOperation(HttpRequest request)
    {
        var actual = request.Path.Value!.Split('/');
        return _document["paths"]!
            .AsObject()
            .Where(path =>
                path.Key.Split('/') is var template
                && template.Length == actual.Length
                && template.Index().All(p => p.Item == actual[p.Index] || p.Item.StartsWith('{'))
            )
            .Select(path => path.Value![request.Method.ToLowerInvariant()])
            .FirstOrDefault(operation => operation is not null);
    }

    private static JsonNode? GetSchema(JsonNode? message) => message?["content"]?["application/json"]?["schema"];

    private JsonNode Resolve(JsonNode schema) =>
        (string?)schema["$ref"] is { } path ? _document["components"]!["schemas"]![path.Split('/')[^1]]! : schema;

    private IEnumerable<string> FindUnknownFields(JsonNode? value, JsonNode? schema) =>
        (value, schema is null ? new JsonObject { ["properties"] = new JsonObject() } : Resolve(schema)) switch
        {
            (JsonArray items, var array) => items.SelectMany(item => FindUnknownFields(item, array["items"])),
            (JsonObject fields, var type) when type["properties"] is { } known => fields.SelectMany(field =>
                known[field.Key] is { } property ? FindUnknownFields(field.Value, property) : [field.Key]
            ),
            _ => [],
        };

    private JsonNode CreateSample(JsonNode reference, string field = "")
    {
        var schema = Resolve(reference);
        return (string?)(schema["type"] is JsonArray types ? types[0] : schema["type"]) switch
        {
            "object" => new JsonObject(
                (schema["properties"]?.AsObject() ?? []).Select(p =>
                    KeyValuePair.Create(p.Key, (JsonNode?)CreateSample(p.Value!, p.Key))
                )
            ),
            "array" => new JsonArray(CreateSample(schema["items"]!, field)),
            "boolean" => true,
            "integer" or "number" => 1,
            _ when (string?)schema["format"] == "date-time" => "2026-01-01T00:00:00Z",
            _ when field is "subnets" or "ipRanges" => "10.1.0.0/24",
            _ => field == "gateways" ? "10.1.0.1" : "x",
        };
    }
}
