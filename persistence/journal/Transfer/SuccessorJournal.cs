using IpvlanActors.Journal.Inspection;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Journal.Transfer;

/// <summary>Replaces a stopped node's journal with the journal of a new host.</summary>
public static class SuccessorJournal
{
    /// <summary>Swaps the journals atomically. The new one has no cluster, blocks or endpoints.</summary>
    /// <param name="now">Carries the new host ID.</param>
    /// <param name="keepsNetworks">Whether to copy the networks' definitions and their runtime bindings.</param>
    /// <returns>The path at which the previous journal was kept.</returns>
    /// <exception cref="IOException">The journal is in use or cannot be written.</exception>
    public static async Task<string?> Install(string path, Stamp now, bool keepsNetworks)
    {
        List<(string Id, object Event)> events = [(PersistenceIds.Host, new HostBorn(now, now.Host))];
        if (keepsNetworks)
            events.AddRange([.. CopyDefinitions(path, now), .. CopyAttachments(path, now)]);
        var folder = path + ".successor";
        var staged = Path.Combine(folder, "journal.db");
        if (Directory.Exists(folder))
            Directory.Delete(folder, recursive: true);
        Directory.CreateDirectory(folder);
        await using (var journal = new JournalSession(SqlitePersistence.ConfigFor(staged)))
        {
            foreach (var stream in events.GroupBy(e => e.Id, e => e.Event))
            {
                await journal.Append(
                    stream.Key,
                    [.. stream.Select((e, n) => ExportedEvent.Create(stream.Key, n + 1, e))]
                );
            }
        }

        await SqliteDatabase.WhenClosed(staged);
        var previous = SqliteRestore.Replace(path, staged, now.At);
        Directory.Delete(folder, recursive: true);
        return previous;
    }

    private static IEnumerable<(string, object)> CopyDefinitions(string path, Stamp now)
    {
        foreach (var id in ((RegistryState)JournalReplay.Run(path, PersistenceIds.Registry).State).Networks.Keys)
        {
            var stream = PersistenceIds.Network(id);
            if (JournalReplay.Run(path, stream).State is not NetworkState { Exists: true, Spec: { } spec } network)
                continue;
            yield return (PersistenceIds.Registry, new NetworkNameReserved(now, id, spec));
            yield return (stream, new NetworkCreated(new(network.Created.At, now.Host), id, spec));
        }
    }

    private static IEnumerable<(string, object)> CopyAttachments(string path, Stamp now)
    {
        foreach (var (id, network) in HostJournal.LoadView(path).Networks)
        {
            if (network is not { Spec: { } spec, Parent: { } parent })
                continue;
            var stream = PersistenceIds.HostNetwork(now.Host, id);
            yield return (stream, new NetworkAttached(now, id, spec, parent, network.Created));
            if (network.OwnsParent)
                yield return (stream, new ParentLinkCreated(now, parent));
            if (network.Binding is { } binding)
            {
                yield return (
                    stream,
                    new NetworkBound(now, binding.Key, binding.IsMaker)
                    {
                        Pools = binding.Pools,
                        Protection = binding.Protection,
                    }
                );
            }
        }
    }
}
