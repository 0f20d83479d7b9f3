using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Snapshot;
using IpvlanActors.Rows;

namespace IpvlanActors.Sqlite;

/// <summary>
/// The SQLite snapshot store plugin. It shares the journal's group commits, so the two never contend for the file.
/// </summary>
public sealed class SqliteSnapshotStore : SnapshotStore
{
    private readonly PayloadSerialization _serialization = new((ExtendedActorSystem)Context.System);
    private readonly SqliteDatabase _database;

    public SqliteSnapshotStore(Config config)
    {
        var path = PluginPath.Resolve(config, Context.System);
        _database = SqliteDatabase.Open(path, SettingsFor(config));
    }

    protected override async Task<SelectedSnapshot?> LoadAsync(
        string persistenceId,
        SnapshotSelectionCriteria criteria,
        CancellationToken cancellationToken
    )
    {
        var row = await _database.File.ReadAfterPendingWrites(persistenceId, connection =>
        {
            cancellationToken.ThrowIfCancellationRequested();
            return connection.LoadSnapshot(SnapshotRange.Create(persistenceId, criteria));
        });
        return row is null ? null : _serialization.Deserialize(row);
    }

    protected override Task SaveAsync(SnapshotMetadata metadata, object snapshot, CancellationToken cancellationToken)
    {
        var row = _serialization.Serialize(metadata, snapshot);
        return _database.File.Write(
            new(row.PersistenceId, rows: 1, row.Payload.Bytes.Length, c => c.Save(row), cancellationToken)
        );
    }

    protected override Task DeleteAsync(SnapshotMetadata metadata, CancellationToken cancellationToken) =>
        Delete(SnapshotRange.Create(metadata), cancellationToken);

    protected override Task DeleteAsync(
        string persistenceId,
        SnapshotSelectionCriteria criteria,
        CancellationToken cancellationToken
    ) => Delete(SnapshotRange.Create(persistenceId, criteria), cancellationToken);

    protected override void PostStop()
    {
        _database.Dispose();
        base.PostStop();
    }

    private static SqliteSettings SettingsFor(Config config)
    {
        var ownFile = config.GetString("path", "").Length > 0;
        return SqliteSettings.From(
            ownFile ? config : Context.System.Settings.Config.GetConfig(SqlitePersistence.JournalPlugin)
        );
    }

    private Task Delete(SnapshotRange range, CancellationToken cancellationToken) =>
        _database.File.Write(new(range.PersistenceId, rows: 1, bytes: 0, c => c.Delete(range), cancellationToken));
}
