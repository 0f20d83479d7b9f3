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
    private static readonly string[] SubstringFields =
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

    private readonly ILookup<string, string> _criteria;

    private Filter(IEnumerable<(string Field, string Value)> criteria) =>
        _criteria = criteria.ToLookup(w => w.Field, w => w.Value);

    /// <summary>Builds a filter from expressions that have already been validated.</summary>
    public static Filter Parse(IEnumerable<string> input, JsonTypeInfo type) =>
        new(input.Select(ParsePair).Select(p => (Field(p.Key, type)!.Name, p.Value)));

    /// <summary>Returns the filter keys. List fields use the singular, such as subnet or label.</summary>
    private static IReadOnlyList<string> GetKeys(JsonTypeInfo type) => [.. type.Properties.Select(Key)];

    /// <param name="getAllowedValues">Returns a field's allowed values if they form a fixed set.</param>
    /// <returns>An error with the input, the rule and the alternatives, or null if the filter is valid.</returns>
    public static string? Validate(
        string input,
        JsonTypeInfo type,
        Func<string, IReadOnlyList<string>> getAllowedValues
    )
    {
        var (key, value) = ParsePair(input);
        if (Field(key, type) is not { } field)
            return $"unknown key in '{input}'. Valid keys: {string.Join(", ", GetKeys(type))}";
        if (value.Length == 0)
            return $"'{input}' has no value. Use {Key(field)}=VALUE";
        if (field.PropertyType == typeof(bool))
            return BooleanText.Parse(value) is null ? $"'{input}' must be {Key(field)}=yes or {Key(field)}=no" : null;
        if (field.PropertyType == typeof(int) || field.PropertyType == typeof(long))
        {
            return long.TryParse(value, CultureInfo.InvariantCulture, out _)
                ? null
                : $"'{input}' requires a number, such as {Key(field)}=0";
        }

        return
            getAllowedValues(field.Name) is { Count: > 0 } known
            && !known.Contains(value, StringComparer.OrdinalIgnoreCase)
            ? $"'{input}': {Key(field)} must be one of {string.Join(", ", known)}"
            : null;
    }

    public bool Matches(JsonElement row) => _criteria.All(w => MatchesField(w.Key, JsonFields.GetValue(row, w.Key), w));

    private static bool MatchesField(string field, JsonElement value, IEnumerable<string> criteria) =>
        value.ValueKind switch
        {
            JsonValueKind.Object => criteria.All(w =>
                ParsePair(w) is var (key, text)
                && value.TryGetProperty(key, out var actual)
                && (key.Length == w.Length || actual.GetString() == text)
            ),
            JsonValueKind.Array => value
                .EnumerateArray()
                .Any(v => criteria.Any(w => JsonFields.Format(v) == w || IsSameAddress(v, w))),
            JsonValueKind.True or JsonValueKind.False => criteria.Any(w => BooleanText.Parse(w) == value.GetBoolean()),
            _ when field is "host" or "hostName" => criteria.Any(w => HostNames.Match(JsonFields.Format(value), w)),
            _ when SubstringFields.Contains(field) => criteria.Any(w =>
                JsonFields.Format(value).Contains(w, StringComparison.OrdinalIgnoreCase)
            ),
            _ => criteria.Contains(JsonFields.Format(value), StringComparer.OrdinalIgnoreCase)
                || criteria.Any(w => IsSameAddress(value, w)),
        };

    /// <summary>Compares IP addresses by value. The prefix length must match only if the criterion has one.</summary>
    private static bool IsSameAddress(JsonElement value, string criterion)
    {
        var (actual, wanted) = (JsonFields.Format(value).Split('/', 2), criterion.Split('/', 2));
        return Ip.TryParse(actual[0], out var actualIp)
            && Ip.TryParse(wanted[0], out var wantedIp)
            && actualIp == wantedIp
            && (wanted.Length == 1 || wanted[1] == actual.ElementAtOrDefault(1));
    }

    private static JsonPropertyInfo? Field(string key, JsonTypeInfo type) =>
        JsonFields.FindProperty(key, type)
        ?? type.Properties.FirstOrDefault(p => Key(p).Equals(key, StringComparison.OrdinalIgnoreCase));

    public static string Key(JsonPropertyInfo field) =>
        field.PropertyType == typeof(string) || field.PropertyType.IsValueType || !field.Name.EndsWith('s') ? field.Name
        : field.Name.EndsWith("sses", StringComparison.Ordinal) ? field.Name[..^2]
        : field.Name[..^1];

    private static (string Key, string Value) ParsePair(string text) =>
        text.IndexOf('=', StringComparison.Ordinal) is >= 0 and var index
            ? (text[..index], text[(index + 1)..])
            : (text, "");
}
