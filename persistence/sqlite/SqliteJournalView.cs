using IpvlanActors.Sqlite.Storage;

namespace IpvlanActors.Sqlite;

/// <summary>
/// A consistent view of a journal file, unaffected by concurrent writes. Dispose of it promptly, because an open read
/// transaction prevents WAL reuse.
/// </summary>
public sealed class SqliteJournalView : IDisposable
{
    /// <summary>The number of positions that a search scans between checks for cancellation.</summary>
    private const int ScanSize = 20_000;

    private readonly ReadConnection _connection;

    private SqliteJournalView(ReadConnection connection) => _connection = connection;

    /// <exception cref="FileNotFoundException">There is no such file.</exception>
    public static SqliteJournalView Open(string path)
    {
        var connection = SqliteJournalFile.Open(path);
        connection.Execute("BEGIN"); // the first read establishes the snapshot
        return new(new(connection));
    }

    /// <summary>The highest position in the journal.</summary>
    public long End => _connection.MaxOrdering();

    /// <summary>Returns the sorted persistence IDs with the given prefix, without reading their events.</summary>
    public IReadOnlyList<string> ListIds(string prefix) => _connection.ListIds(prefix);

    /// <summary>Reads all events of one persistence ID in order, starting at a sequence number.</summary>
    public IEnumerable<JournalRow> ReadEvents(string persistenceId, long fromSequenceNr = 0) =>
        _connection.ReadStream(persistenceId, fromSequenceNr);

    public StreamView GetStreams(StreamSet streams) => new(_connection, streams);

    /// <summary>Returns the highest sequence number, or 0 if the ID has no events.</summary>
    public long LastSequenceNr(string persistenceId) => _connection.HighestSequenceNr(persistenceId);

    /// <summary>Returns the ID's latest snapshot, or null if there is none.</summary>
    public JournalSnapshot? LoadSnapshot(string persistenceId) =>
        _connection.LoadSnapshot(new(persistenceId, 0, long.MaxValue, 0, long.MaxValue)) is { } row
            ? new(row.SequenceNr, row.Payload.SerializerId, row.Payload.Manifest, row.Payload.Bytes)
            : null;

    /// <summary>Reads the events of all persistence IDs in write order, starting after a position.</summary>
    public IEnumerable<JournalRow> ReadAll(long after = 0) => _connection.ReadAll(after);

    /// <summary>Returns the last rows of other persistence IDs before a position, newest first.</summary>
    public IReadOnlyList<JournalRow> ReadBefore(long position, string ignoredId, int max) =>
        _connection.ReadBefore(position, ignoredId, max);

    /// <summary>Returns the matching rows, newest first.</summary>
    public IEnumerable<JournalRow> FindRows(PayloadSearch search, CancellationToken cancellationToken)
    {
        for (var last = _connection.MaxOrdering(); last > 0; last -= ScanSize)
        {
            cancellationToken.ThrowIfCancellationRequested();
            foreach (var row in _connection.FindRows(search, last - ScanSize, last))
                yield return row;
        }
    }

    /// <summary>Returns the matching rows in write order.</summary>
    public IEnumerable<JournalRow> Scan(RowFilter filter, CancellationToken cancellationToken) =>
        SearchQueries.Scan(_connection.Sqlite, filter, End, ScanSize, cancellationToken);

    /// <summary>
    /// Returns the first later position whose write time is in a range, or the last position if there is none.
    /// </summary>
    public long FindPosition(long after, long fromTicks, long toTicks) =>
        _connection.FindPosition(after, fromTicks, toTicks);

    /// <inheritdoc cref="SqliteDatabase.ReadCut"/>
    public JournalRow? ReadCut() => _connection.ReadCut();

    /// <summary>Returns whether a <see cref="CompactionStep"/> recorded the key.</summary>
    public bool HasTombstone(byte[] key) => _connection.HasTombstone(key);

    public void Dispose() => _connection.Dispose();
}

/// <param name="SequenceNr">The sequence number of the last event included.</param>
public sealed record JournalSnapshot(long SequenceNr, int SerializerId, string Manifest, byte[] Payload);

/// <summary>Selects the rows whose payload contains a byte sequence.</summary>
/// <param name="IdPrefix">The prefix of the persistence IDs to search.</param>
/// <param name="IgnoresCase">Whether ASCII letters match in either case.</param>
public sealed record PayloadSearch(string IdPrefix, byte[] Bytes, bool IgnoresCase);

/// <summary>Selects rows without decoding them. A property with its default value selects all.</summary>
public sealed record RowFilter
{
    /// <summary>The position to start after.</summary>
    public long After { get; init; }

    public StreamSet? Streams { get; init; }

    public IReadOnlyList<string> Manifests { get; init; } = [];

    /// <summary>The earliest write time.</summary>
    public long FromTicks { get; init; } = long.MinValue;

    /// <summary>The latest write time.</summary>
    public long ToTicks { get; init; } = long.MaxValue;

    /// <summary>Byte sequences of which the payload must contain one.</summary>
    public IReadOnlyList<byte[]> AnyOf { get; init; } = [];

    /// <summary>The persistence IDs whose rows need none of <see cref="AnyOf"/>.</summary>
    public IReadOnlyList<string> OrIds { get; init; } = [];

    /// <summary>Rows from before this time get only their position, persistence ID, time and manifest.</summary>
    public long DetailsFromTicks { get; init; } = long.MinValue;

    /// <summary>Rows from after this time get only their position and time.</summary>
    public long DetailsToTicks { get; init; } = long.MaxValue;
}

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

    /// <summary>The positions of single rows to delete. None may be the last of its stream.</summary>
    public IReadOnlyList<long> Superseded { get; init; } = [];

    /// <summary>Keys to record for <see cref="SqliteJournalView.HasTombstone"/>.</summary>
    public IReadOnlyList<byte[]> Tombstones { get; init; } = [];

    /// <summary>Whether to delete the tombstones of earlier steps.</summary>
    public bool ClearsTombstones { get; init; }
}
