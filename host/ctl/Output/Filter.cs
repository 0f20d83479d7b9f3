using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace IpvlanActors.Ctl.Output;

/// <summary>
/// Implements Docker's --filter key=value. All keys and all labels must match. Several values for any other key are
/// alternatives.
/// </summary>
internal sealed class Filter
{
    /// <summary>Fields that allow a partial match.</summary>
    private static readonly string[] Loose =
    [
        "id",
        "name",
        "driver",
        "reason",
        "why",
        "text",
        "askedBy",
        "at",
        "since",
    ];

    private readonly ILookup<string, string> _wanted;

    private Filter(IEnumerable<(string Field, string Value)> wanted) =>
        _wanted = wanted.ToLookup(w => w.Field, w => w.Value);

    /// <summary>Builds a filter from expressions that have already been validated.</summary>
    public static Filter Of(IEnumerable<string> typed, JsonTypeInfo type) =>
        new(typed.Select(Pair).Select(p => (Field(p.Key, type)!.Name, p.Value)));

    /// <summary>Returns the filter keys. List fields use the singular, such as subnet or label.</summary>
    private static IReadOnlyList<string> Keys(JsonTypeInfo type) => [.. type.Properties.Select(Key)];

    /// <param name="words">Returns a field's allowed values if they form a fixed set.</param>
    /// <returns>An error with the input, the rule and the alternatives, or null if the filter is valid.</returns>
    public static string? Wrong(string typed, JsonTypeInfo type, Func<string, IReadOnlyList<string>> words)
    {
        var (key, value) = Pair(typed);
        if (Field(key, type) is not { } field)
            return $"unknown key in '{typed}'. Valid keys: {string.Join(", ", Keys(type))}";
        if (value.Length == 0)
            return $"'{typed}' has no value. Use {Key(field)}=VALUE";
        if (field.PropertyType == typeof(bool))
            return Truth(value) is null ? $"'{typed}' must be {Key(field)}=yes or {Key(field)}=no" : null;
        if (field.PropertyType == typeof(int) || field.PropertyType == typeof(long))
        {
            return long.TryParse(value, CultureInfo.InvariantCulture, out _)
                ? null
                : $"'{typed}' requires a number, such as {Key(field)}=0";
        }

        return words(field.Name) is { Count: > 0 } known && !known.Contains(value, StringComparer.OrdinalIgnoreCase)
            ? $"'{typed}': {Key(field)} must be one of {string.Join(", ", known)}"
            : null;
    }

    public bool Takes(JsonElement row) => _wanted.All(w => Fits(w.Key, JsonFields.Value(row, w.Key), w));

    private static bool Fits(string field, JsonElement value, IEnumerable<string> wanted) =>
        value.ValueKind switch
        {
            JsonValueKind.Object => wanted.All(w =>
                Pair(w) is var (key, text)
                && value.TryGetProperty(key, out var there)
                && (key.Length == w.Length || there.GetString() == text)
            ),
            JsonValueKind.Array => value.EnumerateArray().Any(v => wanted.Contains(JsonFields.Text(v))),
            JsonValueKind.True or JsonValueKind.False => wanted.Any(w => Truth(w) == value.GetBoolean()),
            _ when Loose.Contains(field) => wanted.Any(w =>
                JsonFields.Text(value).Contains(w, StringComparison.OrdinalIgnoreCase)
            ),
            _ => wanted.Contains(JsonFields.Text(value), StringComparer.OrdinalIgnoreCase),
        };

    private static JsonPropertyInfo? Field(string key, JsonTypeInfo type) =>
        JsonFields.Property(key, type)
        ?? type.Properties.FirstOrDefault(p => Key(p).Equals(key, StringComparison.OrdinalIgnoreCase));

    public static string Key(JsonPropertyInfo field) =>
        field.PropertyType == typeof(string) || field.PropertyType.IsValueType || !field.Name.EndsWith('s') ? field.Name
        : field.Name.EndsWith("sses", StringComparison.Ordinal) ? field.Name[..^2]
        : field.Name[..^1];

    private static bool? Truth(string text) =>
        text.ToLowerInvariant() switch
        {
            "true" or "yes" or "1" => true,
            "false" or "no" or "0" => false,
            _ => null,
        };

    private static (string Key, string Value) Pair(string text) =>
        text.IndexOf('=', StringComparison.Ordinal) is >= 0 and var at ? (text[..at], text[(at + 1)..]) : (text, "");
}
