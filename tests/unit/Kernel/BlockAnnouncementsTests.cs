using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Reconciling;
using Xunit;

namespace IpvlanActors.Tests.Unit.Kernel;

/// <summary>Tests the kernel routes that BIRD and FRR read and announce.</summary>
public sealed class BlockAnnouncementsTests
{
    private static readonly Route Pool = Route.Unreachable(
        Prefix.Parse("10.1.0.0/16"),
        Ownership.PoolUnreachableMetric
    );

    private static readonly Route Block = DesiredKernel.GetUnreachableRoute(Prefix.Parse("10.1.0.0/26"));

    [Fact]
    public void Block_route_is_installed_in_the_main_table_and_the_BGP_table() =>
        Assert.Equal(
            [
                "unreachable 10.1.0.0/16 proto 213 metric 4215",
                "unreachable 10.1.0.0/26 proto 213 metric 4214",
                "unreachable 10.1.0.0/26 table 4213 proto 213 metric 4214",
            ],
            new BlockAnnouncements(4213, MayAnnounce: true).Apply([Pool, Block]).Select(r => r.ToString())
        );

    [Fact]
    public void Block_route_is_only_in_the_main_table_when_no_BGP_table_is_set() =>
        Assert.Equal([Pool, Block], new BlockAnnouncements(0, MayAnnounce: true).Apply([Pool, Block]).AsEnumerable());

    [Fact]
    public void Host_announces_no_block_routes_while_its_block_ownership_is_unconfirmed()
    {
        var fenced = new BlockAnnouncements(4213, MayAnnounce: false);
        Assert.Equal([Pool], fenced.Apply([Pool, Block]).AsEnumerable());
        Assert.Equal([new AddRoute(Pool)], fenced.Apply([new AddRoute(Pool), new AddRoute(Block)]).AsEnumerable());
    }

    [Fact]
    public void Block_route_is_deleted_from_the_main_table_and_the_BGP_table() =>
        Assert.Equal(
            [new DeleteRoute(Block), new DeleteRoute(Block with { Table = 4213 })],
            new BlockAnnouncements(4213, MayAnnounce: false).Apply([new DeleteRoute(Block)]).AsEnumerable()
        );
}
