using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace IpvlanActors.Daemon.Http;

/// <summary>
/// Streams a JSON array. Items are produced only as they are written, and slow clients apply backpressure.
/// </summary>
internal sealed class ListResult<T>(IEnumerable<T> items, JsonTypeInfo<T> type) : IResult
{
    private const int Part = 16 * 1024;

    public async Task ExecuteAsync(HttpContext httpContext)
    {
        var response = httpContext.Response;
        response.ContentType = "application/json; charset=utf-8";
        var json = new Utf8JsonWriter(response.BodyWriter);
        json.WriteStartArray();
        using var rest = items.GetEnumerator();
        for (var more = true; more; )
        {
            more = Write(json, rest);
            if ((await response.BodyWriter.FlushAsync(httpContext.RequestAborted)).IsCompleted)
                return; // The client has disconnected.
        }
    }

    /// <returns>Whether more items may follow this chunk.</returns>
    private bool Write(Utf8JsonWriter json, IEnumerator<T> rest)
    {
        while (json.BytesPending < Part && rest.MoveNext())
            JsonSerializer.Serialize(json, rest.Current, type);
        var more = json.BytesPending >= Part;
        if (!more)
            json.WriteEndArray();
        json.Flush();
        return more;
    }
}
