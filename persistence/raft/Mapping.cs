using IpvlanActors.Rows;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Raft;

/// <summary>Maps IDs and rows to and from protobuf.</summary>
internal static class Mapping
{
    public static ByteString ToBytes(this Guid id) =>
        id == default ? ByteString.Empty : ByteString.CopyFrom(id.ToByteArray(bigEndian: true));

    public static Guid ToGuid(this ByteString bytes) => bytes.IsEmpty ? default : new(bytes.Span, bigEndian: true);

    public static Wire.Voter ToProto(this Seat seat) =>
        new() { Host = seat.Host.Value.ToBytes(), Seat = seat.Id.ToBytes() };

    public static Seat ToSeat(this Wire.Voter voter) => new(new(voter.Host.ToGuid()), voter.Seat.ToGuid());

    public static Wire.Group ToProto(this VoterGroup group) =>
        new()
        {
            Cluster = group.Cluster.ToBytes(),
            RegistryTerm = group.Term,
            Id = group.Id.ToBytes(),
        };

    public static VoterGroup ToGroup(this Wire.Group group) =>
        new(group.Cluster.ToGuid(), group.RegistryTerm, group.Id.ToGuid());

    public static Wire.Event ToProto(this EventRow row) =>
        new()
        {
            PersistenceId = row.PersistenceId,
            SequenceNr = row.SequenceNr,
            Timestamp = row.Timestamp,
            SerializerId = row.Payload.SerializerId,
            Manifest = row.Payload.Manifest,
            Payload = ByteString.CopyFrom(row.Payload.Bytes),
        };

    public static Wire.Event ToProto(this JournalRow row) =>
        new()
        {
            PersistenceId = row.PersistenceId,
            SequenceNr = row.SequenceNr,
            Timestamp = row.Timestamp,
            SerializerId = row.SerializerId,
            Manifest = row.Manifest,
            Payload = UnsafeByteOperations.UnsafeWrap(row.Payload),
        };

    public static EventRow ToRow(this Wire.Event e) =>
        new(e.PersistenceId, e.SequenceNr, e.Timestamp, new(e.SerializerId, e.Manifest, e.Payload.ToByteArray()), null);
}
