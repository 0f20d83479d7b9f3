using Akka.Actor;
using Akka.Configuration;
using IpvlanActors.Sqlite;
using IpvlanActors.Sqlite.Storage;
using IpvlanActors.Tests.Unit.Journal.Conformance;
using Xunit;

namespace IpvlanActors.Tests.Unit.Journal;

/// <summary>Verifies that a database file can be shared within a process but not between processes.</summary>
public class SqliteDatabaseTests : SqliteTestBase
{
    [Fact]
    public void Configuration_preserves_any_path()
    {
        const string Odd = "/a \"b\" \\n ${c} #d +&'<é日\U0001F600>\n.db";
        Assert.Equal(Odd, SqlitePersistence.ConfigFor(Odd).GetString($"{SqlitePersistence.JournalPlugin}.path"));
    }

    [Fact]
    public async Task File_locked_by_another_process_is_refused_until_the_lock_is_released()
    {
        using var database = SqliteDatabase.Open(
            await RunWhileLocked(async () =>
            {
                using var refused = SqliteDatabase.Open(Database);
                var e = await Assert.ThrowsAsync<DatabaseInUseException>(refused.WhenReady);
                Assert.Contains(Database, e.Message, StringComparison.Ordinal);
                Assert.Contains("in use by another process", e.Message, StringComparison.Ordinal);
                await Assert.ThrowsAsync<DatabaseInUseException>(() => Write(refused, "a", 1, 1));
                await Assert.ThrowsAsync<DatabaseInUseException>(() =>
                    refused.File.Read(c => c.HighestSequenceNr("a"))
                );
            })
        );

        await Write(database, "a", 1, 1);
    }

    [Fact]
    public async Task An_open_file_is_locked_and_a_closed_one_is_free()
    {
        using (var database = SqliteDatabase.Open(Database))
        {
            await database.WhenReady();
            Assert.Throws<DatabaseInUseException>(() => LockFile.Acquire(Database));
        }

        await SqliteDatabase.WhenClosed(Database);
        LockFile.Acquire(Database).Dispose();
    }

    [Fact]
    public async Task Handles_to_one_file_share_a_writer_that_closes_with_the_last_handle()
    {
        var first = SqliteDatabase.Open(Database);
        var second = SqliteDatabase.Open(Path.Combine(Folder, ".", "journal.db"));
        Assert.Same(first.File, second.File);

        first.Dispose();
        first.Dispose();

        await Write(second, "a", 1, 1);
        second.Dispose();
        await SqliteDatabase.WhenClosed(Database);
        Assert.False(File.Exists(Database + "-wal"));
    }

    [Fact]
    public async Task Symbolic_link_shares_the_writer_of_its_target()
    {
        using var database = SqliteDatabase.Open(Database);
        await database.WhenReady();
        var link = Path.Combine(Folder, "link.db");
        File.CreateSymbolicLink(link, Database);

        using var linked = SqliteDatabase.Open(link);

        Assert.Same(database.File, linked.File);
    }

    [Fact]
    public async Task A_file_can_be_opened_again_while_it_is_still_closing()
    {
        for (var i = 1; i <= 20; i++)
        {
            using var database = SqliteDatabase.Open(Database);
            _ = Write(database, "a", i, i);
        }

        await SqliteDatabase.WhenClosed(Database);
        Assert.Equal([new("a", 1, 20, 20)], SqliteJournalFile.PersistenceIds(Database));
    }

    [Fact]
    public async Task Opening_an_open_file_with_different_settings_throws()
    {
        using var database = SqliteDatabase.Open(Database, new() { Synchronous = Synchronous.Normal });
        await database.WhenReady();

        Assert.Throws<InvalidOperationException>(() => SqliteDatabase.Open(Database, new()));
    }

    [Fact]
    public async Task Two_actor_systems_write_one_file()
    {
        var systems = new[] { Start("host"), Start("mesh") };
        var actors = systems.Select(s => s.ActorOf(Props.Create<PersistingTestActor>(s.Name))).ToArray();
        for (var i = 0; i < 20; i++)
        {
            foreach (var actor in actors)
                await actor.Ask<string>(new Noted($"{i}"), TimeSpan.FromSeconds(15));
        }

        await systems[1].Terminate();
        Assert.Equal("stored 21", await actors[0].Ask<string>(new Noted("alone"), TimeSpan.FromSeconds(15)));

        Assert.Equal([new("host", 1, 21, 21), new("mesh", 1, 20, 20)], SqliteJournalFile.PersistenceIds(Database));
        await systems[0].Terminate();
        await SqliteDatabase.WhenClosed(Database).WaitAsync(TimeSpan.FromSeconds(15));
    }

    [Theory]
    [InlineData("synchronous = OFF")]
    [InlineData("readers = 0")]
    [InlineData("max-group = -1")]
    public void Error_for_an_invalid_setting_names_the_setting(string setting)
    {
        var e = Assert.Throws<ConfigurationException>(() =>
            SqliteSettings.From(ConfigurationFactory.ParseString(setting))
        );

        Assert.Contains(setting, e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Reference_configuration_matches_the_defaults_in_code() =>
        Assert.Equal(
            new(),
            SqliteSettings.From(SqlitePersistence.DefaultConfig.GetConfig(SqlitePersistence.JournalPlugin))
        );

    private ActorSystem Start(string name) =>
        ActorSystem.Create(
            name,
            ConfigurationFactory
                .ParseString(
                    "akka.loglevel = ERROR\nakka.stdout-loglevel = "
                        + "OFF\nakka.coordinated-shutdown.run-by-clr-shutdown-hook = off"
                )
                .WithFallback(TestEventSerializer.Config)
                .WithFallback(SqlitePersistence.ConfigFor(Database))
        );

    private async Task<string> RunWhileLocked(Func<Task> action)
    {
        // An flock belongs to an open file, so it blocks this process just as it would block another.
        using (LockFile.Acquire(Database))
            await action();
        await SqliteDatabase.WhenClosed(Database);
        return Database;
    }
}
