using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace IpvlanActors.Daemon.Http;

/// <summary>
/// Reads the network options of a request. Options are text, but <c>"mtu": 1400</c> and <c>"dns": true</c> are the
/// natural JSON spellings, so numbers and Booleans are converted.
/// </summary>
internal sealed class NetworkOptionsConverter : JsonConverter<IReadOnlyDictionary<string, string?>>
{
    /// <summary>Applies the converter to the request types that have options.</summary>
    public static void Attach(JsonTypeInfo type)
    {
        if (type.Type == typeof(CreateNetworkRequest) || type.Type == typeof(UpdateNetworkRequest))
            type.Properties.Single(p => p.Name == "options").CustomConverter = new NetworkOptionsConverter();
    }

    public override IReadOnlyDictionary<string, string?> Read(
        ref Utf8JsonReader reader,
        Type typeToConvert,
        JsonSerializerOptions options
    )
    {
        if (reader.TokenType != JsonTokenType.StartObject)
            throw new JsonException();
        var values = new Dictionary<string, string?>(StringComparer.Ordinal);
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var name = reader.GetString()!;
            reader.Read();
            values[name] = reader.TokenType switch
            {
                JsonTokenType.String or JsonTokenType.Null => reader.GetString(),
                JsonTokenType.Number or JsonTokenType.True or JsonTokenType.False => JsonElement
                    .ParseValue(ref reader)
                    .GetRawText(),
                _ => throw new OptionTypeException($"option '{name}' must be a string, a number or a Boolean."),
            };
        }

        return values;
    }

    public override void Write(
        Utf8JsonWriter writer,
        IReadOnlyDictionary<string, string?> value,
        JsonSerializerOptions options
    )
    {
        writer.WriteStartObject();
        foreach (var (name, text) in value)
            writer.WriteString(name, text);
        writer.WriteEndObject();
    }
}

/// <summary>An option whose value is an array or an object. The message is suitable for the client.</summary>
internal sealed class OptionTypeException(string message) : JsonException(message);
