using System.Collections.Immutable;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace IpvlanActors.Rows;

/// <summary>Serializes one actor's write batch to rows, and records the atomic writes that fail to serialize.</summary>
internal sealed class WriteBatch(PayloadSerialization serialization)
{
    private ImmutableList<Exception?>.Builder? _results;
    private int _count;

    public List<EventRow> Rows { get; } = [];

    /// <summary>
    /// The error or null for each atomic write. The list is null if none was rejected, as Akka.Persistence prefers.
    /// </summary>
    public IImmutableList<Exception?>? Rejections => _results?.ToImmutable();

    public void Add(AtomicWrite write)
    {
        var initialCount = Rows.Count;
        try
        {
            foreach (var message in (IEnumerable<IPersistentRepresentation>)write.Payload)
                Rows.Add(ToRow(message));
            _results?.Add(null);
        }
        catch (Exception e)
        {
            Rows.RemoveRange(initialCount, Rows.Count - initialCount);
            _results ??= ImmutableList.CreateBuilder<Exception?>();
            _results.AddRange(Enumerable.Repeat<Exception?>(null, _count - _results.Count));
            _results.Add(e);
        }

        _count++;
    }

    private EventRow ToRow(IPersistentRepresentation message)
    {
        var (payload, tags) = message.Payload is Tagged tagged
            ? (tagged.Payload, tagged.Tags)
            : (message.Payload, null);
        var timestamp = message.Timestamp > 0 ? message.Timestamp : TimeProvider.System.GetUtcNow().Ticks;
        return new(message.PersistenceId, message.SequenceNr, timestamp, serialization.Serialize(payload), tags);
    }
}
