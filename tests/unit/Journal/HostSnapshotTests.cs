using Akka.Actor;
using Akka.Configuration;
using CsCheck;
using Google.Protobuf;
using IpvlanActors.Daemon.Config;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Journal;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Journal.Mapping;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.EventSourcing;
using IpvlanActors.Sqlite;
using IpvlanActors.Tests.Unit.Deciding;
using IpvlanActors.Tests.Unit.Support;
using Microsoft.Data.Sqlite;
using Xunit;
using static IpvlanActors.Tests.Unit.Journal.SampleJournal;

namespace IpvlanActors.Tests.Unit.Journal;

public class HostSnapshotTests
{
    /// <summary>
    /// If this fails after a field was added to the state, add the field to snapshots too. See
    /// <see cref="SnapshotSerializer"/>.
    /// </summary>
    [Fact]
    public void Snapshot_preserves_the_entire_state() =>
        Any
            .HostNetworkCommand.Array[1, 60]
            .Seeded()
            .Sample(
                commands =>
                {
                    var state = HostNetworkDecider.Initial;
                    foreach (var command in commands)
                    {
                        if (HostNetworkDecider.Decide(command, state) is Decision<HostNetworkEvent>.Accepted accepted)
                            state = accepted.Events.Aggregate(state, HostNetworkDecider.Evolve);
                    }

                    var restored = IpvlanActors
                        .Journal.Schema.HostNetwork.Parser.ParseFrom(state.ToProto().ToByteArray())
                        .ToDomain();
                    Assert.Equal(JournalJson.Write(state), JournalJson.Write(restored));
                    Assert.Equal(DescribeNextAllocation(state), DescribeNextAllocation(restored));
                },
                iter: 1000
            );

    /// <summary>
    /// Describes the result of allocating one more address. Comparing results reveals differences in internal fields
    /// that the state's JSON omits.
    /// </summary>
    private static string DescribeNextAllocation(HostNetworkState state) =>
        HostNetworkDecider.Decide(
            new AllocateAddresses(
                At,
                Endpoint(99),
                "next",
                RequestedAddresses.OnePerFamily(null, null),
                [],
                [],
                TimeSpan.FromSeconds(30)
            ),
            state
        )
            is Decision<HostNetworkEvent>.Accepted accepted
            ? string.Join(';', accepted.Events.Select(JournalJson.WriteLine))
            : "refused";
}

/// <summary>
/// Tests snapshots of host network state, which keep startup time from growing with the number of containers ever
/// created.
/// </summary>
public sealed class HostSnapshotRecoveryTests : ActorTestBase
{
    private const int EventsPerSnapshot = 20;
    private static readonly TimeSpan ReplyTimeout = TimeSpan.FromSeconds(15);
    private static readonly string Folder = Directory.CreateTempSubdirectory("ipvland-snapshot-").FullName;
    private static readonly string Journal = Path.Combine(Folder, "journal.db");

    public HostSnapshotRecoveryTests()
        : base(
            ConfigurationFactory
                .ParseString("akka.loggers = []")
                .WithFallback(SqlitePersistence.ConfigFor(Journal))
                .WithFallback(HoconFiles.Host)
                .WithFallback(JournalSerializer.Config)
        ) { }

    [Fact]
    public async Task Actor_recovery_and_node_startup_read_the_latest_snapshot_and_later_events()
    {
        var id = PersistenceIds.HostNetwork(Host, Network);
        var actor = Start();
        foreach (
            var (_, @event) in CreateEvents(3 * EventsPerSnapshot).Where(e => e.Id == id).Take(3 * EventsPerSnapshot)
        )
        {
            await actor.Ask<Done>(@event, ReplyTimeout);
        }
        var expected = await State(actor);
        await AwaitAssertAsync(
            () => Assert.Equal([3L * EventsPerSnapshot], QueryNumbers("SELECT sequence_nr FROM snapshot")),
            ReplyTimeout
        );

        // Corrupt the events so that the state can come only from the snapshot.
        var payloads = Payloads();
        Execute($"UPDATE event_journal SET payload = x'00' WHERE sequence_nr <= {3 * EventsPerSnapshot}");
        Assert.Equal(expected, await State(await Restart(actor)));
        Assert.Equal(expected, JournalJson.Write(HostJournal.LoadView(Journal).Networks[Network]));

        foreach (var (ordering, payload) in payloads)
        {
            Execute(
                $"UPDATE event_journal SET payload = x'{Convert.ToHexString(payload)}' WHERE ordering = {ordering}"
            );
        }

        Execute("UPDATE snapshot SET manifest = 'HostNetwork.0'");
        Assert.Equal(expected, await State(await Restart(actor)));
        Assert.Equal(expected, JournalJson.Write(HostJournal.LoadView(Journal).Networks[Network]));
    }

    protected override void AfterAll()
    {
        base.AfterAll();
        Directory.Delete(Folder, recursive: true);
    }

    private IActorRef Start() => Sys.ActorOf(Props.Create(() => new SnapshottingActor()));

    private async Task<IActorRef> Restart(IActorRef actor)
    {
        Watch(actor);
        Sys.Stop(actor);
        await ExpectTerminatedAsync(actor, ReplyTimeout);
        return Start();
    }

    private static Task<string> State(IActorRef actor) => actor.Ask<string>("state", ReplyTimeout);

    private static void Execute(string sql) => Query(sql, static _ => 0);

    private static List<long> QueryNumbers(string sql) => Query(sql, static row => row.GetInt64(0));

    private static List<(long Ordering, byte[] Payload)> Payloads() =>
        Query("SELECT ordering, payload FROM event_journal", static row =>
            (row.GetInt64(0), row.GetFieldValue<byte[]>(1))
        );

    private static List<T> Query<T>(string sql, Func<SqliteDataReader, T> read)
    {
        using var connection = new SqliteConnection($"Data Source={Journal};Pooling=False;Default Timeout=10");
        connection.Open();
        using var command = connection.CreateCommand();
#pragma warning disable CA2100 // the SQL comes from test code
        command.CommandText = sql;
#pragma warning restore CA2100
        using var rows = command.ExecuteReader();
        var all = new List<T>();
        while (rows.Read())
            all.Add(read(rows));
        return all;
    }

    private sealed record PersistEvent(Stamp Stamp, HostNetworkEvent Event);

    /// <summary>Persists every event it receives, without validation.</summary>
    private sealed class SnapshottingActor()
        : DeciderActor<PassThroughDecider, PersistEvent, HostNetworkEvent, HostNetworkState>(
            PersistenceIds.HostNetwork(Host, Network)
        )
    {
        protected override int SnapshotInterval => EventsPerSnapshot;

        protected override void OnCommand(object message)
        {
            var replyTo = Sender;
            switch (message)
            {
                case HostNetworkEvent e:
                    Decide(new(At, e), _ => replyTo.Tell(Done.Instance));
                    break;
                case "state":
                    replyTo.Tell(JournalJson.Write(State));
                    break;
                default:
                    Unhandled(message);
                    break;
            }
        }
    }

    private sealed class PassThroughDecider : IDecider<PersistEvent, HostNetworkEvent, HostNetworkState>
    {
        public static HostNetworkState Initial => HostNetworkDecider.Initial;

        public static Decision<HostNetworkEvent> Decide(PersistEvent command, HostNetworkState state) =>
            Outcome.Accept(command.Event);

        public static HostNetworkState Evolve(HostNetworkState state, HostNetworkEvent @event) =>
            HostNetworkDecider.Evolve(state, @event);
    }
}
