using Akka.Configuration;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Journal.Retention;

namespace IpvlanActors.Journal.Transfer;

/// <summary>The result of an export or import.</summary>
/// <param name="Events">The total number of events across all IDs.</param>
/// <param name="AlreadyThere">How many were already in the journal, such as from an interrupted import.</param>
public sealed record TransferReport(string File, int Ids, int Events, int AlreadyThere);

/// <summary>
/// Copies events between journals, so that a cluster can switch between SQLite and PostgreSQL. Transfers either the
/// registry and its networks, or a host's whole journal.
/// </summary>
public static class JournalTransfer
{
    /// <summary>Exports from a host's journal file. The daemon may be running.</summary>
    /// <exception cref="IOException">The file cannot be read, or the destination exists.</exception>
    /// <exception cref="UnreadableEventException">An event is unreadable, and would remain so after import.</exception>
    public static TransferReport Export(
        string journal,
        string destination,
        bool onlyRegistry,
        IProgress<JournalProgress>? progress = null
    ) =>
        Write(
            destination,
            [
                .. JournalReader
                    .Read(journal, progress)
                    .Where(e =>
                        e.Row.SerializerId == JournalSerializer.Id
                        && (!onlyRegistry || ExportedEvent.IsRegistryStream(e.Row.PersistenceId))
                    )
                    .Select(e =>
                        ExportedEvent.Create(e.Row.PersistenceId, e.Row.SequenceNr, JournalReader.Decode(e.Row))
                    ),
            ]
        );

    /// <summary>Exports the registry and its networks through a journal plugin. No writer may be active.</summary>
    /// <exception cref="IOException">The journal cannot be read, or the destination exists.</exception>
    public static async Task<TransferReport> Export(
        Config persistence,
        string destination,
        IProgress<JournalProgress>? progress = null
    )
    {
        progress?.Report(new("reading"));
        await using var journal = new JournalSession(persistence);
        var registry = await journal.Read(PersistenceIds.Registry);
        var events = registry.ToList();
        foreach (var network in registry.SelectMany(e => GetNetworkIds(e.Read())).Distinct())
            events.AddRange(await journal.Read(PersistenceIds.Network(network)));
        return Write(destination, events);

        // Networks that conflict with another have no NetworkNameReserved event, so also take IDs from conflicts.
        static IEnumerable<NetworkId> GetNetworkIds(object @event) =>
            @event switch
            {
                NetworkNameReserved e => [e.Network],
                ConflictsChanged e => e.Conflicts.Select(c => c.Network),
                RegistryBaseline e => e.State.Networks.Keys.Concat(e.State.Conflicts.Select(c => c.Network)),
                _ => [],
            };
    }

    /// <summary>
    /// Imports events. For each ID, the journal must be empty or hold a prefix of the export, as left by a former
    /// registry or an interrupted import. The registry's events are written last, so a partial import has none of them.
    /// </summary>
    /// <exception cref="IOException">The journal has conflicting events. Nothing is written.</exception>
    public static async Task<TransferReport> Import(
        string file,
        Config persistence,
        IProgress<JournalProgress>? progress = null
    )
    {
        progress?.Report(new("reading the export"));
        var streams = ExportFile
            .Read(file)
            .GroupBy(e => e.PersistenceId, e => e)
            .Select(s => s.ToList())
            .OrderBy(s => s[0].PersistenceId == PersistenceIds.Registry)
            .ToList();
        await using var journal = new JournalSession(persistence);
        var missing = new List<List<ExportedEvent>>();
        var events = streams.Sum(s => s.Count);
        foreach (var stream in streams)
        {
            var existing = Renumber(await journal.Read(stream[0].PersistenceId));
            if (existing.Count > stream.Count || !existing.Zip(stream).All(p => p.First.IsEquivalentTo(p.Second)))
            {
                throw new IOException(
                    $"cannot import {file}: the journal already has {existing.Count} events for "
                        + $"{stream[0].PersistenceId} that do not match the export. Nothing was changed. Import into a "
                        + "journal that has no events for this ID."
                );
            }

            if (existing.Count < stream.Count)
                missing.Add(stream[existing.Count..]);
        }

        var (written, total) = (0, missing.Sum(s => s.Count));
        foreach (var stream in missing)
        {
            await journal.Append(stream[0].PersistenceId, stream);
            progress?.Report(new("writing", written += stream.Count, total));
        }

        return new(file, streams.Count, events, events - missing.Sum(s => s.Count));
    }

    /// <summary>Numbers each compacted stream from 1 at its baseline, as plugins require for new streams.</summary>
    private static List<ExportedEvent> Renumber(IReadOnlyList<ExportedEvent> events)
    {
        var (offsets, hostEvents) = (GetOffsets(events), 0L);
        return [.. events.Select(e => e with { SequenceNr = GetNumber(e) }).Where(e => e.SequenceNr > 0)];

        // The host's stream has gaps instead of a baseline.
        long GetNumber(ExportedEvent e) =>
            e.PersistenceId == PersistenceIds.Host
                ? ++hostEvents
                : e.SequenceNr - offsets.GetValueOrDefault(e.PersistenceId);
    }

    /// <summary>Returns the number of events that precede the baseline of each compacted stream.</summary>
    private static Dictionary<string, long> GetOffsets(IReadOnlyList<ExportedEvent> events)
    {
        var (offsets, last) = (new Dictionary<string, long>(), new Dictionary<string, long>());
        foreach (var (id, sequenceNr, manifest, _) in events)
        {
            if (sequenceNr > last.GetValueOrDefault(id) + 1 && RegistryStreams.MayFollowGap(manifest))
                offsets[id] = sequenceNr - 1;
            last[id] = sequenceNr;
        }

        return offsets;
    }

    private static TransferReport Write(string destination, List<ExportedEvent> events)
    {
        var exported = Renumber(events);

        // The catalogue's version counts the registry's events, and hosts take a lower version for lost data.
        var skipped = GetOffsets(events).Where(o => RegistryStreams.Contains(o.Key)).Sum(o => o.Value);
        if (skipped > 0 && exported.FindLast(e => e.PersistenceId == PersistenceIds.Registry) is { } last)
        {
            var stamp = JournalEvents.GetStamp(last.Read()) with { Asker = Stamp.Node, RequestId = 0 };
            exported.Add(
                ExportedEvent.Create(last.PersistenceId, last.SequenceNr + 1, new VersionsSkipped(stamp, skipped))
            );
        }

        ExportFile.Write(destination, exported);
        return new(destination, exported.Select(e => e.PersistenceId).Distinct().Count(), exported.Count, 0);
    }
}
