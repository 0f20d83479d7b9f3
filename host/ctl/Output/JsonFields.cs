using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace IpvlanActors.Ctl.Output;

/// <summary>
/// Exposes a response's JSON properties to --format and --filter, so new properties need no code here. Uses the
/// contract's source-generated metadata, because reflection is unavailable with Native AOT.
/// </summary>
internal static class JsonFields
{
    public static IReadOnlyList<string> GetNames(JsonTypeInfo type) => [.. type.Properties.Select(p => p.Name)];

    /// <summary>Resolves a field path case-insensitively, so that Docker's .ID matches id.</summary>
    /// <returns>The JSON property names, outermost first, or an error.</returns>
    public static (string[] Path, string? Wrong) Find(IEnumerable<string> input, JsonTypeInfo type)
    {
        var path = new List<string>();
        foreach (var segment in input)
        {
            if (type.Kind == JsonTypeInfoKind.Dictionary || type.Type == typeof(JsonElement))
            {
                path.Add(segment); // Any key is valid.
                continue;
            }

            if (type.Kind != JsonTypeInfoKind.Object)
                return ([], $"'{path[^1]}' has no nested fields. Use {{{{json .{string.Join('.', path)}}}}}");
            if (FindProperty(segment, type) is not { } property)
                return ([], $"unknown field '{segment}'. Valid fields: {string.Join(", ", GetNames(type))}");
            path.Add(property.Name);
            type = type.Options.GetTypeInfo(property.PropertyType);
        }

        return ([.. path], null);
    }

    public static JsonPropertyInfo? FindProperty(string name, JsonTypeInfo type) =>
        type.Properties.FirstOrDefault(p => p.Name.Equals(name, StringComparison.OrdinalIgnoreCase));

    /// <summary>Returns the value at a path, or Undefined if a node of another version omits it.</summary>
    public static JsonElement GetValue(JsonElement row, params ReadOnlySpan<string> path)
    {
        foreach (var name in path)
        {
            if (row.ValueKind != JsonValueKind.Object || !row.TryGetProperty(name, out row))
                return default;
        }

        return row;
    }

    /// <summary>Formats a table cell, with Booleans as yes or no and IDs optionally shortened.</summary>
    public static string FormatCell(JsonElement row, bool noTruncate, params ReadOnlySpan<string> path) =>
        GetValue(row, path) switch
        {
            { ValueKind: JsonValueKind.True } => "yes",
            { ValueKind: JsonValueKind.False } => "no",
            var id when !noTruncate && path is [.., "id" or "networkId" or "hostId" or "endpointId"] => Table.ShortenId(
                Format(id)
            ),
            var other => Format(other),
        };

    /// <summary>Formats a value for display. Lists are comma-separated and nested values are printed as JSON.</summary>
    public static string Format(JsonElement value) =>
        value.ValueKind switch
        {
            JsonValueKind.Undefined or JsonValueKind.Null => "",
            JsonValueKind.String => value.GetString()!,
            JsonValueKind.True => "true",
            JsonValueKind.False => "false",
            JsonValueKind.Array when value.EnumerateArray().All(IsScalar) => string.Join(
                ',',
                value.EnumerateArray().Select(Format)
            ),
            JsonValueKind.Object when value.EnumerateObject().All(p => IsScalar(p.Value)) => string.Join(
                ',',
                value.EnumerateObject().Select(p => $"{p.Name}={Format(p.Value)}")
            ),
            _ => JsonText.FormatCompact(value),
        };

    private static bool IsScalar(JsonElement value) =>
        value.ValueKind is not (JsonValueKind.Array or JsonValueKind.Object);
}
