namespace IpvlanActors.Journal.Inspection;

/// <summary>An actor's past state, obtained by replaying its events up to a sequence number.</summary>
/// <param name="SequenceNr">The last event applied, or 0 if none.</param>
/// <param name="Last">The last sequence number in the journal.</param>
public sealed record JournalReplay(string PersistenceId, long SequenceNr, long Last, object State)
{
    /// <param name="to">The last sequence number to apply.</param>
    /// <exception cref="UnreadableEventException">An event in that range cannot be read.</exception>
    /// <exception cref="ArgumentException">The persistence ID is not of a known kind.</exception>
    public static JournalReplay Run(string path, string persistenceId, long to = long.MaxValue)
    {
        var entity = ReplayedEntity.Create(persistenceId)
            ?? throw new ArgumentException($"'{persistenceId}' is not a host, network, endpoint or registry ID.");
        var (applied, last) = (0L, 0L);
        foreach (var entry in JournalReader.Read(path, persistenceId))
        {
            last = entry.Row.SequenceNr;
            if (last <= to && entity.Evolve(JournalReader.Decode(entry.Row)))
                applied = last;
        }

        return new(persistenceId, applied, last, entity.State);
    }

    /// <summary>Formats the state as indented JSON.</summary>
    public string ToJson() => JournalJson.Write(State);
}
