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
    private static readonly TimeSpan LookEvery = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan LookForAwayEvery = TimeSpan.FromMilliseconds(300);

    private readonly PayloadSerialization _serialization = new((ExtendedActorSystem)Context.System);
    private readonly Dictionary<string, Gap> _gaps = new(StringComparer.Ordinal);
    private readonly Database _database;
    private readonly Writer _writer;
    private readonly string _termOf;

    public PostgresJournal(Config config)
    {
        var (connection, monitor) = (config.GetString("connection-string"), PostgresMonitor.Of(Context.System));
        _termOf = config.GetString("term-of");
        _database = new(connection, new(ConnectionDefaults.NameOf(connection), monitor, Context.GetLogger()));
        _writer = new(_database, config.GetString("host"), monitor);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>Recovery calls this first, so the new term begins here, before any event is read.</summary>
    public override async Task<long> ReadHighestSequenceNrAsync(
        string persistenceId,
        long fromSequenceNr,
        CancellationToken cancellationToken
    )
    {
        if (persistenceId == _termOf)
            await _writer.Begin(cancellationToken);
        return await _database.First(
            persistenceId,
            () => Statements.Highest(persistenceId),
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
        var after = Before(writes[0]);
        if (batch.Rejections is { } rejections)
            Remember(writes, rejections, after);

        if (batch.Rows is [var first, ..] rows)
        {
            var append = new Append(rows, first.SequenceNr == writes[0].LowestSequenceNr ? after : 0);
            await _database.Take(first.PersistenceId, () => _writer.Write(append));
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
        if (_termOf.Length > 0)
            Self.Tell(Look.Instance);
        base.PreStart();
    }

    protected override bool ReceivePluginInternal(object message)
    {
        if (message is Looked)
        {
            Timers.StartSingleTimer(
                Look.Instance,
                Look.Instance,
                _database.Health.IsAway ? LookForAwayEvery : LookEvery
            );
        }

        if (message is not Look)
            return message is Looked;
        _ = _writer.Look().PipeTo(Self, success: () => Looked.Instance, failure: _ => Looked.Instance);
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
    private long Before(AtomicWrite write)
    {
        var before = write.LowestSequenceNr - 1;
        return _gaps.Remove(write.PersistenceId, out var gap) && gap.To == before ? gap.After : before;
    }

    /// <summary>
    /// Records a trailing gap for the next write. Rejected writes use up sequence numbers but store no rows.
    /// </summary>
    private void Remember(List<AtomicWrite> writes, IImmutableList<Exception?> rejections, long after)
    {
        for (var n = 0; n < writes.Count; n++)
        {
            if (rejections[n] is null)
                after = writes[n].HighestSequenceNr;
        }

        var last = writes[^1];
        if (after != last.HighestSequenceNr)
            _gaps[last.PersistenceId] = new(after, last.HighestSequenceNr);
    }

    /// <param name="After">The last stored sequence number before the gap.</param>
    private readonly record struct Gap(long After, long To);

    private sealed class Looked : INoSerializationVerificationNeeded
    {
        public static readonly Looked Instance = new();
    }

    private sealed class Look : INoSerializationVerificationNeeded
    {
        public static readonly Look Instance = new();
    }
}
