using IpvlanActors.Sqlite;
using Xunit;

namespace IpvlanActors.Tests.Unit.Journal;

public sealed class StreamSetTests : SqliteTestBase
{
    [Theory]
    [InlineData(1)]
    [InlineData(2000)] // Selects the query that uses the index.
    public async Task Selected_streams_are_read_in_write_order(int otherEvents)
    {
        var streams = new StreamSet("registry", "network-");
        using var database = SqliteDatabase.Open(Database);
        await Write(database, "host-1-network-a", 1, 1);
        Assert.Null(await database.ReadLast(streams));
        await Write(database, "network-b", 1, 2);
        await Write(database, "registry", 1, 1);
        await Write(database, "registry-2", 1, 1);
        await Write(database, "network-a", 1, 2);
        await Write(database, "host", 1, otherEvents);

        var rows = await database.ReadAfter(streams, ordering: 2, max: 3);

        Assert.Equal(
            ["network-b 2", "registry 1", "network-a 1"],
            rows.Select(r => $"{r.PersistenceId} {r.SequenceNr}")
        );
        Assert.Equal(7, (await database.ReadLast(streams))!.Ordering);
    }
}
