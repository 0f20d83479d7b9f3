using System.Text.Json;

namespace IpvlanActors.Cni.Node;

/// <summary>Adapts a join to a daemon that is older than this plugin, as during an upgrade.</summary>
internal static class UnknownFields
{
    private const string Names = "names";

    /// <summary>Removes a field of <c>names</c>, which only describes the container.</summary>
    /// <returns>The new request, or null if <c>names</c> has no such field.</returns>
    public static byte[]? RemoveName(byte[] request, string field)
    {
        using var document = JsonDocument.Parse(request);
        if (!document.RootElement.TryGetProperty(Names, out var names) || !names.TryGetProperty(field, out _))
            return null;
        using var buffer = new MemoryStream();
        using (var json = new Utf8JsonWriter(buffer))
        {
            json.WriteStartObject();
            foreach (var property in document.RootElement.EnumerateObject().Where(p => p.Name != Names))
                property.WriteTo(json);
            json.WriteStartObject(Names);
            foreach (var property in names.EnumerateObject().Where(p => p.Name != field))
                property.WriteTo(json);
            json.WriteEndObject();
            json.WriteEndObject();
        }

        return buffer.ToArray();
    }
}
