using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Persistence;
using Akka.Persistence.Snapshot;
using IpvlanActors.Postgres.Storage;
using IpvlanActors.Rows;

namespace IpvlanActors.Postgres;

/// <summary>The snapshot store plug-in.</summary>
[SuppressMessage(
    "Design",
    "CA1001:Types that own disposable fields should be disposable",
    Justification = "PostStop disposes of it"
)]
public sealed class PostgresSnapshotStore : SnapshotStore
{
    private readonly PayloadSerialization _serialization = new((ExtendedActorSystem)Context.System);
    private readonly Database _database;

    public PostgresSnapshotStore(Config config)
    {
        var connection = config.GetString("connection-string");
        _database = new(
            connection,
            new(ConnectionDefaults.GetDisplayName(connection), PostgresMonitor.NoOp, Context.GetLogger())
        );
    }

    protected override async Task<SelectedSnapshot?> LoadAsync(
        string persistenceId,
        SnapshotSelectionCriteria criteria,
        CancellationToken cancellationToken
    )
    {
        var range = SnapshotRange.Create(persistenceId, criteria);
        var found = await _database.ReadFirst(
            persistenceId,
            () => Statements.Load(range),
            row => Statements.ReadSnapshot(persistenceId, row),
            cancellationToken
        );
        return found is null ? null : _serialization.Deserialize(found);
    }

    protected override Task SaveAsync(
        SnapshotMetadata metadata,
        object snapshot,
        CancellationToken cancellationToken
    ) =>
        _database.Write(
            metadata.PersistenceId,
            [Statements.Save(_serialization.Serialize(metadata, snapshot))],
            cancellationToken
        );

    protected override Task DeleteAsync(SnapshotMetadata metadata, CancellationToken cancellationToken) =>
        _database.Write(metadata.PersistenceId, [Statements.Delete(SnapshotRange.Create(metadata))], cancellationToken);

    protected override Task DeleteAsync(
        string persistenceId,
        SnapshotSelectionCriteria criteria,
        CancellationToken cancellationToken
    ) =>
        _database.Write(
            persistenceId,
            [Statements.Delete(SnapshotRange.Create(persistenceId, criteria))],
            cancellationToken
        );

    protected override void PostStop()
    {
        _database.Dispose();
        base.PostStop();
    }
}
