using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace IpvlanActors.Ctl.Output;

/// <summary>Pretty-prints the node's JSON, preserving unknown properties.</summary>
internal static class JsonText
{
    private static readonly JsonWriterOptions IndentedOptions = new()
    {
        Indented = true,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private static readonly JsonWriterOptions CompactOptions = IndentedOptions with { Indented = false };

    /// <summary>Formats a value on one line. An undefined value is printed as null.</summary>
    public static string FormatCompact(JsonElement value) =>
        value.ValueKind == JsonValueKind.Undefined ? "null" : Serialize(value.WriteTo, CompactOptions);

    /// <summary>Formats a response body. An empty body yields an empty string.</summary>
    public static string Format(byte[] reply) => reply.Length == 0 ? "" : Serialize(json => Copy(reply, json));

    /// <summary>Formats any number of responses as an array, like <c>docker inspect</c>.</summary>
    public static string FormatArray(IEnumerable<byte[]> replies) =>
        Serialize(json =>
        {
            json.WriteStartArray();
            foreach (var reply in replies)
                Copy(reply, json);
            json.WriteEndArray();
        });

    public static string FormatArray(IEnumerable<JsonElement> rows) =>
        Serialize(json =>
        {
            json.WriteStartArray();
            foreach (var row in rows)
                row.WriteTo(json);
            json.WriteEndArray();
        });

    public static string FormatArray(IEnumerable<string> texts) =>
        Serialize(json =>
        {
            json.WriteStartArray();
            foreach (var text in texts)
                json.WriteStringValue(text);
            json.WriteEndArray();
        });

    public static string Serialize(Action<Utf8JsonWriter> write) => Serialize(write, IndentedOptions) + "\n";

    public static void Copy(byte[] reply, Utf8JsonWriter json)
    {
        using var document = JsonDocument.Parse(reply);
        document.RootElement.WriteTo(json);
    }

    private static string Serialize(Action<Utf8JsonWriter> write, JsonWriterOptions options)
    {
        using var buffer = new MemoryStream();
        using (var json = new Utf8JsonWriter(buffer, options))
            write(json);
        return PrintableText.Escape(Encoding.UTF8.GetString(buffer.GetBuffer().AsSpan(0, (int)buffer.Length)));
    }
}
