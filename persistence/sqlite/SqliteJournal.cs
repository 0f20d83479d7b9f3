using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Journal;
using IpvlanActors.Rows;

namespace IpvlanActors.Sqlite;

/// <summary>
/// The SQLite journal plugin. Each WriteMessages batch is stored atomically, even if it has several atomic writes,
/// because Akka.Persistence reports a failure for the whole batch. A write that cannot be serialized is rejected
/// individually beforehand.
/// </summary>
[SuppressMessage(
    "Design",
    "CA1001:Types that own disposable fields should be disposable",
    Justification = "PostStop disposes of them"
)]
public class SqliteJournal : AsyncWriteJournal
{
    /// <summary>Marks an event that needs no fsync of its own. The next ordinary write makes it durable.</summary>
    private const string ProvisionalTag = "provisional";

    private readonly PayloadSerialization _serialization = new((ExtendedActorSystem)Context.System);
    private readonly CancellationTokenSource _stopped = new();
    private readonly SqliteDatabase _database;

    public SqliteJournal(Config config) =>
        _database = SqliteDatabase.Open(PluginPath.Resolve(config, Context.System), SqliteSettings.From(config));

    public override Task<long> ReadHighestSequenceNrAsync(
        string persistenceId,
        long fromSequenceNr,
        CancellationToken cancellationToken
    ) => _database.File.ReadAfterPendingWrites(persistenceId, connection =>
        {
            cancellationToken.ThrowIfCancellationRequested();
            return connection.HighestSequenceNr(persistenceId);
        });

    public override Task ReplayMessagesAsync(
        IActorContext context,
        string persistenceId,
        long fromSequenceNr,
        long toSequenceNr,
        long max,
        Action<IPersistentRepresentation> recoveryCallback
    )
    {
        var stopped = _stopped.Token;
        return _database.File.Read(connection =>
        {
            connection.Replay(
                new(persistenceId, fromSequenceNr, toSequenceNr, max),
                row => recoveryCallback(_serialization.Deserialize(row)),
                stopped
            );
            return true;
        });
    }

    protected override async Task<IImmutableList<Exception?>?> WriteMessagesAsync(
        IEnumerable<AtomicWrite> messages,
        CancellationToken cancellationToken
    )
    {
        var batch = new WriteBatch(_serialization);
        foreach (var write in messages)
            batch.Add(write);

        if (batch.Rows.Count > 0)
            await Write(batch.Rows, cancellationToken);
        return batch.Rejections;
    }

    internal virtual Task Write(List<EventRow> rows, CancellationToken cancellationToken)
    {
        var isProvisional = rows.TrueForAll(r => r.Tags?.Contains(ProvisionalTag) == true);
        var stored = isProvisional ? rows.ConvertAll(r => r with { Tags = r.Tags!.Remove(ProvisionalTag) }) : rows;
        var bytes = rows.Sum(r => (long)r.Payload.Bytes.Length);
        return _database.File.Write(
            new(rows[0].PersistenceId, rows.Count, bytes, c => c.Insert(stored), cancellationToken)
            {
                IsProvisional = isProvisional,
            }
        );
    }

    protected override Task DeleteMessagesToAsync(
        string persistenceId,
        long toSequenceNr,
        CancellationToken cancellationToken
    ) =>
        _database.File.Write(
            new(persistenceId, rows: 1, bytes: 0, c => c.DeleteEvents(persistenceId, toSequenceNr), cancellationToken)
        );

    protected override void PostStop()
    {
        _stopped.Cancel();
        _stopped.Dispose();
        _database.Dispose();
        base.PostStop();
    }
}
