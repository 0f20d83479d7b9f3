using IpvlanActors.Sqlite;
using Xunit;

namespace IpvlanActors.Tests.Unit.Journal;

public sealed class StreamSetTests : SqliteTestBase
{
    [Fact]
    public async Task Selected_streams_are_read_in_write_order()
    {
        using var database = SqliteDatabase.Open(Database);
        var streams = new SqliteStreams(database, new("registry", "network-"));
        await Write(database, "host-1-network-a", 1, 1);
        Assert.Null(await streams.Read(view => view.ReadLast()));
        await Write(database, "network-b", 1, 2);
        await Write(database, "registry", 1, 1);
        await Write(database, "registry-2", 1, 1);
        await Write(database, "network-a", 1, 2);
        await Write(database, "host", 1, 1);

        var rows = await streams.Read(view => view.ReadAfter(after: 2, max: 3));

        Assert.Equal(
            ["network-b 2", "registry 1", "network-a 1"],
            rows.Select(r => $"{r.PersistenceId} {r.SequenceNr}")
        );
        Assert.Equal(7, (await streams.Read(view => view.ReadLast()))!.Ordering);
    }
}
