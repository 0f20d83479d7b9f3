namespace IpvlanActors.Journal.Inspection;

/// <summary>An actor's past state, obtained by replaying its events up to a sequence number.</summary>
/// <param name="SequenceNr">The last event applied, or 0 if none.</param>
/// <param name="Last">The last sequence number in the journal.</param>
public sealed record JournalReplay(string PersistenceId, long SequenceNr, long Last, object State)
{
    /// <param name="to">The last sequence number to apply.</param>
    /// <exception cref="UnreadableEventException">An event in that range cannot be read.</exception>
    /// <exception cref="ArgumentException">The persistence ID is not of a known kind.</exception>
    public static JournalReplay Of(string path, string persistenceId, long to = long.MaxValue)
    {
        var subject = Subject.Of(persistenceId)
            ?? throw new ArgumentException($"'{persistenceId}' is not a host, network, endpoint or registry ID.");
        var (taken, last) = (0L, 0L);
        foreach (var entry in JournalReader.Read(path, persistenceId))
        {
            last = entry.Row.SequenceNr;
            if (last <= to && subject.Evolve(JournalReader.Decode(entry.Row)))
                taken = last;
        }

        return new(persistenceId, taken, last, subject.State);
    }

    /// <summary>Formats the state as indented JSON.</summary>
    public string ToJson() => JournalJson.Write(State);
}
