using IpvlanActors.Journal.Retention;

namespace IpvlanActors.Journal.Inspection;

/// <summary>An actor's past state, obtained by replaying its events up to a sequence number.</summary>
/// <param name="SequenceNr">The last event applied, or 0 if none.</param>
/// <param name="Last">The last sequence number in the journal.</param>
public sealed record JournalReplay(string PersistenceId, long SequenceNr, long Last, object State)
{
    /// <summary>The lowest sequence number with a known state: 0 unless the stream is compacted.</summary>
    public long First { get; init; }

    /// <param name="to">The last sequence number to apply.</param>
    /// <exception cref="UnreadableEventException">An event in that range cannot be read.</exception>
    /// <exception cref="ArgumentException">The persistence ID is not of a known kind.</exception>
    /// <exception cref="HistoryCompactedException">Compaction has deleted that event.</exception>
    public static JournalReplay Run(string path, string persistenceId, long to = long.MaxValue)
    {
        var entity = ReplayedEntity.Create(persistenceId)
            ?? throw new ArgumentException($"'{persistenceId}' is not a host, network, endpoint or registry ID.");
        var (first, applied, last) = (0L, 0L, 0L);
        foreach (var entry in JournalReader.Read(path, persistenceId))
        {
            var previous = last;
            last = entry.Row.SequenceNr;
            if (
                entry.Event is NetworkBaseline
                || (last > previous + 1 && RegistryStreams.MayFollowGap(entry.Row.Manifest))
            )
            {
                first = last <= to ? last : throw new HistoryCompactedException(persistenceId, to, last);
            }
            if (last <= to && entity.Evolve(JournalReader.Decode(entry.Row)))
                applied = last;
        }

        return new(persistenceId, applied, last, entity.State) { First = first };
    }

    /// <summary>Formats the state as indented JSON.</summary>
    public string ToJson() => JournalJson.Write(State);
}
