using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Persistence;
using Akka.Persistence.Journal;
using IpvlanActors.Postgres.Storage;
using IpvlanActors.Rows;

namespace IpvlanActors.Postgres;

/// <summary>
/// The PostgreSQL journal plugin. Each WriteMessages batch is stored atomically, even if it has several atomic writes,
/// because Akka.Persistence reports a failure for the whole batch. A write that cannot be serialized is rejected
/// individually beforehand.
/// </summary>
[SuppressMessage(
    "Design",
    "CA1001:Types that own disposable fields should be disposable",
    Justification = "PostStop disposes of it"
)]
public sealed class PostgresJournal : AsyncWriteJournal, IWithTimers
{
    /// <summary>Health check intervals. Checks are more frequent during an outage, as callers may be waiting.</summary>
    private static readonly TimeSpan HealthCheckInterval = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan OutageCheckInterval = TimeSpan.FromMilliseconds(300);

    private readonly PayloadSerialization _serialization = new((ExtendedActorSystem)Context.System);
    private readonly Dictionary<string, Gap> _gaps = [with(StringComparer.Ordinal)];
    private readonly Database _database;
    private readonly Writer _writer;
    private readonly string _termPersistenceId;

    public PostgresJournal(Config config)
    {
        var (connection, monitor) = (config.GetString("connection-string"), PostgresMonitor.Get(Context.System));
        _termPersistenceId = config.GetString("term-of");
        _database = new(connection, new(ConnectionDefaults.GetDisplayName(connection), monitor, Context.GetLogger()));
        _writer = new(_database, config.GetString("host"), monitor);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>
    /// Returns the highest sequence number. Akka calls this before replaying events, so the registry's new leadership
    /// term begins here and locks out earlier writers.
    /// </summary>
    public override async Task<long> ReadHighestSequenceNrAsync(
        string persistenceId,
        long fromSequenceNr,
        CancellationToken cancellationToken
    )
    {
        if (persistenceId == _termPersistenceId)
            await _writer.BeginTerm(cancellationToken);
        return await _database.ReadFirst(
            persistenceId,
            () => Statements.HighestSequenceNr(persistenceId),
            row => row.GetInt64(0),
            cancellationToken
        );
    }

    public override async Task ReplayMessagesAsync(
        IActorContext context,
        string persistenceId,
        long fromSequenceNr,
        long toSequenceNr,
        long max,
        Action<IPersistentRepresentation> recoveryCallback
    )
    {
        var range = new EventRange(persistenceId, fromSequenceNr, toSequenceNr, max);
        await foreach (var row in _database.Read(Statements.Replay(range), row => Statements.Event(persistenceId, row)))
            recoveryCallback(_serialization.Deserialize(row));
    }

    protected override async Task<IImmutableList<Exception?>?> WriteMessagesAsync(
        IEnumerable<AtomicWrite> messages,
        CancellationToken cancellationToken
    )
    {
        var batch = new WriteBatch(_serialization);
        var writes = messages.ToList();
        writes.ForEach(batch.Add);
        var predecessor = GetPredecessor(writes[0]);
        if (batch.Rejections is { } rejections)
            RecordGap(writes, rejections, predecessor);

        if (batch.Rows is [var first, ..] rows)
        {
            var append = new PendingAppend(rows, first.SequenceNr == writes[0].LowestSequenceNr ? predecessor : 0);
            await _database.Enqueue(first.PersistenceId, () => _writer.Write(append));
        }

        return batch.Rejections;
    }

    protected override Task DeleteMessagesToAsync(
        string persistenceId,
        long toSequenceNr,
        CancellationToken cancellationToken
    ) => _database.Write(persistenceId, [Statements.DeleteEvents(persistenceId, toSequenceNr)], cancellationToken);

    protected override void PreStart()
    {
        if (_termPersistenceId.Length > 0)
            Self.Tell(new CheckHealth());
        base.PreStart();
    }

    protected override bool ReceivePluginInternal(object message)
    {
        if (message is HealthChecked)
        {
            Timers.StartSingleTimer(
                new CheckHealth(),
                new CheckHealth(),
                _database.Health.IsUnavailable ? OutageCheckInterval : HealthCheckInterval
            );
        }

        if (message is not CheckHealth)
            return message is HealthChecked;
        _ = _writer.CheckHealth().PipeTo(Self, success: () => new HealthChecked(), failure: _ => new HealthChecked());
        return true;
    }

    protected override void PostStop()
    {
        _writer.Dispose();
        _database.Dispose();
        _database.Health.Close();
        base.PostStop();
    }

    /// <summary>
    /// Returns the sequence number of the row that must precede this write, skipping rejected writes.
    /// </summary>
    private long GetPredecessor(AtomicWrite write)
    {
        var previous = write.LowestSequenceNr - 1;
        return _gaps.Remove(write.PersistenceId, out var gap) && gap.To == previous ? gap.After : previous;
    }

    /// <summary>
    /// Records the gap in sequence numbers left when the last writes of a batch are rejected, so that the next write
    /// does not mistake it for lost rows.
    /// </summary>
    private void RecordGap(List<AtomicWrite> writes, IImmutableList<Exception?> rejections, long predecessor)
    {
        for (var n = 0; n < writes.Count; n++)
        {
            if (rejections[n] is null)
                predecessor = writes[n].HighestSequenceNr;
        }

        var last = writes[^1];
        if (predecessor != last.HighestSequenceNr)
            _gaps[last.PersistenceId] = new(predecessor, last.HighestSequenceNr);
    }

    /// <param name="After">The last stored sequence number before the gap.</param>
    private readonly record struct Gap(long After, long To);

    private sealed record HealthChecked;

    private sealed record CheckHealth;
}
