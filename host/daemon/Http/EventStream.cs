using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using IpvlanActors.Daemon.Journal;
using IpvlanActors.Runtime.History;
using IpvlanActors.Runtime.Watching;

namespace IpvlanActors.Daemon.Http;

/// <summary>Writes batches of journal events and state changes as a text/event-stream response.</summary>
internal sealed class EventStream(HttpResponse response, IClusterModels models)
{
    /// <summary>The reconnection delay. A node restarts within a second, but browsers default to three.</summary>
    private const string RetryDirective = "retry: 1000\n\n";

    private readonly ArrayBufferWriter<byte> _buffer = new();
    private bool _isLive;
    private string? _lastId;

    public void Begin()
    {
        response.ContentType = "text/event-stream";
        response.Headers.CacheControl = "no-store";
        // A buffering proxy would otherwise never forward the stream.
        response.Headers["X-Accel-Buffering"] = "no";
        WriteText(RetryDirective);
    }

    /// <summary>Writes and flushes a reply before the next is requested, so slow clients apply backpressure.</summary>
    /// <param name="journal">The path of the journal that the events are from.</param>
    public async Task Write(WatchReply reply, string journal, CancellationToken cancellation)
    {
        var events = reply.Events.Any(EventDetails.IsNeededBy)
            ? await HostHistory.RunScan(() => EventDetails.Add(journal, reply.Events))
            : [.. reply.Events];
        if (reply.EventsReset || reply.StateReset)
        {
            WriteEvent(
                EventNames.Reset,
                reply.EventsMark,
                new StreamMessage(reply.EventsMark, reply.EventsReset, reply.StateReset),
                ContractJson.Default.StreamMessage
            );
        }

        foreach (var change in reply.State)
            WriteEvent(EventNames.State, null, ContractMapper.Map(change), ContractJson.Default.StateMessage);
        foreach (var change in events)
        {
            WriteEvent(EventNames.Journal, change.Cursor, WithNames(change), ContractJson.Default.JournalMessage);
        }

        if (!reply.More && (!_isLive || reply.EventsMark != _lastId))
        {
            WriteEvent(
                _isLive ? EventNames.Position : EventNames.Live,
                reply.EventsMark,
                new StreamMessage(reply.EventsMark, false, false),
                ContractJson.Default.StreamMessage
            );
            _isLive = true;
        }

        if (reply.IsLast)
            AddEnd(reply.EventsMark);
        await Flush(cancellation);
    }

    /// <summary>Adds an item of the events of all hosts. It has no ID, because a cursor is valid on one host.</summary>
    public void Add(ClusterEvent item)
    {
        if (item.Gap is { } gap)
            WriteEvent(EventNames.Gap, null, gap, ContractJson.Default.WhoisReportGap);
        if (item.Event is not { } change)
            return;
        var message = WithNames(change) with { Host = item.Source };
        WriteEvent(EventNames.Journal, null, message, ContractJson.Default.JournalMessage);
    }

    public void AddEnd(string? cursor) =>
        WriteEvent(EventNames.End, cursor, new StreamMessage(cursor, false, false), ContractJson.Default.StreamMessage);

    /// <summary>Writes the error that ends the stream, since the status code has already been sent.</summary>
    public Task WriteProblem(IReadOnlyList<Refusal> reasons, CancellationToken cancellation)
    {
        var problem = Problems.Create(reasons, Problems.GetStatusCode(reasons[0].Code));
        WriteEvent(EventNames.Problem, null, problem, ContractJson.Default.Problem);
        return Flush(cancellation);
    }

    /// <summary>Sends what has been added, or else a keep-alive.</summary>
    public async Task Flush(CancellationToken cancellation)
    {
        if (_buffer.WrittenCount == 0)
            WriteText(": still here\n\n");
        await response.BodyWriter.WriteAsync(_buffer.WrittenMemory, cancellation);
        await response.BodyWriter.FlushAsync(cancellation);
        _buffer.ResetWrittenCount();
    }

    private JournalMessage WithNames(JournalChange change) =>
        ContractMapper.Map(change) with
        {
            EndpointName = change.EndpointName.Length > 0 ? change.EndpointName : null,
            NetworkName = change.Network is { } network ? NetworkNames.FindDisplayName(network, models) : null,
            HostName = KnownMembers.GetName(change.By, models) is var name && name != $"{change.By}" ? name : null,
        };

    /// <summary>Writes one event. Compact JSON has no line breaks, so one data line is enough.</summary>
    private void WriteEvent<T>(string name, string? id, T data, JsonTypeInfo<T> type)
    {
        WriteText($"event: {name}\n");
        if (id is not null)
            WriteText($"id: {id}\n");
        _lastId = id ?? _lastId;
        WriteText("data: ");
        using (var json = new Utf8JsonWriter(_buffer))
            JsonSerializer.Serialize(json, data, type);
        WriteText("\n\n");
    }

    private void WriteText(string text) => Encoding.UTF8.GetBytes(text, _buffer);
}
