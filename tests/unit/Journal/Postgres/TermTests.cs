using Akka.Persistence;
using IpvlanActors.Tests.Unit.Journal.Conformance;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Journal.Postgres;

/// <summary>
/// Verifies that only the host that started the latest leadership term can append events, and only while the database
/// still has all of that host's writes.
/// </summary>
[Trait("run", "ci")]
public sealed class TermTests : IAsyncLifetime
{
    private readonly PostgresServer _server = new();
    private readonly List<PostgresPlugin> _plugins = [];
    private string _database = "";

    public async Task InitializeAsync()
    {
        if (TestPostgres.SkipReason is not null)
            return;
        await _server.Initialize();
        _database = await _server.Create("journal");
    }

    public async Task DisposeAsync()
    {
        foreach (var plugin in _plugins)
            await plugin.DisposeAsync();
        await _server.DisposeAsync();
    }

    [PostgresFact]
    public async Task Every_write_of_a_former_leader_fails_with_an_error_naming_the_new_leader()
    {
        var host1 = await Start("h1");
        await host1.BeginTerm();
        await host1.Write("a", 1);
        var host2 = await Start("h2");
        await host2.BeginTerm();

        Assert.Contains("host h2 took over", await host1.AssertWriteFails("a", 2), StringComparison.Ordinal);
        Assert.Contains("host h2 took over", await host1.AssertWriteFails("untouched", 1), StringComparison.Ordinal);
        await host2.Write("a", 2);

        host1 = await Start("h1");
        await host1.BeginTerm();
        await host1.Write("a", 3);
        Assert.Contains("host h1 took over", await host2.AssertWriteFails("a", 4), StringComparison.Ordinal);
        Assert.Equal(3L, TestPostgres.ExecuteScalar(_database, "SELECT count(*) FROM journal"));
        Assert.Equal(3L, TestPostgres.ExecuteScalar(_database, "SELECT term FROM journal_term"));
    }

    [PostgresFact]
    public async Task Former_leader_cannot_take_the_term_back_even_if_it_has_not_noticed_the_takeover()
    {
        var (host1, host2) = (await Start("h1"), await Start("h2"));
        await host1.BeginTerm();
        await host1.BeginTerm();
        await host2.BeginTerm();

        Assert.Contains("host h2 took over", await host1.AssertTermIsRefused(), StringComparison.Ordinal);

        await host2.Write("a", 1);
        await host1.AssertWriteFails("a", 2);
        Assert.NotEmpty(_plugins[0].Takeovers);
        Assert.Empty(_plugins[1].Takeovers);
        Assert.Equal(3L, TestPostgres.ExecuteScalar(_database, "SELECT term FROM journal_term"));
    }

    /// <summary>Hosts running earlier releases write without starting a leadership term.</summary>
    [PostgresFact]
    public async Task Writers_with_and_without_a_leadership_term_cannot_store_the_same_sequence_number()
    {
        var (legacy, current) = (await Start(null), await Start("h2"));
        await legacy.Write("a", 1);
        await current.BeginTerm();
        await current.Write("a", 2);
        await legacy.AssertWriteFails("a", 2);
        await legacy.Write("a", 3);
        Assert.Contains("unique", await current.AssertWriteFails("a", 3), StringComparison.Ordinal);
        await current.Write("a", 4);
        Assert.Equal(4L, TestPostgres.ExecuteScalar(_database, "SELECT count(*) FROM journal"));
    }

    [PostgresTheory]
    [InlineData("lost", 3)]
    [InlineData("other", 2)]
    [InlineData("new", 1)]
    public async Task Writes_fail_after_lost_commits_until_leadership_is_acquired_again(string id, int nr)
    {
        var host1 = await Start("h1");
        await host1.BeginTerm();
        await host1.Write("lost", 1);
        await host1.Write("other", 1);
        await _server.Replicate();
        await host1.Write("lost", 2);
        await _server.FailOver();

        Assert.Contains("has lost commits", await host1.AssertWriteFails(id, nr), StringComparison.Ordinal);
        Assert.NotEmpty(_plugins[0].LostCommits);
        Assert.Equal(2L, TestPostgres.ExecuteScalar(_database, "SELECT count(*) FROM journal"));
        await host1.BeginTerm();
        await host1.Write("lost", 2);
    }

    [PostgresFact]
    public async Task Starting_a_leadership_term_detects_commits_lost_in_a_database_failover()
    {
        var host1 = await Start("h1");
        await host1.BeginTerm();
        await _server.Replicate();
        await host1.Write("a", 1);
        await _server.FailOver();
        await host1.BeginTerm();
        Assert.NotEmpty(_plugins[0].LostCommits);
    }

    /// <summary>The first writer is gone, so its counter cannot reveal the loss.</summary>
    [PostgresFact]
    public async Task Successors_report_an_unconfirmed_failover_until_one_of_them_has_committed()
    {
        var host1 = await Start("h1");
        await host1.BeginTerm();
        await _server.Replicate();
        await host1.Write("a", 1);
        await _server.FailOver(promotes: true);

        await (await Start("h2")).BeginTerm();
        var host3 = await Start("h3");
        await host3.BeginTerm();
        Assert.Contains("host h1 has not confirmed", Assert.Single(_plugins[1].LostCommits), StringComparison.Ordinal);
        Assert.Contains("host h2 has not confirmed", Assert.Single(_plugins[2].LostCommits), StringComparison.Ordinal);

        await host3.Write("b", 1);
        await WaitForLabel("h3 on timeline 2");
        await (await Start("h4")).BeginTerm();
        Assert.Empty(_plugins[3].LostCommits);
    }

    [PostgresFact]
    public async Task Failover_that_the_writer_has_confirmed_is_no_loss_for_its_successor()
    {
        var host1 = await Start("h1");
        await host1.BeginTerm();
        await host1.Write("a", 1);
        await _server.Replicate();
        await _server.FailOver(promotes: true);
        await WaitForLabel("h1 on timeline 2");

        await (await Start("h2")).BeginTerm();
        Assert.All(_plugins, plugin => Assert.Empty(plugin.LostCommits));
    }

    [PostgresFact]
    public async Task Write_that_skips_a_sequence_number_fails_even_without_a_leadership_term()
    {
        var host1 = await Start(null);
        await host1.Write("a", 1);
        Assert.Contains("event 2 of a is missing", await host1.AssertWriteFails("a", 3), StringComparison.Ordinal);
        await host1.Write("a", 2);
    }

    /// <summary>A write interrupted at any point is retried and stored exactly once.</summary>
    [PostgresFact]
    public async Task Server_restart_during_concurrent_writes_neither_loses_nor_duplicates_events()
    {
        const int Writers = 8;
        var (acknowledged, isDone) = (0L, false);
        var host1 = await Start("h1");
        await host1.BeginTerm();
        var writing = Enumerable
            .Range(0, Writers)
            .Select(async w =>
            {
                for (var nr = 1; !Volatile.Read(ref isDone); nr++)
                {
                    await host1.Write($"w{w}", nr);
                    Interlocked.Increment(ref acknowledged);
                }
            })
            .ToList();
        for (var n = 0; n < 3; n++)
        {
            var target = Volatile.Read(ref acknowledged) + (5 * Writers);
            await Eventually.True(() => Volatile.Read(ref acknowledged) >= target, "writes succeed");
            await _server.Stop();
            await Eventually.True(
                () => _plugins[0].StatusChanges.LastOrDefault() is { UnavailableSince: not null },
                "a write is interrupted"
            );
            await _server.Start();
        }

        Volatile.Write(ref isDone, true);
        await Task.WhenAll(writing);
        Assert.Equal(acknowledged, TestPostgres.ExecuteScalar(_database, "SELECT count(*) FROM journal"));
        Assert.Empty(_plugins[0].LostCommits);
        Assert.Null(_plugins[0].StatusChanges.Last().UnavailableSince);
    }

    [PostgresFact]
    public async Task User_without_CREATE_permission_can_write_and_is_shown_the_SQL_for_the_missing_table()
    {
        var owner = await Start(null);
        await owner.Write("a", 1);
        TestPostgres.ExecuteScalar(
            _database,
            "CREATE ROLE guest LOGIN; GRANT SELECT, INSERT, UPDATE, DELETE ON journal, tags, snapshot TO guest"
        );
        var guest = await Start(
            "h2",
            _database.Replace("Username=postgres", "Username=guest", StringComparison.Ordinal)
        );
        await guest.BeginTerm();
        await guest.Write("a", 2);

        var advice = _plugins[1].StatusChanges.Last().Advice;
        Assert.Contains("CREATE TABLE", advice, StringComparison.Ordinal);
        TestPostgres.ExecuteScalar(_database, advice[advice.IndexOf("CREATE TABLE", StringComparison.Ordinal)..]);
        await guest.BeginTerm();
        await guest.Write("a", 3);
        Assert.Equal("h2 on timeline 1", TestPostgres.ExecuteScalar(_database, "SELECT host FROM journal_term"));
    }

    /// <summary>The read-only standby server comes first in the connection string and responds first.</summary>
    [PostgresFact]
    public async Task Writes_go_to_the_primary_before_and_after_failover_unless_overridden()
    {
        await (await Start(null)).Write("a", 1);
        await using var standby = await _server.CreateStandby();
        var both = _database.Replace(
            "Host=",
            $"Host={standby.Connection("")["Host=".Length..].Split(';')[0]},",
            StringComparison.Ordinal
        );
        var host1 = await Start(null, both);
        await host1.Write("a", 2);
        Assert.Contains(
            "read-only",
            await (await Start(null, both + ";Target Session Attributes=any")).AssertWriteFails("a", 3),
            StringComparison.Ordinal
        );

        await _server.Stop();
        await standby.Promote();
        await host1.Write("b", 1);
        Assert.Equal(2L, TestPostgres.ExecuteScalar(standby.Connection("journal"), "SELECT count(*) FROM journal"));
        await _server.Start();
    }

    [Fact]
    public void Connection_string_error_does_not_reveal_the_password()
    {
        var problem = IpvlanActors.Postgres.PostgresPersistence.Validate(
            "Host=db1;Database=x;Username=x;Password=semi;colon=secret"
        );
        Assert.Contains("Quote values that contain", problem, StringComparison.Ordinal);
        Assert.DoesNotContain("colon", problem, StringComparison.Ordinal);
        Assert.Contains(
            "databse",
            IpvlanActors.Postgres.PostgresPersistence.Validate("Host=db1;Databse=x;Username=x;Password=y"),
            StringComparison.OrdinalIgnoreCase
        );
    }

    private Task WaitForLabel(string label) =>
        Eventually.True(
            () => Equals(TestPostgres.ExecuteScalar(_database, "SELECT host FROM journal_term"), label),
            $"the term is that of {label}"
        );

    private async Task<Host> Start(string? host, string? connection = null)
    {
        var plugin = new PostgresPlugin(connection ?? _database, host);
        await plugin.InitializeAsync();
        _plugins.Add(plugin);
        return new(plugin);
    }

    private sealed class Host(Plugin plugin) : PluginSpec(plugin)
    {
        public Task BeginTerm() => ReplayEvents(PostgresPlugin.Leader);

        /// <returns>The cause of the failure.</returns>
        public async Task<string> AssertTermIsRefused()
        {
            var probe = CreateTestProbe();
            Journal.Tell(
                new ReplayMessages(1, long.MaxValue, long.MaxValue, PostgresPlugin.Leader, probe.Ref),
                probe.Ref
            );
            return (await probe.ExpectMsgAsync<ReplayMessagesFailure>()).Cause.ToString();
        }

        public Task Write(string id, int nr) => WriteEvents(id, nr, nr);

        /// <returns>The cause of the failure.</returns>
        public async Task<string> AssertWriteFails(string id, int nr)
        {
            var (probe, write) = (CreateTestProbe(), Atomic(id, (nr, Event(nr))));
            SendWrites(probe, write);
            return (await ExpectWriteFailure(probe, write)).ToString();
        }
    }
}
