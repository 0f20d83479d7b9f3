using System.Collections.Immutable;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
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
    private readonly Dictionary<string, Subject> _subjects = new(StringComparer.Ordinal);
    private readonly Dictionary<string, long> _last = new(StringComparer.Ordinal);
    private readonly HashSet<string> _broken = new(StringComparer.Ordinal);
    private readonly List<string> _unreadable = [];
    private readonly List<string> _gaps = [];
    private readonly List<string> _misfits = [];
    private readonly List<string> _notes = [];
    private long _events;

    private JournalCheck(IReadOnlyDictionary<string, long> deletedTo)
    {
        foreach (var (id, to) in deletedTo)
        {
            _last[id] = to;
            _broken.Add(id);
            _notes.Add($"{id}: state checks were skipped because events up to {to} were deleted");
        }
    }

    /// <exception cref="FileNotFoundException">There is no such file.</exception>
    public static JournalReport Run(string path, IProgress<JournalProgress>? progress = null)
    {
        if (!File.Exists(path))
            throw new FileNotFoundException($"Journal {path} not found.", path);
        progress?.Report(new("checking the file"));
        var integrity = Integrity(path);
        try
        {
            var check = new JournalCheck(SqliteIntegrity.DeletedTo(path));
            foreach (var entry in JournalReader.Read(path, progress))
                check.Take(entry);
            return check.Report(integrity);
        }
        catch (Exception e) when (e is SqliteException or InvalidCastException)
        {
            return new([integrity, new("rows", "could not be read", [e.Message])], []);
        }
    }

    private static JournalChecked Integrity(string path)
    {
        const string What = "SQLite integrity_check";
        try
        {
            return SqliteIntegrity.Problems(path) is { Count: > 0 } problems
                ? new(What, "damage", [.. problems])
                : new(What, "ok", []);
        }
        catch (SqliteException e)
        {
            return new(What, "could not be run", [e.Message]);
        }
    }

    private void Take(JournalEntry entry)
    {
        var row = entry.Row;
        _events++;
        Follow(row);
        if (entry.Unreadable is { } why)
        {
            _unreadable.Add($"{Place(row)}: {why}");
            _broken.Add(row.PersistenceId);
        }
        else if (entry.Event is null)
        {
            _notes.Add($"{Place(row)}: not an ipvland event ({row.Manifest}, serializer {row.SerializerId})");
        }
        else
        {
            Fold(row, entry.Event);
        }
    }

    private void Follow(JournalRow row)
    {
        var last = _last.GetValueOrDefault(row.PersistenceId);
        if (row.SequenceNr != last + 1)
        {
            _gaps.Add(
                row.SequenceNr > last + 1
                    ? $"{row.PersistenceId}: {Events(last + 1, row.SequenceNr - 1)} missing"
                    : $"{Place(row)}: out of order, stored after event {last}"
            );
            _broken.Add(row.PersistenceId);
        }

        _last[row.PersistenceId] = Math.Max(last, row.SequenceNr);
    }

    /// <summary>
    /// Validates and applies an event. State rules are skipped after a gap or unreadable event, as the state is
    /// unreliable.
    /// </summary>
    private void Fold(JournalRow row, object @event)
    {
        if (!_subjects.TryGetValue(row.PersistenceId, out var subject))
        {
            if (Subject.Of(row.PersistenceId) is not { } found)
            {
                _misfits.Add($"{Place(row)} {row.Manifest}: unrecognized persistence ID");
                return;
            }

            _subjects[row.PersistenceId] = subject = found;
        }

        if (!_broken.Contains(row.PersistenceId))
        {
            _misfits.AddRange(
                EventRules
                    .Broken(row.PersistenceId, subject.State, @event)
                    .Select(p => $"{Place(row)} {row.Manifest}: {p}")
            );
        }

        if (WrongHost(@event) is { } wrong)
            _misfits.Add($"{Place(row)} {row.Manifest}: {wrong}");
        subject.Evolve(@event);
    }

    private string? WrongHost(object @event)
    {
        if (
            @event is not (HostNetworkEvent or EndpointEvent)
            || _subjects.GetValueOrDefault(PersistenceIds.Host)?.State is not HostState { Id: { } host }
        )
        {
            return null;
        }

        var by = JournalEvents.StampOf(@event).Host;
        return by == host ? null : $"written by host {by}, but this journal belongs to host {host}";
    }

    private JournalReport Report(JournalChecked integrity)
    {
        var cross = _broken.Count == 0 ? new CrossChecks(_subjects.ToDictionary(s => s.Key, s => s.Value.State)) : null;
        var partly = cross is null ? $", {_broken.Count} incomplete" : "";
        return new(
            [
                integrity,
                new("every event can be read", $"{_events} events", [.. _unreadable]),
                new("no gaps in sequence numbers", $"{_last.Count} ids", [.. _gaps]),
                new("every event may follow those before it", $"{_subjects.Count} ids{partly}", [.. _misfits]),
                new("journals agree with each other", cross?.Counts ?? "skipped", [.. cross?.Problems() ?? []]),
            ],
            [.. _notes, .. cross?.Notes() ?? []]
        );
    }

    private static string Events(long from, long to) => from == to ? $"event {from} is" : $"events {from} to {to} are";

    private static string Place(JournalRow row) => $"{row.PersistenceId} #{row.SequenceNr}";
}
