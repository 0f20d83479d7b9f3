using IpvlanActors.Domain.Addressing;
using IpvlanActors.Runtime.Runtimes;
using IpvlanActors.Sqlite;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Journal;

public sealed class JoinCommitTests
{
    [Fact]
    public async Task Only_the_allocation_of_a_join_skips_its_fsync()
    {
        await using var host = new TestHost();
        var node = await host.Start();
        await node.Create("web", "10.1.0.0/24", ("parent", "eth0"));
        using var database = SqliteDatabase.Open(host.Journal);
        Assert.Equal(0, database.Counters.ProvisionalCommits);

        await node.Join("web", host.Container("a"));

        Assert.Equal(1, database.Counters.ProvisionalCommits);
        await node.AssertSuccess<AddressReply>(new ReserveAddressCommand("web", IpFamily.V4, null));
        Assert.Equal(1, database.Counters.ProvisionalCommits); // Docker relies on a reservation.
    }
}
