using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Sql;
using IpvlanActors.Tests.Unit.Journal.Conformance;
using Xunit;

namespace IpvlanActors.Tests.Unit.Journal.Postgres;

/// <summary>
/// Earlier versions created and wrote databases with Akka.Persistence.Sql. Those databases must work without migration,
/// even when old and new hosts write alternately.
/// </summary>
[Collection(PostgresCollection.Name)]
[Trait("run", "ci")]
public sealed class LegacyPluginCompatibilityTests(TestPostgres postgres)
{
    /// <summary>Describes all columns, indexes and constraints as text.</summary>
    private const string SchemaQuery = """
        SELECT string_agg(line, E'\n' ORDER BY line COLLATE "C") FROM (
            SELECT concat_ws(' ', table_name, ordinal_position, column_name, data_type, is_nullable, column_default, identity_generation) AS line
                FROM information_schema.columns WHERE table_schema = 'public'
            UNION ALL SELECT indexdef FROM pg_indexes WHERE schemaname = 'public'
            UNION ALL SELECT concat_ws(' ', conrelid::regclass, conname, pg_get_constraintdef(oid))
                FROM pg_constraint WHERE connamespace = 'public'::regnamespace) AS lines
        """;

    /// <summary>Dumps all rows. Timestamps and writer IDs always differ, so only their lengths are included.</summary>
    private const string RowsQuery = """
        SELECT string_agg(line, E'\n' ORDER BY line COLLATE "C") FROM (
            SELECT concat('journal ', to_jsonb(journal) || jsonb_build_object('created', length(created::text), 'writer_uuid', length(writer_uuid))) AS line FROM journal
            UNION ALL SELECT concat('tags ', to_jsonb(tags)) FROM tags
            UNION ALL SELECT concat('snapshot ', to_jsonb(snapshot)) FROM snapshot) AS lines
        """;

    [PostgresFact]
    public async Task Old_and_new_plugins_create_identical_tables_and_rows()
    {
        var (legacyDatabase, currentDatabase) = (postgres.CreateDatabase(), postgres.CreateDatabase());
        await using (var legacy = await PluginDriver.Start(new LegacyPostgresPlugin(legacyDatabase)))
            await legacy.WriteSampleData("host");
        await using (var current = await PluginDriver.Start(new PostgresPlugin(currentDatabase)))
            await current.WriteSampleData("host");

        Assert.Equal(
            TestPostgres.ExecuteScalar(legacyDatabase, SchemaQuery),
            TestPostgres.ExecuteScalar(currentDatabase, SchemaQuery)
        );
        Assert.Equal(
            TestPostgres.ExecuteScalar(legacyDatabase, RowsQuery),
            TestPostgres.ExecuteScalar(currentDatabase, RowsQuery)
        );
        Assert.Equal(
            7L,
            TestPostgres.ExecuteScalar(
                currentDatabase,
                "SELECT (SELECT count(*) FROM journal) + (SELECT count(*) FROM tags) + (SELECT count(*) FROM snapshot)"
            )
        );
    }

    [PostgresFact]
    public async Task New_plugin_continues_the_streams_of_the_old_one()
    {
        var database = postgres.CreateDatabase();
        await using (var legacy = await PluginDriver.Start(new LegacyPostgresPlugin(database)))
            await legacy.WriteSampleData("a");
        await using var current = await PluginDriver.Start(new PostgresPlugin(database));

        await current.AssertRecovers("a", [4, 5], 5);
        await current.AppendAndSnapshot("a", 6);
        await current.AssertWriteFails("a", 3); // a deleted sequence number cannot be reused
        await current.DeleteAllEvents("a");
        await current.AssertRecovers("a", [], 6);
    }

    /// <summary>Sends a persistence plugin the requests that a persistent actor would send.</summary>
    private sealed class PluginDriver : PluginSpec, IAsyncDisposable
    {
        private static readonly DateTime Noon = new(2030, 1, 2, 12, 0, 0, DateTimeKind.Utc);

        private PluginDriver(Plugin plugin)
            : base(plugin) { }

        public static async Task<PluginDriver> Start(Plugin plugin)
        {
            await plugin.InitializeAsync();
            return new(plugin);
        }

        /// <summary>Exercises every feature: plain and tagged events, snapshots and deletions.</summary>
        public async Task WriteSampleData(string id)
        {
            await WriteEvents(id, 1, 2);
            await WriteAndExpectSuccess(
                CreateTestProbe(),
                Atomic(id, (3, new Tagged(Event(3), ["red", "blue"])), (4, new Tagged(Event(4), ["red"])))
            );
            await WriteEvents(id, 5, 5);
            await DeleteEvents(id, 3);
            await SaveState(id, 2, Noon, new Noted("old"));
            await SaveState(id, 3, Noon, new Noted("overwritten"));
            await SaveState(id, 3, Noon.AddSeconds(1), new Noted("state"));
            await DeleteSnapshotsUpTo(id, upTo: 2);
        }

        public async Task AppendAndSnapshot(string id, long nr)
        {
            await WriteEvents(id, nr, nr);
            await SaveState(id, nr, Noon.AddMinutes(nr), new Noted($"state {nr}"));
        }

        public async Task AssertRecovers(string id, long[] numbers, long highest)
        {
            var (events, last) = await ReplayEvents(id);
            Assert.Equal(numbers, SequenceNumbers(events));
            Assert.Equal(numbers.Select(Event), Payloads(events));
            Assert.Equal(highest, last);
            var snapshot = await LoadState(id, SnapshotSelectionCriteria.Latest);
            Assert.Equal(new Noted(highest == 5 ? "state" : $"state {highest}"), snapshot?.Snapshot);
        }

        public async Task AssertWriteFails(string id, long nr)
        {
            var probe = CreateTestProbe();
            var write = Atomic(id, (nr, new Noted("twin")));
            SendWrites(probe, write);
            await ExpectWriteFailure(probe, write);
        }

        public Task DeleteAllEvents(string id) => DeleteEvents(id, long.MaxValue);

        public async ValueTask DisposeAsync() => await Plugin.DisposeAsync();

        private async Task DeleteSnapshotsUpTo(string id, long upTo)
        {
            var probe = CreateTestProbe();
            Store.Tell(new DeleteSnapshots(id, new(upTo)), probe);
            await probe.ExpectMsgAsync<DeleteSnapshotsSuccess>();
        }
    }

    /// <summary>Akka.Persistence.Sql, configured as in the earlier version.</summary>
    private sealed class LegacyPostgresPlugin(string connection) : Plugin
    {
        protected override Config Config =>
            ConfigurationFactory
                .ParseString(
                    $$"""
                    akka.persistence.journal.plugin = "akka.persistence.journal.sql"
                    akka.persistence.snapshot-store.plugin = "akka.persistence.snapshot-store.sql"
                    akka.persistence.journal.sql {
                      provider-name = "PostgreSQL.15"
                      connection-string = "{{connection}}"
                      batch-size = 1
                      replay-filter.mode = off
                    }
                    akka.persistence.snapshot-store.sql {
                      provider-name = "PostgreSQL.15"
                      connection-string = "{{connection}}"
                    }
                    """
                )
                .WithFallback(SqlPersistence.DefaultConfiguration);
    }
}
