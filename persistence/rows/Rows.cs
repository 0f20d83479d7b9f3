using System.Collections.Immutable;
using Akka.Persistence;

namespace IpvlanActors.Rows;

/// <summary>A stored event. The timestamp is in UTC ticks.</summary>
internal readonly record struct EventRow(
    string PersistenceId,
    long SequenceNr,
    long Timestamp,
    SerializedPayload Payload,
    IImmutableSet<string>? Tags
);

/// <summary>A stored snapshot. The timestamp is in UTC ticks.</summary>
internal sealed record SnapshotRow(string PersistenceId, long SequenceNr, long CreatedAt, SerializedPayload Payload);

/// <summary>A serialized object with the metadata needed to deserialize it.</summary>
internal readonly record struct SerializedPayload(int SerializerId, string Manifest, byte[] Bytes);

/// <summary>An inclusive range of sequence numbers, with a maximum event count.</summary>
internal readonly record struct EventRange(string PersistenceId, long From, long To, long Max);

/// <summary>Selects snapshots by sequence number and UTC ticks. All bounds are inclusive.</summary>
internal readonly record struct SnapshotRange(string PersistenceId, long FromNr, long ToNr, long FromAt, long ToAt)
{
    public static SnapshotRange Create(string persistenceId, SnapshotSelectionCriteria criteria) =>
        new(
            persistenceId,
            criteria.MinSequenceNr,
            criteria.MaxSequenceNr,
            ToUtcTicks(criteria.MinTimestamp ?? DateTime.MinValue),
            ToUtcTicks(criteria.MaxTimeStamp)
        );

    /// <summary>
    /// Selects one snapshot by sequence number and, if set, timestamp. The timestamp keeps the cleanup after a failed
    /// save from deleting an older snapshot with the same sequence number.
    /// </summary>
    public static SnapshotRange Create(SnapshotMetadata metadata)
    {
        var (from, to) =
            metadata.Timestamp == DateTime.MinValue
                ? (long.MinValue, long.MaxValue)
                : (ToUtcTicks(metadata.Timestamp), ToUtcTicks(metadata.Timestamp));
        return new(metadata.PersistenceId, metadata.SequenceNr, metadata.SequenceNr, from, to);
    }

    /// <summary>
    /// Converts to UTC ticks. A time of unspecified kind, such as DateTime.MaxValue, is treated as UTC.
    /// </summary>
    public static long ToUtcTicks(DateTime time) =>
        time.Kind == DateTimeKind.Local ? time.ToUniversalTime().Ticks : time.Ticks;
}
