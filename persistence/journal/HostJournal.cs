using System.Collections.Immutable;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Journal.Retention;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Journal;

/// <summary>
/// Loads a node's state at startup without an actor system. It reads only live data: each network from its latest
/// snapshot, and the existing endpoints, which are found through their allocated addresses.
/// </summary>
public static class HostJournal
{
    /// <summary>
    /// Replays this host's events. Rows from other serializers are skipped, so they cannot prevent startup. A missing
    /// file yields an empty view.
    /// </summary>
    /// <exception cref="UnreadableEventException">An event of this host cannot be read.</exception>
    public static HostView LoadView(string path, IProgress<JournalProgress>? progress = null)
    {
        if (!SqliteJournalFile.Exists(path))
            return HostView.Empty;
        using var journal = SqliteJournalView.Open(path);
        var view = LoadHost(journal);
        foreach (var id in journal.ListIds(PersistenceIds.HostNetworks).Where(id => id != PersistenceIds.Compactions))
            view = LoadNetwork(id, journal, view, progress);
        foreach (var endpoint in view.Networks.Values.SelectMany(n => n.Holders.Keys))
            view = LoadEndpoint(endpoint, journal, view);
        return view;
    }

    /// <summary>Replays the host's own stream, and adds the stored list of hosts unless an event is newer.</summary>
    private static HostView LoadHost(SqliteJournalView journal)
    {
        var view = Replay(journal.ReadEvents(PersistenceIds.Host), HostView.Empty);
        if (journal.LoadSnapshot(PersistenceIds.Members) is not { SerializerId: JournalSerializer.Id } stored)
            return view;
        var row = new JournalRow(0, PersistenceIds.Members, 0, 0, stored.Manifest, stored.SerializerId, stored.Payload);
        return
            JournalReader.Read(row).Event is ClusterRemembered list
            && journal.ReadEvents(PersistenceIds.Host, stored.SequenceNr + 1).All(r => r.Manifest != stored.Manifest)
            ? view with
            {
                Host = view.Host.WithMembers(list.Cluster.Members),
            }
            : view;
    }

    /// <summary>
    /// Replays an endpoint separately and adds its final state, which avoids creating a new <c>HostView</c> for each
    /// event.
    /// </summary>
    private static HostView LoadEndpoint(EndpointId endpoint, SqliteJournalView journal, HostView view)
    {
        var (state, count) = (EndpointDecider.Initial, 0);
        foreach (
            var row in journal
                .ReadEvents(PersistenceIds.Endpoint(endpoint))
                .Where(r => r.SerializerId == JournalSerializer.Id)
        )
        {
            if (JournalReader.Decode(row) is not EndpointEvent @event)
                continue;
            state = EndpointDecider.Evolve(state, @event);
            count++;
        }

        return count > 0 ? view.With(endpoint, state, count) : view;
    }

    /// <summary>
    /// Returns the endpoints that the journal has recorded, including removed ones. An endpoint whose events were
    /// compacted is included at least until the next reboot, which its link cannot survive.
    /// </summary>
    public static ImmutableHashSet<EndpointId> FindJournaledEndpoints(string path, ImmutableArray<EndpointId> endpoints)
    {
        if (!SqliteJournalFile.Exists(path))
            return [];
        using var journal = SqliteJournalView.Open(path);
        return
        [
            .. endpoints.Where(e =>
                journal.LastSequenceNr(PersistenceIds.Endpoint(e)) > 0
                || journal.HasTombstone(CompactionPlanner.GetTombstone(e))
            ),
        ];
    }

    /// <summary>Returns those networks whose last event on this host records their removal.</summary>
    public static ImmutableArray<NetworkId> FindRemovedNetworks(
        string path,
        HostId host,
        ImmutableArray<NetworkId> networks
    )
    {
        if (networks.IsEmpty || !SqliteJournalFile.Exists(path))
            return [];
        using var journal = SqliteJournalView.Open(path);
        return [.. networks.Where(n => EndsWithRemoval(PersistenceIds.HostNetwork(host, n)))];

        bool EndsWithRemoval(string id) =>
            journal
                .ReadEvents(id, journal.LastSequenceNr(id))
                .Where(r => r.SerializerId == JournalSerializer.Id)
                .Any(r => JournalReader.Decode(r) is NetworkDetached { IsRemoved: true });
    }

    private static HostView LoadNetwork(
        string id,
        SqliteJournalView journal,
        HostView view,
        IProgress<JournalProgress>? progress
    )
    {
        var from = 1L;
        if (
            PersistenceIds.IsHostNetwork(id, out var network)
            && journal.LoadSnapshot(id) is { SerializerId: SnapshotSerializer.Id } snapshot
            && SnapshotSerializer.ReadHostNetwork(snapshot.Payload, snapshot.Manifest) is { } state
        )
        {
            (view, from) = (view.With(network, state, events: 0), snapshot.SequenceNr + 1);
        }

        var total = progress is null ? 0 : journal.LastSequenceNr(id);
        return Replay(
            JournalProgress.Track(
                journal.ReadEvents(id, from),
                row => row.SequenceNr,
                total,
                "replaying the journal",
                progress
            ),
            view
        );
    }

    private static HostView Replay(IEnumerable<JournalRow> rows, HostView view) =>
        rows.Where(r => r.SerializerId == JournalSerializer.Id)
            .Aggregate(view, (next, row) => next.Apply(row.PersistenceId, JournalReader.Decode(row)));
}

/// <summary>Thrown when a past state is requested whose events have been compacted.</summary>
public sealed class HistoryCompactedException : Exception
{
    internal HistoryCompactedException(string persistenceId, long requested, long first)
        : base(
            $"cannot replay {persistenceId} to event {requested}: its events before {first} were compacted. "
                + $"Specify {first} or later, or read an older backup."
        ) { }
}
