using IpvlanActors.Domain.Registry;
using IpvlanActors.Journal;
using IpvlanActors.Journal.Inspection;
using IpvlanActors.Journal.Retention;
using IpvlanActors.Sqlite;
using Xunit;

namespace IpvlanActors.Tests.Unit.Journal.Retention;

internal static class Compaction
{
    /// <summary>Compacts a file that no node has open. By default, it keeps no history.</summary>
    public static async Task<CompactionReport> Run(
        string path,
        TimeSpan keep = default,
        DateTimeOffset? now = null,
        int rowsPerStep = 500,
        long maxRebuildBytes = long.MaxValue,
        bool includesRegistry = false
    )
    {
        try
        {
            using var database = SqliteDatabase.Open(
                path,
                new() { Synchronous = Synchronous.Normal, WalAutocheckpoint = 50 }
            );
            var compactor = new JournalCompactor(database)
            {
                RowsPerStep = rowsPerStep,
                MaxRebuildBytes = maxRebuildBytes,
                IncludesRegistry = includesRegistry,
            };
            return await compactor.Run(
                keep,
                now ?? DateTimeOffset.UtcNow.AddYears(100),
                "test",
                CancellationToken.None
            );
        }
        finally
        {
            await SqliteDatabase.WhenClosed(path);
        }
    }

    /// <summary>Describes the state that a node loads at startup.</summary>
    public static List<string> DescribeState(string path)
    {
        var view = HostJournal.LoadView(path);
        object[] states = [view.Host, .. view.Networks.Values, .. view.Endpoints.Values];
        return [.. states.Select(JournalJson.WriteLine)];
    }

    /// <summary>Describes the registry and its existing networks, with their sequence numbers.</summary>
    public static List<string> DescribeRegistry(string path) =>
        [
            .. from stream in SqliteJournalFile.PersistenceIds(path)
            where RegistryStreams.Contains(stream.PersistenceId)
            let replay = JournalReplay.Run(path, stream.PersistenceId)
            let state = replay.State is NetworkState { Removed: true }
                ? "removed"
                : BaselineTests.Describe(replay.State)
            select $"{stream.PersistenceId} {replay.Last} {state}",
        ];

    public static void AssertSound(string path) =>
        Assert.Empty(JournalCheck.Run(path).Checks.SelectMany(c => c.Problems));
}
