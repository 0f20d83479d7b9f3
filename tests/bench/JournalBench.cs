using System.Diagnostics;
using Akka.Actor;
using Akka.Configuration;
using IpvlanActors.Sqlite;
using Microsoft.Data.Sqlite;

namespace IpvlanActors.Tests.Bench;

/// <summary>
/// Compares the journal plugin with raw SQLite, using the same 79-byte rows, pragmas and batch sizes. Reports the
/// median of five rounds, interleaved so that a temporarily slow disk affects all variants.
/// </summary>
internal static class JournalBench
{
    private const int Rounds = 5;
    private static readonly SortedDictionary<string, List<double>> Samples = [with(StringComparer.Ordinal)];

    public static async Task<int> Run(string directory)
    {
        var folder = Directory
            .CreateDirectory(Path.Combine(directory, $"journal-bench-{Environment.ProcessId}"))
            .FullName;
        try
        {
            for (var round = 0; round < Rounds; round++)
                await RunRound(Path.Combine(folder, $"{round}"));
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }

        foreach (var (name, values) in Samples)
            Console.Out.WriteLine($"{name, -55} {Median(values), 12:N2}   ({values.Min():N2} to {values.Max():N2})");
        return 0;
    }

    private static async Task RunRound(string folder)
    {
        Directory.CreateDirectory(folder);
        foreach (var perCommit in (int[])[1, 10, 100])
        {
            MeasureRawSqlite(
                Path.Combine(folder, $"raw{perCommit}.db"),
                perCommit,
                commits: perCommit == 1 ? 1000 : 200
            );
        }

        await MeasureLatency(Path.Combine(folder, "one.db"));
        await MeasureThroughput(Path.Combine(folder, "hundred.db"), actors: 100, eventsPerActor: 100);
        await MeasureThroughput(Path.Combine(folder, "thousand.db"), actors: 1000, eventsPerActor: 100);
        await MeasureRecovery(Path.Combine(folder, "thousand.db"), actors: 1000, events: 100);
        MeasureScan(Path.Combine(folder, "thousand.db"));
    }

    private static void MeasureRawSqlite(string path, int perCommit, int commits)
    {
        using var connection = new SqliteConnection($"Data Source={path};Pooling=False");
        connection.Open();
        Execute(connection, "PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL");
        Execute(
            connection,
            "CREATE TABLE event_journal (ordering INTEGER PRIMARY KEY, persistence_id TEXT, sequence_nr INTEGER, "
                + "payload BLOB, UNIQUE (persistence_id, sequence_nr))"
        );
        using var insert = connection.CreateCommand();
        insert.CommandText =
            "INSERT INTO event_journal (persistence_id, sequence_nr, payload) VALUES ($id, $nr, $payload)";
        var id = insert.Parameters.Add("$id", SqliteType.Text);
        var nr = insert.Parameters.Add("$nr", SqliteType.Integer);
        insert.Parameters.Add("$payload", SqliteType.Blob).Value = new byte[79];
        insert.Prepare();
        var times = new List<double>();
        var stopwatch = Stopwatch.StartNew();
        for (var commit = 0; commit < commits; commit++)
        {
            var started = Stopwatch.GetTimestamp();
            Execute(connection, "BEGIN IMMEDIATE");
            for (var row = 0; row < perCommit; row++)
            {
                id.Value = $"endpoint-{row}";
                nr.Value = commit;
                insert.ExecuteNonQuery();
            }

            Execute(connection, "COMMIT");
            times.Add(Stopwatch.GetElapsedTime(started).TotalMilliseconds);
        }

        Record($"SQLite, {perCommit, 3} per commit: rows/s", perCommit * commits / stopwatch.Elapsed.TotalSeconds);
        if (perCommit == 1)
            Record("SQLite,   1 per commit: p50 ms", Median(times));
    }

    private static async Task MeasureLatency(string path)
    {
        var started = Stopwatch.GetTimestamp();
        var system = Start(path);
        var actor = system.ActorOf(Props.Create<BenchActor>("one"));
        await actor.Ask<long>("persist");
        Record("plugin, start to first event, ms", Stopwatch.GetElapsedTime(started).TotalMilliseconds);
        var times = new List<double>();
        for (var i = 0; i < 1500; i++)
        {
            started = Stopwatch.GetTimestamp();
            await actor.Ask<long>("persist");
            if (i >= 500)
                times.Add(Stopwatch.GetElapsedTime(started).TotalMilliseconds);
        }

        Record("plugin,    1 actor: p50 ms", Median(times));
        Record("plugin,    1 actor: p99 ms", times.Order().ElementAt(times.Count * 99 / 100));
        await Stop(system, path);
    }

    private static async Task MeasureThroughput(string path, int actors, int eventsPerActor)
    {
        var system = Start(path);
        var all = Enumerable
            .Range(0, actors)
            .Select(i => system.ActorOf(Props.Create<BenchActor>($"endpoint-{i}")))
            .ToArray();
        await Task.WhenAll(all.Select(a => a.Ask<long>("ready?")));
        using var database = SqliteDatabase.Open(path);
        var before = database.Counters;
        var cpu = Environment.CpuUsage.TotalTime;
        var times = new List<double>[actors];
        var started = Stopwatch.GetTimestamp();
        await Task.WhenAll(all.Select((a, i) => PersistSequentially(a, eventsPerActor, times[i] = [])));
        var elapsed = Stopwatch.GetElapsedTime(started);
        Record($"plugin, {actors, 4} actors: events/s", actors * eventsPerActor / elapsed.TotalSeconds);
        Record($"plugin, {actors, 4} actors: p50 ms", Median([.. times.SelectMany(t => t)]));
        Record(
            $"plugin, {actors, 4} actors: CPU us/event",
            (Environment.CpuUsage.TotalTime - cpu).TotalMicroseconds / (actors * eventsPerActor)
        );
        Record(
            $"plugin, {actors, 4} actors: rows per commit",
            (double)(database.Counters.Rows - before.Rows) / (database.Counters.Commits - before.Commits)
        );
        database.Dispose();
        await Stop(system, path);
    }

    private static async Task PersistSequentially(IActorRef actor, int events, List<double> times)
    {
        for (var i = 0; i < events; i++)
        {
            var started = Stopwatch.GetTimestamp();
            await actor.Ask<long>("persist");
            times.Add(Stopwatch.GetElapsedTime(started).TotalMilliseconds);
        }
    }

    private static async Task MeasureRecovery(string path, int actors, int events)
    {
        var system = Start(path);
        var cpu = Environment.CpuUsage.TotalTime;
        var started = Stopwatch.GetTimestamp();
        var all = Enumerable
            .Range(0, actors)
            .Select(i => system.ActorOf(Props.Create<BenchActor>($"endpoint-{i}")))
            .ToArray();
        var recovered = await Task.WhenAll(all.Select(a => a.Ask<long>("ready?")));
        Record($"plugin, recover {actors} actors x {events}: s", Stopwatch.GetElapsedTime(started).TotalSeconds);
        Record(
            $"plugin, recover {actors} actors x {events}: CPU s",
            (Environment.CpuUsage.TotalTime - cpu).TotalSeconds
        );
        if (recovered.Any(n => n != events))
            throw new InvalidOperationException("An actor's recovered event count differs from the persisted count.");
        await Stop(system, path);
    }

    private static void MeasureScan(string path)
    {
        var started = Stopwatch.GetTimestamp();
        var rows = SqliteJournalFile.Read(path).LongCount();
        Record("file scan: rows/s", rows / Stopwatch.GetElapsedTime(started).TotalSeconds);
    }

    private static ActorSystem Start(string path) =>
        ActorSystem.Create(
            "bench",
            ConfigurationFactory
                .ParseString(
                    $$"""
                    akka.loglevel = ERROR
                    akka.stdout-loglevel = OFF
                    akka.coordinated-shutdown.run-by-clr-shutdown-hook = off
                    akka.actor.serialization-bindings."{{typeof(byte[]).FullName}}" = bytes
                    """
                )
                .WithFallback(SqlitePersistence.ConfigFor(path))
        );

    private static async Task Stop(ActorSystem system, string path)
    {
        await system.Terminate();
        await SqliteDatabase.WhenClosed(path);
    }

    private static void Execute(SqliteConnection connection, string sql)
    {
        using var command = connection.CreateCommand();
        command.CommandText = sql;
        command.ExecuteNonQuery();
    }

    private static void Record(string name, double value)
    {
        if (!Samples.TryGetValue(name, out var values))
            Samples[name] = values = [];
        values.Add(value);
    }

    private static double Median(List<double> values) => values.Order().ElementAt(values.Count / 2);
}
