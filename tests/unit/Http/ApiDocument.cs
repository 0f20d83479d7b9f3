using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Schema;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using IpvlanActors.Api;
using IpvlanActors.Daemon.Http;
using IpvlanActors.Domain.Listings;
using IpvlanActors.Domain.Networks;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;

namespace IpvlanActors.Tests.Unit.Http;

/// <summary>Generates the OpenAPI document from route metadata, contract types and their XML comments.</summary>
internal sealed partial class ApiDocument
{
    /// <summary>One type from each namespace whose types get a schema.</summary>
    private static readonly Type[] ApiTypes = [typeof(Problem), typeof(NetworkSummary)];

    private static readonly JsonSerializerOptions Readable = new()
    {
        WriteIndented = true,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };
    private readonly SortedDictionary<string, JsonNode> _schemas = [with(StringComparer.Ordinal)];
    private readonly Dictionary<string, XElement> _comments;

    private ApiDocument() =>
        _comments = ApiTypes
            .Select(t => XDocument.Load(Path.ChangeExtension(t.Assembly.Location, "xml")))
            .Descendants("member")
            .DistinctBy(m => m.Attribute("name")!.Value) // source generators add the same helpers to each assembly
            .ToDictionary(m => m.Attribute("name")!.Value);

    public static IEnumerable<RouteEndpoint> Routes(WebApplication app) =>
        ((IEndpointRouteBuilder)app)
            .DataSources.SelectMany(s => s.Endpoints)
            .OfType<RouteEndpoint>()
            .Where(r =>
                r.Metadata.GetMetadata<IExcludeFromDescriptionMetadata>() is not { ExcludeFromDescription: true }
            ); // HTML pages are not part of the API

    public static string Generate(WebApplication app) => new ApiDocument().Write(Routes(app));

    private string Write(IEnumerable<RouteEndpoint> routes)
    {
        var paths = new SortedDictionary<string, JsonObject>(StringComparer.Ordinal);
        foreach (var route in routes)
        {
            var path = route.RoutePattern.RawText!;
            if (!paths.TryGetValue(path, out var methods))
                paths[path] = methods = [];
            foreach (var method in route.Metadata.GetRequiredMetadata<HttpMethodMetadata>().HttpMethods)
                methods[method.ToLowerInvariant()] = Operation(route, route.Metadata.GetRequiredMetadata<Operation>());
        }

        var problem = new JsonObject
        {
            ["description"] = "The request failed. The body is an RFC 9457 problem with stable error codes.",
            ["content"] = Content("application/problem+json", typeof(Problem)),
        };
        return new JsonObject
            {
                ["openapi"] = "3.1.1",
                ["info"] = new JsonObject
                {
                    ["title"] = "ipvland",
                    ["version"] = "1",
                    ["description"] =
                        "Manages a host's networks, endpoints and routes. Root can use the Unix socket; TCP requires "
                        + "a token or a client certificate. New versions may add fields but never remove them.",
                },
                ["security"] = new JsonArray(new JsonObject(), Requirement("token"), Requirement("certificate")),
                ["paths"] = Ordered(paths.Select(p => KeyValuePair.Create(p.Key, (JsonNode)p.Value))),
                ["components"] = new JsonObject
                {
                    ["responses"] = new JsonObject { ["Problem"] = problem },
                    ["schemas"] = Ordered(_schemas),
                    ["securitySchemes"] = new JsonObject
                    {
                        ["token"] = new JsonObject { ["type"] = "http", ["scheme"] = "bearer" },
                        ["certificate"] = new JsonObject { ["type"] = "mutualTLS" },
                    },
                },
            }.ToJsonString(Readable) + "\n";
    }

    private JsonObject Operation(RouteEndpoint route, Operation operation)
    {
        var parameters = new JsonArray();
        foreach (var part in route.RoutePattern.Parameters)
            parameters.Add(Parameter(part.Name, "path", "", "string", required: true));
        foreach (var parameter in operation.Parameters)
        {
            parameters.Add(
                Parameter(parameter.Name, parameter.In, parameter.Description, parameter.Type, required: false)
            );
        }
        foreach (var message in operation.MessageTypes)
            Schema(message);
        var reply = new JsonObject
        {
            ["description"] =
                operation.ResponseType is not null && Comment(operation.ResponseType) is { Length: > 0 } comment
                    ? comment
                    : "OK.",
        };
        if (operation.ResponseType is not null)
            reply["content"] = Content(operation.MediaType, operation.ResponseType);
        var json = new JsonObject { ["summary"] = operation.Summary };
        if (parameters.Count > 0)
            json["parameters"] = parameters;
        if (IpvlanActors.Daemon.Http.Operation.GetRequestType(route) is { } requestType)
        {
            json["requestBody"] = new JsonObject
            {
                ["required"] = true,
                ["content"] = Content("application/json", requestType),
            };
        }

        json["responses"] = new JsonObject
        {
            [$"{operation.Status}"] = reply,
            ["default"] = new JsonObject { ["$ref"] = "#/components/responses/Problem" },
        };
        return json;
    }

    private static JsonObject Parameter(string name, string where, string description, string type, bool required)
    {
        var json = new JsonObject { ["name"] = name, ["in"] = where };
        if (description.Length > 0)
            json["description"] = description;
        if (required)
            json["required"] = true;
        json["schema"] = new JsonObject { ["type"] = type };
        return json;
    }

    private JsonObject Content(string media, Type type) =>
        new() { [media] = new JsonObject { ["schema"] = Schema(type) } };

    private JsonNode Schema(Type type)
    {
        if (type.IsGenericType && type.GetGenericTypeDefinition() == typeof(IReadOnlyList<>))
            return new JsonObject { ["type"] = "array", ["items"] = Schema(type.GetGenericArguments()[0]) };
        if (!IsApiType(type))
            return new JsonObject { ["type"] = "string" };
        if (!_schemas.ContainsKey(type.Name))
        {
            _schemas[type.Name] = new JsonObject();
            _schemas[type.Name] = ContractJson.Default.Options.GetJsonSchemaAsNode(
                type,
                new JsonSchemaExporterOptions
                {
                    TreatNullObliviousAsNonNullable = true,
                    TransformSchemaNode = (context, schema) => Transform(type, context, schema),
                }
            );
        }

        return new JsonObject { ["$ref"] = $"#/components/schemas/{type.Name}" };
    }

    private JsonNode Transform(Type owner, JsonSchemaExporterContext context, JsonNode schema)
    {
        var type = context.TypeInfo.Type;
        if (context.Path.Length > 0 && IsApiType(type))
            return Schema(type);
        if (schema is not JsonObject json)
            return new JsonObject(); // any value; not all tools support the schema "true"
        var text =
            context.Path.Length == 0 ? Comment(type)
            : context.PropertyInfo is { } property ? Comment(owner, property.Name)
            : "";
        if (text.Length > 0)
            json.Insert(0, "description", text);
        if (owner == typeof(CreateNetworkRequest) && context.PropertyInfo?.Name == "options")
            DescribeOptions(json);
        return json;
    }

    private static bool IsApiType(Type type) => ApiTypes.Any(t => t.Namespace == type.Namespace);

    private static void DescribeOptions(JsonObject json)
    {
        var perHost = NetworkOptions.ParentAt;
        json["properties"] = new JsonObject(
            NetworkOptions.All.Where(o => o != perHost).Select(o => KeyValuePair.Create(o.Key, Text(o)))
        );
        json["patternProperties"] = new JsonObject { ["^parent@.+$"] = Text(perHost) };

        static JsonNode? Text(NetworkOption option) =>
            new JsonObject { ["description"] = $"{option.Usage}. {option.Description}", ["type"] = "string" };
    }

    private string Comment(Type type) =>
        _comments.TryGetValue($"T:{type.FullName}", out var member) ? Text(member.Element("summary")) : "";

    private string Comment(Type owner, string jsonName)
    {
        var name = char.ToUpperInvariant(jsonName[0]) + jsonName[1..];
        return
            _comments.TryGetValue($"P:{owner.FullName}.{name}", out var member) && member.Element("summary") is { } own
            ? Text(own)
            : Text(
                _comments
                    .GetValueOrDefault($"T:{owner.FullName}")
                    ?.Elements("param")
                    .FirstOrDefault(p => p.Attribute("name")!.Value == name)
            );
    }

    private static string Text(XElement? comment)
    {
        if (comment is null)
            return "";
        foreach (var reference in comment.Descendants("see").Concat(comment.Descendants("paramref")).ToList())
        {
            reference.ReplaceWith(
                (reference.Attribute("cref")?.Value ?? reference.Attribute("name")!.Value).Split('.')[^1]
            );
        }

        return Whitespace().Replace(comment.Value, " ").Trim();
    }

    private static JsonObject Requirement(string scheme) => new() { [scheme] = new JsonArray() };

    private static JsonObject Ordered(IEnumerable<KeyValuePair<string, JsonNode>> all) =>
        new(all.Select(a => KeyValuePair.Create(a.Key, (JsonNode?)a.Value)));

    [GeneratedRegex(@"\s+")]
    private static partial Regex Whitespace();
}
