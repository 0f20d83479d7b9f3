using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace IpvlanActors.Daemon.Http;

/// <summary>
/// Streams a JSON array. Items are produced only as they are written, and slow clients apply backpressure.
/// </summary>
internal sealed class ListResult<T>(IEnumerable<T> items, JsonTypeInfo<T> type) : IResult
{
    private const int ChunkSize = 16 * 1024;

    public async Task ExecuteAsync(HttpContext httpContext)
    {
        var response = httpContext.Response;
        response.ContentType = "application/json; charset=utf-8";
        var json = new Utf8JsonWriter(response.BodyWriter);
        json.WriteStartArray();
        using var enumerator = items.GetEnumerator();
        for (var hasMore = true; hasMore; )
        {
            hasMore = WriteChunk(json, enumerator);
            if ((await response.BodyWriter.FlushAsync(httpContext.RequestAborted)).IsCompleted)
                return; // The client has disconnected.
        }
    }

    /// <returns>Whether more items may follow this chunk.</returns>
    private bool WriteChunk(Utf8JsonWriter json, IEnumerator<T> enumerator)
    {
        while (json.BytesPending < ChunkSize && enumerator.MoveNext())
            JsonSerializer.Serialize(json, enumerator.Current, type);
        var hasMore = json.BytesPending >= ChunkSize;
        if (!hasMore)
            json.WriteEndArray();
        json.Flush();
        return hasMore;
    }
}
