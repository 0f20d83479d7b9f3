using IpvlanActors.Sqlite;
using Microsoft.Data.Sqlite;
using Xunit;

namespace IpvlanActors.Tests.Unit.Journal;

/// <summary>Tests group commit and failure isolation in the single writer of a database file.</summary>
public class SqliteWriterTests : SqliteTestBase
{
    [Fact]
    public async Task Queued_writes_share_one_commit()
    {
        using var database = SqliteDatabase.Open(Database);
        await database.WhenReady();
        var before = database.Counters;

        var writes = await WriteAsGroup(database, () => Enumerable.Range(0, 100).Select(i => Events($"id-{i}", 1, 2)));
        await Task.WhenAll(writes);

        // One commit for the blocking write, and one for the hundred queued writes.
        Assert.Equal(before.Commits + 2, database.Counters.Commits);
        Assert.Equal(200, SqliteJournalFile.Read(Database).Count());
    }

    [Fact]
    public async Task Write_after_a_provisional_one_is_synchronous_again()
    {
        using var database = SqliteDatabase.Open(Database);
        var levels = new List<object?>();
        foreach (var isProvisional in new[] { false, true, false })
        {
            await database.File.Write(
                new(null, 1, 0, c => levels.Add(c.Scalar("PRAGMA synchronous")), default)
                {
                    IsProvisional = isProvisional,
                }
            );
        }

        Assert.Equal([2L, 1L, 2L], levels);
    }

    [Fact]
    public async Task Provisional_event_is_hidden_from_followers_until_a_later_write_is_synced()
    {
        using var database = SqliteDatabase.Open(Database);
        await Write(database, "a", 1, 1);
        var job = Events("b", 1, 1);
        await database.File.Write(new("b", 1, 0, job.Run, default) { IsProvisional = true });
        await database.File.Write(new(null, 1, 0, static _ => { }, default));

        Assert.Equal(2, SqliteJournalFile.Read(Database).Count());
        Assert.Equal(1, await database.MaxOrdering());
        Assert.Single(await database.ReadAfter(0, 10));

        await Write(database, "a", 2, 2);

        Assert.Equal(3, await database.MaxOrdering());
        Assert.Equal(3, (await database.ReadAfter(0, 10)).Count);
    }

    /// <summary>
    /// Simulates a power failure: the write-ahead log has not been checkpointed, and its index is missing.
    /// </summary>
    [Fact]
    public async Task Write_ahead_log_is_preallocated_and_recovered_up_to_the_last_write()
    {
        using var database = SqliteDatabase.Open(Database);
        await Write(database, "a", 1, 3);
        Assert.InRange(new FileInfo(Database + "-wal").Length, 4_000_000, long.MaxValue);

        var copy = Path.Combine(Folder, "copy.db");
        File.Copy(Database, copy);
        File.Copy(Database + "-wal", copy + "-wal");
        using (var restored = SqliteDatabase.Open(copy))
            await Write(restored, "a", 4, 4);

        await SqliteDatabase.WhenClosed(copy);
        Assert.Equal([new("a", 1, 4, 4)], SqliteJournalFile.PersistenceIds(copy));
    }

    [Fact]
    public async Task Queued_writes_are_split_into_several_commits_at_the_row_limit()
    {
        using var database = SqliteDatabase.Open(Database, new() { MaxGroup = 30 });
        await database.WhenReady();
        var before = database.Counters;

        await Task.WhenAll(
            await WriteAsGroup(database, () => Enumerable.Range(0, 100).Select(i => Events($"id-{i}", 1, 1)))
        );

        Assert.Equal(before.Commits + 1 + 4, database.Counters.Commits);
    }

    [Fact]
    public async Task Duplicate_sequence_number_fails_only_its_own_write_in_a_shared_commit()
    {
        using var database = SqliteDatabase.Open(Database);
        await Write(database, "a", 1, 3);
        var before = database.Counters;

        var writes = await WriteAsGroup(database, () =>
            [Events("b", 1, 2), Events("a", 3, 5), Events("a", 2, 2), Events("c", 1, 2)]
        );

        await Task.WhenAll(writes[0], writes[3]);
        Assert.Equal(19, (await Assert.ThrowsAsync<SqliteException>(() => writes[1])).SqliteErrorCode);
        Assert.Equal(19, (await Assert.ThrowsAsync<SqliteException>(() => writes[2])).SqliteErrorCode);
        Assert.Equal(before.Commits + 2, database.Counters.Commits);
        Assert.Equal(before.Failures + 2, database.Counters.Failures);
        Assert.Equal(
            [new("a", 1, 3, 3), new("b", 1, 2, 2), new("c", 1, 2, 2)],
            SqliteJournalFile.PersistenceIds(Database)
        );
    }

    [Fact]
    public async Task Full_disk_fails_only_writes_that_do_not_fit_until_space_is_freed()
    {
        using var database = SqliteDatabase.Open(Database);
        await Write(database, "a", 1, 1);
        await SetMaxPages(database, pages: 30);

        var writes = await WriteAsGroup(database, () =>
            [Events("b", 1, 1), Events("large", 1, 3, size: 100_000), Events("c", 1, 1)]
        );

        await Task.WhenAll(writes[0], writes[2]);
        var full = await Assert.ThrowsAsync<SqliteException>(() => writes[1]);
        Assert.Equal(13, full.SqliteErrorCode);
        Assert.Contains("full", full.Message, StringComparison.Ordinal);
        await SetMaxPages(database, pages: 10_000);
        await Write(database, "large", 1, 3, size: 100_000);
        Assert.Equal(["a", "b", "c", "large"], SqliteJournalFile.PersistenceIds(Database).Select(i => i.PersistenceId));
    }

    [Fact]
    public async Task Write_cancelled_while_queued_is_skipped()
    {
        using var database = SqliteDatabase.Open(Database);
        using var cancellation = new CancellationTokenSource();

        var writes = await WriteAsGroup(database, () =>
        {
            cancellation.Cancel();
            return [Events("given-up", 1, 1, cancellationToken: cancellation.Token), Events("kept", 1, 1)];
        });

        await writes[1];
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => writes[0]);
        Assert.Equal(["kept"], SqliteJournalFile.PersistenceIds(Database).Select(i => i.PersistenceId));
    }

    [Fact]
    public async Task Read_waits_only_for_pending_writes_to_the_same_persistence_ID()
    {
        using var database = SqliteDatabase.Open(Database);
        await Write(database, "other", 1, 1);
        Task<long>? waiting = null,
            free = null;

        await WriteAsGroup(
            database,
            () => [Events("a", 1, 3)],
            () =>
            {
                waiting = database.File.ReadAfterPendingWrites("a", c => c.HighestSequenceNr("a"));
                free = database.File.ReadAfterPendingWrites("other", c => c.HighestSequenceNr("other"));
                return free;
            }
        );

        Assert.Equal(1, await free!);
        Assert.Equal(3, await waiting!);
    }

    [Fact]
    public async Task Writes_queued_before_closing_are_completed()
    {
        var database = SqliteDatabase.Open(Database);
        var writes = Enumerable.Range(0, 50).Select(i => Write(database, $"id-{i}", 1, 1)).ToArray();
        database.Dispose();

        await Task.WhenAll(writes);

        Assert.Equal(50, SqliteJournalFile.MaxOrdering(Database));
    }

    [Theory]
    [InlineData(Synchronous.Full, 2L)]
    [InlineData(Synchronous.Normal, 1L)]
    public async Task Writer_applies_the_configured_synchronous_mode(Synchronous mode, long expected)
    {
        using var database = SqliteDatabase.Open(Database, new() { Synchronous = mode });
        (object?, object?) found = default;

        await database.File.Write(
            new(
                null,
                1,
                0,
                c => found = (c.Scalar("PRAGMA synchronous"), c.Scalar("PRAGMA journal_mode")),
                CancellationToken.None
            )
        );

        Assert.Equal((expected, "wal"), found);
    }

    [Fact]
    public async Task Writes_to_a_non_database_file_fail_until_it_is_deleted()
    {
        await File.WriteAllTextAsync(Database, new string('x', 8192));
        using var database = SqliteDatabase.Open(Database);

        Assert.Equal(26, (await Assert.ThrowsAsync<SqliteException>(() => Write(database, "a", 1, 1))).SqliteErrorCode);
        File.Delete(Database);

        await Write(database, "a", 1, 1);
    }

    private static Task SetMaxPages(SqliteDatabase database, int pages) =>
        database.File.Write(new(null, 1, 0, c => c.Scalar($"PRAGMA max_page_count = {pages}"), CancellationToken.None));
}
