using Akka.Actor;
using Akka.Persistence;
using Akka.Serialization;

namespace IpvlanActors.Rows;

/// <summary>
/// Serializes payloads with the actor system's bound serializers. It stores the serializer's own manifest, so a
/// <see cref="SerializerWithStringManifest"/> keeps CLR type names out of storage.
/// </summary>
internal sealed class PayloadSerialization(ExtendedActorSystem system)
{
    private readonly Serialization _serialization = system.Serialization;

    public SerializedPayload Serialize(object payload) =>
        Serialization.WithTransport(system, (_serialization, payload), static state =>
        {
            var serializer = state._serialization.FindSerializerFor(state.payload);
            return new SerializedPayload(
                serializer.Identifier,
                Serialization.ManifestFor(serializer, state.payload),
                serializer.ToBinary(state.payload)
            );
        });

    public SnapshotRow Serialize(SnapshotMetadata metadata, object snapshot) =>
        new(
            metadata.PersistenceId,
            metadata.SequenceNr,
            SnapshotRange.ToUtcTicks(metadata.Timestamp),
            Serialize(snapshot)
        );

    public Persistent Deserialize(EventRow row) =>
        new(
            Deserialize(row.Payload),
            row.SequenceNr,
            row.PersistenceId,
            row.Payload.Manifest,
            isDeleted: false,
            ActorRefs.NoSender,
            writerGuid: null,
            row.Timestamp
        );

    public SelectedSnapshot Deserialize(SnapshotRow row) =>
        new(new(row.PersistenceId, row.SequenceNr, new(row.CreatedAt, DateTimeKind.Utc)), Deserialize(row.Payload));

    private object Deserialize(in SerializedPayload payload) =>
        _serialization.Deserialize(payload.Bytes, payload.SerializerId, payload.Manifest);
}
