namespace IpvlanActors.Journal.Inspection;

/// <summary>A summary of one persistence ID in a journal.</summary>
/// <param name="LastAt">The time of its last event.</param>
/// <param name="Name">The entity's display name, or empty if it has none.</param>
public sealed record JournalListing(
    string PersistenceId,
    long Events,
    long LastSequenceNr,
    DateTimeOffset LastAt,
    string Name
)
{
    /// <summary>Lists all persistence IDs in sorted order.</summary>
    public static IReadOnlyList<JournalListing> Load(string path)
    {
        var ids = new SortedDictionary<string, JournalListing>(StringComparer.Ordinal);
        foreach (var entry in JournalReader.Read(path))
        {
            var id = entry.Row.PersistenceId;
            var previous = ids.GetValueOrDefault(id) ?? new(id, 0, 0, default, "");
            ids[id] = previous with
            {
                Events = previous.Events + 1,
                LastSequenceNr = entry.Row.SequenceNr,
                LastAt = entry.At,
                Name = GetEntityName(entry.Event) ?? previous.Name,
            };
        }

        return [.. ids.Values];
    }

    private static string? GetEntityName(object? @event) =>
        @event switch
        {
            EndpointCreated e => e.Name,
            NetworkAttached e => e.Spec.Name,
            NetworkBaseline e => e.State.Spec?.Name,
            OwnershipBaseline e => e.State.Spec?.Name,
            NetworkCreated e => e.Spec.Name,
            HostBorn e => e.Id.ToString(),
            _ => null,
        };
}
