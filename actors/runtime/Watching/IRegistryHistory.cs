namespace IpvlanActors.Runtime.Watching;

/// <summary>
/// The events of the registry's streams in write order. Every copy of its journal has them in the same order, but at
/// other positions. The events up to the last compacted one count as missing.
/// </summary>
public interface IRegistryHistory : IDisposable
{
    /// <summary>Returns the journal's highest position. Every later event gets a higher one.</summary>
    Task<long> GetEnd();

    /// <summary>Returns the newest event, or null if there is none.</summary>
    Task<JournalChange?> FindLast();

    /// <summary>Returns an event, or null if the journal lacks it.</summary>
    Task<JournalChange?> Find(string persistenceId, long sequenceNr);

    /// <summary>Reads up to <c>max</c> events after a position. Position 0 is the oldest complete history.</summary>
    Task<IReadOnlyList<JournalChange>> ReadAfter(long position, int max);
}
