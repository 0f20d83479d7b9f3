using IpvlanActors.Domain.Ipam;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Daemon.Journal;

/// <summary>Adds to events what only other events record: containers' names, and the values before an update.</summary>
internal sealed class EventDetails(SqliteJournalView journal)
{
    private static readonly string[] Updates = [nameof(NetworkUpdated), nameof(NetworkUpdateApplied)];

    private static readonly string[] Definitions =
    [
        .. Updates,
        nameof(NetworkCreated),
        nameof(OwnershipBaseline),
        nameof(NetworkAttached),
        nameof(NetworkBaseline),
    ];

    private readonly Dictionary<EndpointId, string> _names = [];
    private readonly Dictionary<string, List<JournalRow>> _definitions = [];

    public static bool IsNeededBy(JournalChange change) => change.Endpoint is not null || Updates.Contains(change.Name);

    public static ImmutableArray<JournalChange> Add(string path, IEnumerable<JournalChange> changes)
    {
        using var journal = SqliteJournalView.Open(path);
        return [.. changes.Select(new EventDetails(journal).Add)];
    }

    private JournalChange Add(JournalChange change) =>
        change.Endpoint is { } endpoint ? change with { EndpointName = GetName(endpoint) }
        : Updates.Contains(change.Name) ? change with { Text = change.Text + DescribeUpdate(change) }
        : change;

    private string GetName(EndpointId endpoint) =>
        _names.TryGetValue(endpoint, out var known)
            ? known
            : _names[endpoint] = EndpointRecord
                .Create(
                    journal
                        .ReadEvents(PersistenceIds.Endpoint(endpoint))
                        .Select(row => JournalReader.Read(row).Event)
                        .OfType<EndpointEvent>()
                )
                ?.Name
                ?? "";

    private string DescribeUpdate(JournalChange change)
    {
        var id = change.PersistenceId;
        if (!_definitions.TryGetValue(id, out var rows))
            _definitions[id] = rows = [.. journal.ReadEvents(id).Where(row => Definitions.Contains(row.Manifest))];
        if (
            rows.Where(row => row.SequenceNr <= change.SequenceNr).TakeLast(2).Select(GetSpec).ToList()
            is not [{ } before, { } after]
        )
        {
            return "";
        }

        var changes = SpecChange
            .Between(before, after)
            .Where(c => !NetworkUsers.IsUsageLabel(c.Subject.Split(' ')[^1]));
        return string.Concat(
            changes.Select(c =>
                c switch
                {
                    { Before: null } => $"; added {c.Subject} {c.After}",
                    { After: null } => $"; removed {c.Subject} {c.Before}",
                    _ => $"; changed {c.Subject} from {c.Before} to {c.After}",
                }
            )
        );
    }

    private static NetworkSpec? GetSpec(JournalRow row) =>
        JournalReader.Read(row).Event switch
        {
            NetworkCreated e => e.Spec,
            NetworkUpdated e => e.Spec,
            OwnershipBaseline e => e.State.Spec,
            NetworkAttached e => e.Spec,
            NetworkUpdateApplied e => e.Spec,
            NetworkBaseline e => e.State.Spec,
            _ => null,
        };
}
