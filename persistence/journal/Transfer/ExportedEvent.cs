namespace IpvlanActors.Journal.Transfer;

/// <summary>An event being transferred between journals.</summary>
/// <param name="Payload">The event as serialized by <see cref="JournalEvents"/>.</param>
public sealed record ExportedEvent(string PersistenceId, long SequenceNr, string Manifest, byte[] Payload)
{
    public static ExportedEvent Create(string id, long sequenceNr, object @event) =>
        new(id, sequenceNr, JournalEvents.Manifest(@event), JournalEvents.Write(@event));

    /// <summary>Returns whether the ID holds cluster-wide state rather than host state.</summary>
    public static bool IsRegistryStream(string id) => Retention.RegistryStreams.Contains(id);

    /// <exception cref="UnreadableEventException">The payload cannot be decoded.</exception>
    public object Read()
    {
        try
        {
            return JournalEvents.Read(Manifest, Payload);
        }
        catch (UnreadableEventException e)
        {
            throw new UnreadableEventException($"{PersistenceId} #{SequenceNr}", e);
        }
    }

    /// <summary>
    /// Compares two events after reserializing them, because an older journal format may encode them differently.
    /// </summary>
    public bool IsEquivalentTo(ExportedEvent other) =>
        (PersistenceId, SequenceNr) == (other.PersistenceId, other.SequenceNr)
        && Reserialize(Read()).SequenceEqual(Reserialize(other.Read()));

    private static byte[] Reserialize(object @event) => JournalEvents.Write(@event);
}
