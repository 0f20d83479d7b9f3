namespace IpvlanActors.Sqlite;

/// <summary>The changes of one compaction transaction.</summary>
/// <param name="Cut">The journal position after which no event has been deleted or replaced.</param>
public sealed record CompactionStep(long Cut)
{
    /// <summary>
    /// An event to append first. Required if the cut is the newest row, because SQLite would reuse its position.
    /// </summary>
    public JournalRow? Marker { get; init; }

    /// <summary>Rows that replace their stream's events up to and including their own sequence number.</summary>
    public IReadOnlyList<JournalRow> Baselines { get; init; } = [];

    /// <summary>Streams to delete entirely. They must never be written again.</summary>
    public IReadOnlyList<string> EndedStreams { get; init; } = [];

    /// <summary>Keys to record for <see cref="SqliteJournalView.HasTombstone"/>.</summary>
    public IReadOnlyList<byte[]> Tombstones { get; init; } = [];

    /// <summary>Whether to delete the tombstones of earlier steps.</summary>
    public bool ClearsTombstones { get; init; }
}
