namespace IpvlanActors.Sqlite;

/// <summary>A stored event and its position in the file's global write order.</summary>
/// <param name="Ordering">Strictly increasing across the file, but may have gaps.</param>
/// <param name="Timestamp">The write time in UTC ticks.</param>
/// <param name="SerializerId">0 in rows that predate serializer IDs.</param>
public sealed record JournalRow(
    long Ordering,
    string PersistenceId,
    long SequenceNr,
    long Timestamp,
    string Manifest,
    int SerializerId,
    byte[] Payload
);

/// <summary>The range and count of one persistence ID's events, excluding deleted ones.</summary>
public sealed record JournalId(string PersistenceId, long FirstSequenceNr, long LastSequenceNr, long Count);
