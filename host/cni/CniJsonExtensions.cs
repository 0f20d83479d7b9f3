using System.Text.Json;
using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Cni;

/// <summary>
/// Reads optional JSON properties. A value of the wrong type or size causes an error that names the property.
/// </summary>
internal static class CniJsonExtensions
{
    /// <summary>Limits the time of <see cref="Get"/>. It leaves room for a <c>parent@HOST</c> key per option.</summary>
    public const int MaxKeys = 2 * InputLimits.MaxNetworkListItems;

    /// <summary>
    /// Finds a property regardless of case, as Go's JSON decoder does. Go programs rely on this: containerd writes
    /// <c>IngressRate</c> for <c>ingressRate</c>. The last match that is not null wins.
    /// </summary>
    public static JsonElement? Get(this JsonElement parent, string name)
    {
        if (parent.ValueKind != JsonValueKind.Object)
            return null;
        if (parent.GetPropertyCount() > MaxKeys)
        {
            throw new CniException(
                CniCode.InvalidConfiguration,
                $"an object has {parent.GetPropertyCount()} keys, but the limit is {MaxKeys}. Remove the unused ones"
            );
        }

        JsonElement? found = null;
        foreach (var property in parent.EnumerateObject())
        {
            if (property.Value.ValueKind != JsonValueKind.Null && property.HasName(name))
                found = property.Value;
        }

        return found;
    }

    public static bool HasName(this JsonProperty property, string name) =>
        property.Name.Equals(name, StringComparison.OrdinalIgnoreCase);

    public static string ReadString(this JsonElement parent, string name) => ToText(parent.Get(name), name);

    /// <summary>Reads an entry of a map, in which keys that differ in case are distinct.</summary>
    public static string ReadString(this JsonProperty entry) => ToText(entry.Value, entry.Name);

    private static string ToText(JsonElement? value, string name) =>
        value switch
        {
            null or { ValueKind: JsonValueKind.Null } => "",
            { ValueKind: JsonValueKind.String } text => CheckLength(text.GetString()!, name),
            _ => throw CreateTypeError(name, "a string"),
        };

    private static string CheckLength(string text, string name) =>
        text.Length <= InputLimits.MaxNetworkBytes
            ? text
            : throw new CniException(
                CniCode.InvalidConfiguration,
                $"{name}: a value has {text.Length} characters, but the limit is {InputLimits.MaxNetworkBytes}. "
                    + "Shorten it"
            );

    public static bool ReadBoolean(this JsonElement parent, string name) =>
        parent.Get(name) switch
        {
            null => false,
            { ValueKind: JsonValueKind.True or JsonValueKind.False } flag => flag.GetBoolean(),
            _ => throw CreateTypeError(name, "true or false"),
        };

    public static int ReadInt32(this JsonElement parent, string name) =>
        parent.Get(name) switch
        {
            null => 0,
            { ValueKind: JsonValueKind.Number } number when number.TryGetInt32(out var value) => value,
            _ => throw CreateTypeError(name, "an integer"),
        };

    public static long ReadInt64(this JsonElement parent, string name) =>
        parent.Get(name) switch
        {
            null => 0,
            { ValueKind: JsonValueKind.Number } number when number.TryGetInt64(out var value) => value,
            _ => throw CreateTypeError(name, "an integer"),
        };

    public static JsonElement? ReadObject(this JsonElement parent, string name) =>
        parent.Get(name) switch
        {
            null => null,
            { ValueKind: JsonValueKind.Object } found => found,
            _ => throw CreateTypeError(name, "an object"),
        };

    public static IEnumerable<JsonElement> ReadArray(this JsonElement parent, string name) =>
        parent.Get(name) switch
        {
            null => [],
            { ValueKind: JsonValueKind.Array } list => list.EnumerateArray(),
            _ => throw CreateTypeError(name, "a list"),
        };

    public static IEnumerable<string> ReadStrings(this JsonElement parent, string name) =>
        parent
            .ReadArray(name)
            .Select(e =>
                e.ValueKind == JsonValueKind.String ? ToText(e, name) : throw CreateTypeError(name, "a list of strings")
            );

    public static IEnumerable<JsonElement> ReadObjects(this JsonElement parent, string name) =>
        parent
            .ReadArray(name)
            .Select(e => e.ValueKind == JsonValueKind.Object ? e : throw CreateTypeError(name, "a list of objects"));

    /// <summary>Refuses a list that the daemon would refuse, before the plugin compares its items in pairs.</summary>
    public static List<T> LimitTo<T>(this IEnumerable<T> items, int maxCount, string name)
    {
        var list = items.Take(maxCount + 1).ToList();
        return list.Count <= maxCount
            ? list
            : throw new CniException(
                CniCode.InvalidConfiguration,
                $"{name}: the list exceeds the limit of {maxCount} entries. Shorten it"
            );
    }

    private static CniException CreateTypeError(string name, string expectedType) =>
        new(CniCode.InvalidConfiguration, $"{name}: must be {expectedType}");
}
