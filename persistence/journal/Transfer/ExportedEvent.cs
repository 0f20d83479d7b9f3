using IpvlanActors.Domain.Deciding;

namespace IpvlanActors.Journal.Transfer;

/// <summary>An event being transferred between journals.</summary>
/// <param name="Payload">The event as serialized by <see cref="JournalEvents"/>.</param>
public sealed record ExportedEvent(string PersistenceId, long SequenceNr, string Manifest, byte[] Payload)
{
    public static ExportedEvent Of(string id, long number, object @event) =>
        new(id, number, JournalEvents.Manifest(@event), JournalEvents.Write(@event));

    /// <summary>Returns whether the ID holds cluster-wide state rather than host state.</summary>
    public static bool IsOfRegistry(string id) => id == PersistenceIds.Registry || PersistenceIds.IsNetwork(id, out _);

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
    /// Compares two events after reserializing them, because an older version may have written different bytes.
    /// </summary>
    public bool SaysTheSameAs(ExportedEvent other) =>
        (PersistenceId, SequenceNr) == (other.PersistenceId, other.SequenceNr)
        && Today(Read()).SequenceEqual(Today(other.Read()));

    private static byte[] Today(object @event) => JournalEvents.Write(@event);
}
