using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using IpvlanActors.Daemon.Http.Contract;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Daemon.Http;

/// <summary>Writes the node's watch replies as a text/event-stream response.</summary>
internal sealed class EventStream(HttpResponse response)
{
    /// <summary>The reconnection delay. A node restarts within a second, but browsers default to three.</summary>
    private const string ComeBack = "retry: 1000\n\n";

    private readonly ArrayBufferWriter<byte> _buffer = new();
    private bool _isLive;

    public void Begin()
    {
        response.ContentType = "text/event-stream";
        response.Headers.CacheControl = "no-store";
        // A buffering proxy would otherwise never forward the stream.
        response.Headers["X-Accel-Buffering"] = "no";
        Text(ComeBack);
    }

    /// <summary>Writes and flushes a reply before the next is requested, so slow clients apply backpressure.</summary>
    public async Task Write(WatchReply reply, CancellationToken end)
    {
        if (reply.EventsReset || reply.StateReset)
        {
            Message(
                EventNames.Reset,
                reply.EventsMark,
                new StreamMessage(reply.EventsMark, reply.EventsReset, reply.StateReset),
                ContractJson.Default.StreamMessage
            );
        }

        foreach (var change in reply.State)
            Message(EventNames.State, null, ContractForm.Of(change), ContractJson.Default.StateMessage);
        foreach (var change in reply.Events)
            Message(EventNames.Journal, change.Cursor, ContractForm.Of(change), ContractJson.Default.JournalMessage);
        if (!_isLive && !reply.More)
        {
            _isLive = true;
            Message(
                EventNames.Live,
                reply.EventsMark,
                new StreamMessage(reply.EventsMark, false, false),
                ContractJson.Default.StreamMessage
            );
        }

        if (_buffer.WrittenCount == 0)
            Text(": still here\n\n");
        await response.BodyWriter.WriteAsync(_buffer.WrittenMemory, end);
        await response.BodyWriter.FlushAsync(end);
        _buffer.ResetWrittenCount();
    }

    /// <summary>Writes one event. Compact JSON has no line breaks, so one data line is enough.</summary>
    private void Message<T>(string name, string? id, T data, JsonTypeInfo<T> type)
    {
        Text($"event: {name}\n");
        if (id is not null)
            Text($"id: {id}\n");
        Text("data: ");
        using (var json = new Utf8JsonWriter(_buffer))
            JsonSerializer.Serialize(json, data, type);
        Text("\n\n");
    }

    private void Text(string text) => Encoding.UTF8.GetBytes(text, _buffer);
}
