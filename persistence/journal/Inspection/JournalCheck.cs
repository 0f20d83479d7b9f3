using System.Collections.Immutable;
using IpvlanActors.Journal.Retention;
using IpvlanActors.Sqlite;
using Microsoft.Data.Sqlite;

namespace IpvlanActors.Journal.Inspection;

/// <summary>The result of one check.</summary>
public sealed record JournalChecked(string What, string Found, ImmutableArray<string> Problems);

/// <param name="Notes">Informational findings that do not indicate corruption.</param>
public sealed record JournalReport(ImmutableArray<JournalChecked> Checks, ImmutableArray<string> Notes)
{
    public bool IsSound => Checks.All(c => c.Problems.IsEmpty);
}

/// <summary>Verifies a whole journal without modifying it. The daemon may be running.</summary>
public sealed class JournalCheck
{
    private readonly Dictionary<string, ReplayedEntity> _entities = [with(StringComparer.Ordinal)];
    private readonly Dictionary<string, long> _lastSequenceNrs = [with(StringComparer.Ordinal)];
    private readonly HashSet<string> _incompleteIds = [with(StringComparer.Ordinal)];
    private readonly List<string> _unreadable = [];
    private readonly List<string> _gaps = [];
    private readonly List<string> _violations = [];
    private readonly List<string> _notes = [];
    private readonly long _cut;
    private long _eventCount;

    private JournalCheck(IReadOnlyDictionary<string, long> deletedTo, long cut)
    {
        _cut = cut;
        foreach (var (id, to) in deletedTo)
        {
            _lastSequenceNrs[id] = to;
            _incompleteIds.Add(id);
            _notes.Add($"{id}: state checks were skipped because events up to {to} were deleted");
        }
    }

    /// <exception cref="FileNotFoundException">There is no such file.</exception>
    public static JournalReport Run(string path, IProgress<JournalProgress>? progress = null)
    {
        if (!File.Exists(path))
            throw new FileNotFoundException($"Journal {path} not found.", path);
        progress?.Report(new("checking the file"));
        var integrity = CheckIntegrity(path);
        try
        {
            var check = new JournalCheck(SqliteIntegrity.GetDeletedSequenceNrs(path), ReadCut(path));
            foreach (var entry in JournalReader.Read(path, progress))
                check.CheckEntry(entry);
            return check.BuildReport(integrity);
        }
        catch (Exception e) when (e is SqliteException or InvalidCastException)
        {
            return new([integrity, new("rows", "could not be read", [e.Message])], []);
        }
    }

    private static long ReadCut(string path)
    {
        using var journal = SqliteJournalView.Open(path);
        return journal.ReadCut()?.Ordering ?? 0;
    }

    private static JournalChecked CheckIntegrity(string path)
    {
        const string CheckName = "SQLite integrity_check";
        try
        {
            return SqliteIntegrity.Check(path) is { Count: > 0 } problems
                ? new(CheckName, "damage", [.. problems])
                : new(CheckName, "ok", []);
        }
        catch (SqliteException e)
        {
            return new(CheckName, "could not be run", [e.Message]);
        }
    }

    private void CheckEntry(JournalEntry entry)
    {
        var row = entry.Row;
        _eventCount++;
        var isCompacted = IsCompacted(row);
        if (isCompacted || (row.Ordering <= _cut && CompactionPlanner.IsLateList(row)))
            _lastSequenceNrs[row.PersistenceId] = row.SequenceNr - 1;
        CheckSequence(row);
        if (entry.DecodeError is { } reason)
        {
            _unreadable.Add($"{FormatLocation(row)}: {reason}");
            _incompleteIds.Add(row.PersistenceId);
        }
        else if (entry.Event is null)
        {
            _notes.Add($"{FormatLocation(row)}: not an ipvland event ({row.Manifest}, serializer {row.SerializerId})");
        }
        else
        {
            ValidateAndApply(row, entry.Event, isCompacted);
        }
    }

    /// <summary>
    /// Returns whether compaction has deleted the events before this one. A voter can have older events of the registry
    /// before the gap, if it caught up from a compacted journal.
    /// </summary>
    private bool IsCompacted(JournalRow row) =>
        RegistryStreams.MayFollowGap(row.Manifest)
        && (
            !_lastSequenceNrs.TryGetValue(row.PersistenceId, out var last)
            || (row.SequenceNr > last + 1 && RegistryStreams.Contains(row.PersistenceId))
        );

    private void CheckSequence(JournalRow row)
    {
        var last = _lastSequenceNrs.GetValueOrDefault(row.PersistenceId);
        if (row.SequenceNr != last + 1)
        {
            _gaps.Add(
                row.SequenceNr > last + 1
                    ? $"{row.PersistenceId}: {FormatRange(last + 1, row.SequenceNr - 1)} missing"
                    : $"{FormatLocation(row)}: out of order, stored after event {last}"
            );
            _incompleteIds.Add(row.PersistenceId);
        }

        _lastSequenceNrs[row.PersistenceId] = Math.Max(last, row.SequenceNr);
    }

    /// <summary>
    /// Validates and applies an event. Validation is skipped after a missing or unreadable event, as the replayed state
    /// is unreliable.
    /// </summary>
    private void ValidateAndApply(JournalRow row, object @event, bool isCompacted)
    {
        if (!_entities.TryGetValue(row.PersistenceId, out var entity))
        {
            if (ReplayedEntity.Create(row.PersistenceId) is not { } found)
            {
                _violations.Add($"{FormatLocation(row)} {row.Manifest}: unrecognized persistence ID");
                return;
            }

            _entities[row.PersistenceId] = entity = found;
        }

        if (!_incompleteIds.Contains(row.PersistenceId) && !(isCompacted && @event is NetworkRemoved))
        {
            _violations.AddRange(
                JournalEvents
                    .Validate(row.PersistenceId, entity.State, @event)
                    .Select(p => $"{FormatLocation(row)} {row.Manifest}: {p}")
            );
        }

        if (CheckHost(@event) is { } error)
            _violations.Add($"{FormatLocation(row)} {row.Manifest}: {error}");
        entity.Evolve(@event);
    }

    private string? CheckHost(object @event)
    {
        if (
            @event is not (HostNetworkEvent or EndpointEvent)
            || _entities.GetValueOrDefault(PersistenceIds.Host)?.State is not HostState { Id: { } host }
        )
        {
            return null;
        }

        var writer = JournalEvents.GetStamp(@event).Host;
        return writer == host ? null : $"written by host {writer}, but this journal belongs to host {host}";
    }

    private JournalReport BuildReport(JournalChecked integrity)
    {
        var crossChecks =
            _incompleteIds.Count == 0 ? new CrossChecks(_entities.ToDictionary(s => s.Key, s => s.Value.State)) : null;
        var incompleteSuffix = crossChecks is null ? $", {_incompleteIds.Count} incomplete" : "";
        return new(
            [
                integrity,
                new("every event can be read", $"{_eventCount} events", [.. _unreadable]),
                new("no gaps in sequence numbers", $"{_lastSequenceNrs.Count} ids", [.. _gaps]),
                new(
                    "every event may follow those before it",
                    $"{_entities.Count} ids{incompleteSuffix}",
                    [.. _violations]
                ),
                new(
                    "journals agree with each other",
                    crossChecks?.Counts ?? "not judged",
                    [.. crossChecks?.FindProblems() ?? []]
                ),
            ],
            [.. _notes, .. crossChecks?.GetNotes() ?? []]
        );
    }

    private static string FormatRange(long from, long to) =>
        from == to ? $"event {from} is" : $"events {from} to {to} are";

    private static string FormatLocation(JournalRow row) => $"{row.PersistenceId} #{row.SequenceNr}";
}
