using IpvlanActors.Journal.Inspection;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Journal.Retention;

/// <summary>Selects the streams of the registry and its networks, and folds their events into baselines.</summary>
public static class RegistryStreams
{
    public static StreamSet All { get; } = new(PersistenceIds.Registry, PersistenceIds.Networks);

    public static bool Contains(string id) => id == PersistenceIds.Registry || PersistenceIds.IsNetwork(id, out _);

    /// <summary>Returns whether the file lacks some of these streams' history.</summary>
    public static Task<bool> IsCompacted(SqliteDatabase database) =>
        new SqliteStreams(database, All).Read(view => view.ReadMarks().Cut > 0);

    /// <summary>Returns whether the event is the stored state of the registry or of a network.</summary>
    public static bool IsBaseline(string manifest) => manifest is nameof(RegistryBaseline) or nameof(OwnershipBaseline);

    /// <summary>
    /// Returns whether the event is a network's last. Compaction keeps only that row, so that the stream's sequence
    /// numbers stay reserved on every voter.
    /// </summary>
    internal static bool IsRemoval(string manifest) => manifest == nameof(NetworkRemoved);

    /// <summary>Returns whether the earlier events of a stream of any kind may be missing before this one.</summary>
    internal static bool MayFollowGap(string manifest) =>
        IsBaseline(manifest) || IsRemoval(manifest) || manifest == nameof(NetworkBaseline);

    /// <summary>Returns a baseline that can replace a stream's events up to and including the given one.</summary>
    /// <param name="snapshot">A snapshot from which to start, or null. It is ignored if it is unreadable.</param>
    /// <exception cref="InvalidDataException">An event is missing or unreadable.</exception>
    internal static JournalRow Fold(StreamView view, RowHeader last, JournalRow? snapshot, CancellationToken stop)
    {
        var (id, sequenceNr) = (last.PersistenceId, 0L);
        var entity = ReplayedEntity.Create(id);
        if (snapshot?.SequenceNr < last.SequenceNr && TryApply(snapshot) is not null)
            sequenceNr = snapshot.SequenceNr;
        foreach (var row in view.ReadEvents(id, sequenceNr + 1))
        {
            stop.ThrowIfCancellationRequested();
            if ((row.SequenceNr > sequenceNr + 1 && !MayFollowGap(row.Manifest)) || TryApply(row) is not { } @event)
                break;
            if ((sequenceNr = row.SequenceNr) < last.SequenceNr)
                continue;
            var stamp = JournalEvents.GetStamp(@event) with { Asker = Stamp.Node, RequestId = 0 };
            object baseline = entity!.State is RegistryState registry
                ? new RegistryBaseline(stamp, registry)
                : new OwnershipBaseline(stamp, (NetworkState)entity.State);
            return row with { Manifest = JournalEvents.Manifest(baseline), Payload = JournalEvents.Write(baseline) };
        }

        throw new InvalidDataException(
            $"event {sequenceNr + 1} of {id} is missing or unreadable. Run 'ipvlanctl journal verify'."
        );

        object? TryApply(JournalRow row) =>
            JournalReader.Read(row).Event is { } @event && entity?.Evolve(@event) == true ? @event : null;
    }
}
