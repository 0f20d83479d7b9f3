using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Persistence;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Rows;
using IpvlanActors.Sqlite;

namespace IpvlanActors.Raft;

/// <summary>
/// The journal plugin of a SQLite registry. It reads this host's file, and writes through the actor system's
/// <see cref="Replica"/>.
/// </summary>
public sealed class ReplicatedJournal(Config config) : SqliteJournal(config)
{
    private readonly Replica _replica = Context.System.WithExtension<Holder, HolderProvider>().Replica!;

    /// <summary>Replaces the SQLite plugin with this one. Takes precedence over that plugin's configuration.</summary>
    public static Config Config { get; } =
        ConfigurationFactory.ParseString(
            $"{SqlitePersistence.JournalPlugin}.class = \"{typeof(ReplicatedJournal).FullName}, IpvlanActors.Raft\""
        );

    /// <summary>
    /// Creates an actor system's replica. Call this before starting a persistent actor. When the system terminates, a
    /// leader hands over before it leaves the cluster.
    /// </summary>
    public static IReplica OpenReplica(ActorSystem system, ReplicaHost host)
    {
        var config = system.Settings.Config.GetConfig(SqlitePersistence.JournalPlugin);
        var database = SqliteDatabase.Open(PluginPath.Resolve(config, system), SqliteSettings.From(config));
        var replica = new Replica(database, host, text => system.Log.Warning("{Change}", text));
        CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseBeforeServiceUnbind, "hand-over", Retire);
        return system.WithExtension<Holder, HolderProvider>().Replica = replica;

        async Task<Akka.Done> Retire()
        {
            await replica.Retire();
            return Akka.Done.Instance;
        }
    }

    public override async Task<long> ReadHighestSequenceNrAsync(
        string persistenceId,
        long fromSequenceNr,
        CancellationToken cancellationToken
    )
    {
        await _replica.PrepareReplay(isFirst: persistenceId == PersistenceIds.Registry);
        return await base.ReadHighestSequenceNrAsync(persistenceId, fromSequenceNr, cancellationToken);
    }

    /// <summary>Starts with the stream's snapshot, which the actor receives as a baseline event.</summary>
    public override async Task ReplayMessagesAsync(
        IActorContext context,
        string persistenceId,
        long fromSequenceNr,
        long toSequenceNr,
        long max,
        Action<IPersistentRepresentation> recoveryCallback
    )
    {
        // After an upgrade there is no snapshot. A replay would queue the whole history in the actor's mailbox.
        if (persistenceId == PersistenceIds.Registry && await _replica.Snapshots.IsFarBehind())
            await _replica.Snapshots.Update();
        if (
            await _replica.Snapshots.Load(persistenceId) is { Row: var row, Event: var baseline }
            && row.SequenceNr >= fromSequenceNr
            && row.SequenceNr <= toSequenceNr
        )
        {
            recoveryCallback(new Persistent(baseline, row.SequenceNr, persistenceId, row.Manifest));
            fromSequenceNr = row.SequenceNr + 1;
        }

        await base.ReplayMessagesAsync(context, persistenceId, fromSequenceNr, toSequenceNr, max, recoveryCallback);
    }

    internal override Task Write(List<EventRow> rows, CancellationToken cancellationToken) =>
        _replica.Write(rows, () => base.Write(rows, cancellationToken));

    protected override Task DeleteMessagesToAsync(
        string persistenceId,
        long toSequenceNr,
        CancellationToken cancellationToken
    ) => throw new NotSupportedException("The registry does not delete events.");

    private sealed class Holder : IExtension
    {
        public Replica? Replica { get; set; }
    }

    private sealed class HolderProvider : ExtensionIdProvider<Holder>
    {
        public override Holder CreateExtension(ExtendedActorSystem system) => new();
    }
}
