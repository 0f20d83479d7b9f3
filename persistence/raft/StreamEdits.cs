using IpvlanActors.Journal.Retention;
using IpvlanActors.Sqlite;
using IpvlanActors.Sqlite.Storage;
using Microsoft.Data.Sqlite;

namespace IpvlanActors.Raft;

/// <summary>Stores a leader's copy of the registry's streams. Runs on the writer thread.</summary>
internal static class StreamEdits
{
    /// <summary>Stores the events of a <see cref="Wire.Copy"/>.</summary>
    public static void Install(WriteConnection writer, Wire.Copy copy)
    {
        if (copy.EndsTransfer)
            Extend(writer, copy.Events);
        else
            Replace(writer, copy.Events);
    }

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

    /// <summary>
    /// Replaces all streams with the whole copy that version 1.0 sends. Keeps each stream that the copy only extends,
    /// so that its followers see no event twice.
    /// </summary>
    private static void Replace(WriteConnection writer, IReadOnlyList<Wire.Event> copy)
    {
        var (streams, kept) = (copy.ToLookup(e => e.PersistenceId), new Dictionary<string, long>());
        using var delete = writer.Sqlite.Prepare(
            $"""
            {StreamTables.MarkNewestAsReplaced} AND persistence_id = $id;
            DELETE FROM event_journal WHERE persistence_id = $id;
            """,
            ("$id", SqliteType.Text)
        );
        var stored = new StreamView(new(writer.Sqlite), RegistryStreams.All).ReadAfter(0, int.MaxValue);
        foreach (var stream in stored.Select(Mapping.ToProto).GroupBy(e => e.PersistenceId))
        {
            if (stream.SequenceEqual(streams[stream.Key].Take(stream.Count())))
                kept[stream.Key] = stream.Last().SequenceNr;
            else
                delete.Bind(stream.Key).ExecuteNonQuery();
        }

        StreamTables.ClearCut(writer.Sqlite);
        writer.Insert([
            .. copy.Where(e => e.SequenceNr > kept.GetValueOrDefault(e.PersistenceId)).Select(Mapping.ToRow),
        ]);
    }
}
