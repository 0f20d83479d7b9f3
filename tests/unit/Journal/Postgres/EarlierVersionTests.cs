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
public sealed class EarlierVersionTests(TestPostgres postgres)
{
    /// <summary>Describes all columns, indexes and constraints as text.</summary>
    private const string Tables = """
        SELECT string_agg(line, E'\n' ORDER BY line COLLATE "C") FROM (
            SELECT concat_ws(' ', table_name, ordinal_position, column_name, data_type, is_nullable, column_default, identity_generation) AS line
                FROM information_schema.columns WHERE table_schema = 'public'
            UNION ALL SELECT indexdef FROM pg_indexes WHERE schemaname = 'public'
            UNION ALL SELECT concat_ws(' ', conrelid::regclass, conname, pg_get_constraintdef(oid))
                FROM pg_constraint WHERE connamespace = 'public'::regnamespace) AS lines
        """;

    /// <summary>Dumps all rows. Timestamps and writer IDs always differ, so only their lengths are included.</summary>
    private const string Rows = """
        SELECT string_agg(line, E'\n' ORDER BY line COLLATE "C") FROM (
            SELECT concat('journal ', to_jsonb(journal) || jsonb_build_object('created', length(created::text), 'writer_uuid', length(writer_uuid))) AS line FROM journal
            UNION ALL SELECT concat('tags ', to_jsonb(tags)) FROM tags
            UNION ALL SELECT concat('snapshot ', to_jsonb(snapshot)) FROM snapshot) AS lines
        """;

    [PostgresFact]
    public async Task Old_and_new_plugins_create_identical_tables_and_rows()
    {
        var (before, now) = (postgres.Database(), postgres.Database());
        await using (var theirs = await Side.Start(new TheirPostgresPlugin(before)))
            await theirs.Live("host");
        await using (var ours = await Side.Start(new PostgresPlugin(now)))
            await ours.Live("host");

        Assert.Equal(TestPostgres.Ask(before, Tables), TestPostgres.Ask(now, Tables));
        Assert.Equal(TestPostgres.Ask(before, Rows), TestPostgres.Ask(now, Rows));
        Assert.Equal(
            7L,
            TestPostgres.Ask(
                now,
                "SELECT (SELECT count(*) FROM journal) + (SELECT count(*) FROM tags) + (SELECT count(*) FROM snapshot)"
            )
        );
    }

    [PostgresTheory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Old_and_new_plugins_can_write_alternately(bool oursFirst)
    {
        var database = postgres.Database();
        Plugin[] plugins = [new TheirPostgresPlugin(database), new PostgresPlugin(database)];
        await using var first = await Side.Start(plugins[oursFirst ? 1 : 0]);
        await first.Live("a");
        await using var second = await Side.Start(plugins[oursFirst ? 0 : 1]);

        await first.Knows("a", [4, 5], 5);
        await second.Knows("a", [4, 5], 5);
        await second.GoesOn("a", 6);
        await first.Knows("a", [4, 5, 6], 6);
        await first.IsRefused("a", 6);
        await second.IsRefused("a", 3); // a deleted sequence number cannot be reused

        await first.Forgets("a");
        await second.Knows("a", [], 6);
        await second.GoesOn("a", 7);
        await first.Knows("a", [7], 7);
        await second.Forgets("a");
        await first.Knows("a", [], 7);
    }

    /// <summary>Drives one plugin as a persistent actor would.</summary>
    private sealed class Side : PluginSpec, IAsyncDisposable
    {
        private static readonly DateTime Noon = new(2030, 1, 2, 12, 0, 0, DateTimeKind.Utc);

        private Side(Plugin plugin)
            : base(plugin) { }

        public static async Task<Side> Start(Plugin plugin)
        {
            await plugin.InitializeAsync();
            return new(plugin);
        }

        /// <summary>Exercises every feature: plain and tagged events, snapshots and deletions.</summary>
        public async Task Live(string id)
        {
            await Written(id, 1, 2);
            await Acknowledged(
                CreateTestProbe(),
                Atomic(id, (3, new Tagged(Event(3), ["red", "blue"])), (4, new Tagged(Event(4), ["red"])))
            );
            await Written(id, 5, 5);
            await Deleted(id, 3);
            await Saved(id, 2, Noon, new Noted("old"));
            await Saved(id, 3, Noon, new Noted("overwritten"));
            await Saved(id, 3, Noon.AddSeconds(1), new Noted("state"));
            await DeletedSnapshots(id, upTo: 2);
        }

        public async Task GoesOn(string id, long nr)
        {
            await Written(id, nr, nr);
            await Saved(id, nr, Noon.AddMinutes(nr), new Noted($"state {nr}"));
        }

        public async Task Knows(string id, long[] numbers, long highest)
        {
            var (events, last) = await Replayed(id);
            Assert.Equal(numbers, Numbers(events));
            Assert.Equal(numbers.Select(Event), Payloads(events));
            Assert.Equal(highest, last);
            var snapshot = await Loaded(id, SnapshotSelectionCriteria.Latest);
            Assert.Equal(new Noted(highest == 5 ? "state" : $"state {highest}"), snapshot?.Snapshot);
        }

        public async Task IsRefused(string id, long nr)
        {
            var probe = CreateTestProbe();
            var write = Atomic(id, (nr, new Noted("twin")));
            Ask(probe, write);
            await Failure(probe, write);
        }

        public Task Forgets(string id) => Deleted(id, long.MaxValue);

        public async ValueTask DisposeAsync() => await Plugin.DisposeAsync();

        private async Task DeletedSnapshots(string id, long upTo)
        {
            var probe = CreateTestProbe();
            Store.Tell(new DeleteSnapshots(id, new(upTo)), probe);
            await probe.ExpectMsgAsync<DeleteSnapshotsSuccess>();
        }
    }

    /// <summary>Akka.Persistence.Sql, configured as in the earlier version.</summary>
    private sealed class TheirPostgresPlugin(string connection) : Plugin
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
