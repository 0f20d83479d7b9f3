using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using System.Text.RegularExpressions;

namespace IpvlanActors.Daemon.Http;

/// <summary>
/// Describes malformed requests in terms of the API. The framework's messages name .NET types and handler parameters,
/// and its exceptions have no error codes, so the cases are recognized by their text.
/// </summary>
internal static partial class RequestErrors
{
    private const string SchemaHint = "See 'GET /v1/openapi.json' for the schema.";

    public static string Describe(HttpRequest request, Exception error)
    {
        if ((error as JsonException ?? error.InnerException) is JsonException json)
            return DescribeJson(json, Operation.GetRequestType(request.HttpContext.GetEndpoint()));
        if (MissingBody().IsMatch(error.Message))
            return $"the body is empty or null, but must be a JSON object. {SchemaHint}";
        return error is BadHttpRequestException { StatusCode: StatusCodes.Status408RequestTimeout }
            ? "timed out reading the body."
            : "the HTTP message is incomplete or malformed.";
    }

    /// <summary>
    /// Describes the first query parameter that does not match its documented type, or returns null if all match. The
    /// generated request binder responds to such a parameter with status 400 and no exception.
    /// </summary>
    public static string? DescribeInvalidParameter(HttpRequest request)
    {
        foreach (var parameter in GetOperation(request)?.Parameters ?? [])
        {
            var value = request.Query[parameter.Name].ToString();
            var isValid = parameter.Type switch
            {
                "integer" => long.TryParse(value, CultureInfo.InvariantCulture, out _),
                "boolean" => bool.TryParse(value, out _),
                _ => true,
            };
            if (!isValid && value.Length > 0)
                return $"parameter '{parameter.Name}' has an invalid value '{value}'. {SchemaHint}";
        }

        return null;
    }

    private static Operation? GetOperation(HttpRequest request) =>
        request.HttpContext.GetEndpoint()?.Metadata.GetMetadata<Operation>();

    private static string DescribeJson(JsonException error, Type? bodyType)
    {
        // Errors without a position come from the handlers' own validation and already name the field.
        if (error is OptionTypeException || error.LineNumber is not { } line)
            return error.Message;

        var position = $"line {line + 1}, column {error.BytePositionInLine + 1}";
        var path = error.Path?.TrimStart('$').TrimStart('.') ?? "";
        if (error.InnerException is JsonException)
        {
            return path.Length == 0
                ? $"the body is not valid JSON ({position})."
                : $"the body is not valid JSON near field '{path}' ({position}).";
        }

        if (UnknownField().Match(error.Message) is { Success: true } unknown)
            return $"unknown field '{unknown.Groups[1].Value}' ({position}). {SchemaHint}";
        return path.Length == 0
            ? $"the body must be a JSON object ({position}). {SchemaHint}"
            : $"field '{path}' {DescribeMismatch(FindFieldType(bodyType, path))} ({position}). {SchemaHint}";
    }

    private static string DescribeMismatch(JsonTypeInfo? expected) =>
        expected switch
        {
            JsonTypeInfo<string> => "must be a string",
            JsonTypeInfo<bool> or JsonTypeInfo<bool?> => "must be true or false",
            JsonTypeInfo<long> or JsonTypeInfo<long?> => "must be a 64-bit integer",
            { Kind: JsonTypeInfoKind.Enumerable } => "must be an array",
            { Kind: JsonTypeInfoKind.Object or JsonTypeInfoKind.Dictionary } => "must be an object",
            _ => "has the wrong type",
        };

    /// <summary>
    /// Returns the type of the field at a JSON path in the request body. JsonException cannot supply it, because for a
    /// constructor parameter it names the enclosing type.
    /// </summary>
    private static JsonTypeInfo? FindFieldType(Type? bodyType, string path)
    {
        var current = GetTypeInfo(bodyType);
        foreach (var segment in path.Split('.', '['))
        {
            if (current is null or { Kind: JsonTypeInfoKind.None })
                break;
            var field = current.Properties.FirstOrDefault(p =>
                p.Name.Equals(segment, StringComparison.OrdinalIgnoreCase)
            );
            current = GetTypeInfo(field?.PropertyType ?? current.ElementType);
        }

        return current;
    }

    private static JsonTypeInfo? GetTypeInfo(Type? type) =>
        type is null ? null : ContractJson.Default.GetTypeInfo(type);

    [GeneratedRegex("^The JSON property '(.*)' could not be mapped", RegexOptions.Singleline)]
    private static partial Regex UnknownField();

    [GeneratedRegex("no body was provided|was not provided from body")]
    private static partial Regex MissingBody();
}
