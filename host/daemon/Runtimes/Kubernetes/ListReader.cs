using System.Buffers;
using System.IO.Pipelines;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace IpvlanActors.Daemon.Runtimes.Kubernetes;

/// <summary>Parses a list one object at a time, because the server's cache sends all objects in one response.</summary>
/// <param name="read">Must not keep any node of the object, because its buffer is reused.</param>
internal sealed class ListReader<T>(Func<JsonNode, T> read)
{
    private readonly ImmutableArray<T>.Builder _items = ImmutableArray.CreateBuilder<T>();
    private JsonReaderState _state;
    private string? _property;
    private string? _version;
    private string? _next;

    /// <param name="onData">Called whenever a part of the body has arrived.</param>
    /// <exception cref="JsonException">The body is incomplete, or is not a list.</exception>
    public async Task<ListPage<T>> Read(Stream body, Action onData, CancellationToken cancel)
    {
        var pipe = PipeReader.Create(body, new(bufferSize: 64 * 1024));
        try
        {
            ReadResult result;
            do
            {
                result = await pipe.ReadAsync(cancel);
                onData();
                pipe.AdvanceTo(Parse(result.Buffer, result.IsCompleted), result.Buffer.End);
            } while (!result.IsCompleted);
        }
        finally
        {
            await pipe.CompleteAsync();
        }

        // Mistaking another response for an empty list would remove every policy.
        return _version is { Length: > 0 }
            ? new(_items.DrainToImmutable(), _version, _next ?? "")
            : throw new JsonException();
    }

    /// <returns>The start of the first object that is still incomplete.</returns>
    private SequencePosition Parse(ReadOnlySequence<byte> buffer, bool isLast)
    {
        var reader = new Utf8JsonReader(buffer, isLast, _state);
        for (var next = reader; next.Read() && TryConsume(ref next); )
            reader = next;
        _state = reader.CurrentState;
        return reader.Position;
    }

    private bool TryConsume(ref Utf8JsonReader reader)
    {
        if (reader is { TokenType: JsonTokenType.PropertyName, CurrentDepth: 1 })
            _property = reader.GetString();
        if (
            reader.TokenType != JsonTokenType.StartObject
            || (_property, reader.CurrentDepth) is not (("metadata", 1) or ("items", 2))
        )
        {
            return true;
        }

        if (!JsonDocument.TryParseValue(ref reader, out var document))
            return false;
        using (document)
        {
            var node = JsonObject.Create(document.RootElement)!;
            if (_property == "items")
                _items.Add(read(node));
            else
                (_version, _next) = ((string?)node["resourceVersion"], (string?)node["continue"]);
        }

        return true;
    }
}

/// <param name="Version">The resource version of the whole list.</param>
/// <param name="Next">Names the next page, or is empty on the last one.</param>
internal sealed record ListPage<T>(ImmutableArray<T> Items, string Version, string Next);
