using IpvlanActors.Journal.Retention;
using IpvlanActors.Sqlite.Storage;
using Microsoft.Data.Sqlite;

namespace IpvlanActors.Raft;

/// <summary>Stores a leader's copy of the registry's streams. Runs on the writer thread.</summary>
internal static class StreamEdits
{
    /// <summary>
    /// Appends the events that the journal lacks. If the leader has compacted a stream, its baseline follows this
    /// voter's older events after a gap.
    /// </summary>
    public static void Extend(WriteConnection writer, IReadOnlyList<Wire.Event> events)
    {
        var highest = writer.GetStatement(Schema.HighestSequenceNr, ("$id", SqliteType.Text));
        var ends = new Dictionary<string, long>();
        foreach (var @event in events)
        {
            if (!ends.TryGetValue(@event.PersistenceId, out var end))
                ends[@event.PersistenceId] = end = (long)highest.Bind(@event.PersistenceId).ExecuteScalar()!;
            if (@event.SequenceNr <= end)
                continue;
            writer.Insert([@event.ToRow()]);
            ends[@event.PersistenceId] = @event.SequenceNr;
            if (@event.SequenceNr > end + 1 || RegistryStreams.IsBaseline(@event.Manifest))
                StreamTables.AdvanceCut(writer, (long)writer.GetStatement(Schema.MaxOrdering).ExecuteScalar()!);
        }
    }
}
