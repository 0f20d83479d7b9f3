using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Registry;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Networks;

/// <summary>
/// Tests how a host compares its address blocks with the cluster's list of block owners, and how it handles addresses
/// that it no longer owns.
/// </summary>
public class BlockCheckTests
{
    private readonly HostNetworkScene _scene = new(Spec("10.1.0.0/24", "parent=eth0"));

    public BlockCheckTests() => _scene.Execute(new ReceiveBlock(At(), P("10.1.0.0/28"), 5));

    [Fact]
    public void Block_needs_no_action_when_the_registry_lists_the_same_owner_and_assignment_number() =>
        Assert.Empty(Check(5, ("10.1.0.0/28", HostA, 5)));

    [Fact]
    public void Host_adopts_a_higher_assignment_number_for_its_block_and_keeps_the_allocated_addresses()
    {
        Assert.Equal([new ReceiveBlock(At(), P("10.1.0.0/28"), 7)], Check(7, ("10.1.0.0/28", HostA, 7)));
        _scene.Allocate('1');
        Assert.Equal(
            [new BlockReceived(At(), P("10.1.0.0/28"), 7)],
            _scene.Execute(Check(7, ("10.1.0.0/28", HostA, 7)).Single())
        );
        Assert.Single(_scene.State.Blocks[P("10.1.0.0/28")].Used);
    }

    [Fact]
    public void Host_keeps_its_block_when_the_cluster_block_list_predates_the_assignment()
    {
        Assert.Empty(Check(4));
        Assert.Empty(Check(4, ("10.1.0.0/28", HostB, 4)));
        Assert.Empty(Check(0));
    }

    [Fact]
    public void Host_gives_up_a_block_when_the_registry_lists_another_owner_or_none()
    {
        Assert.Equal([new LoseBlock(At(), P("10.1.0.0/28"), 5)], Check(6, ("10.1.0.0/28", HostB, 6)));
        Assert.Equal([new LoseBlock(At(), P("10.1.0.0/28"), 5)], Check(5));
    }

    [Fact]
    public void Revoked_block_is_not_allocated_from_and_its_endpoints_are_tracked_until_removed()
    {
        _scene.Allocate('1');
        Assert.True(_scene.State.Owns(_scene.State.GetAddresses(Endpoint('1'))));
        Assert.Equal([new BlockLost(At(), P("10.1.0.0/28"), 5)], _scene.Execute(Check(5).Single()));
        Assert.Empty(_scene.Execute(new LoseBlock(At(), P("10.1.0.0/28"), 5)));

        Assert.False(_scene.State.Owns(_scene.State.GetAddresses(Endpoint('1'))));
        Assert.Equal(["web-1"], _scene.State.GetHolderNames(P("10.1.0.0/28")));
        Refused(
            RefusalCodes.Fenced,
            _scene.TryAllocate('1'),
            "endpoint web-1 in network n uses 10.1.0.2",
            "revoked from this host",
            "Remove the endpoint"
        );
        Assert.NotNull(_scene.FindBlockToClaim('2'));

        _scene.Release('1');
        Assert.Empty(_scene.State.Lost);
    }

    [Fact]
    public void Regained_block_keeps_its_allocations()
    {
        _scene.Allocate('1');
        _scene.Execute(new LoseBlock(At(), P("10.1.0.0/28"), 5));
        _scene.Execute(new ReceiveBlock(At(), P("10.1.0.0/28"), 9));
        Assert.Empty(_scene.State.Lost);
        Assert.Empty(Accepted(_scene.TryAllocate('1')));
        Assert.Equal(["10.1.0.3/24"], _scene.Allocate('2'));
    }

    [Fact]
    public void Block_assignment_is_ignored_unless_it_is_newer_than_the_last_one_received()
    {
        _scene.Execute(new SurrenderBlocks(At()));
        Assert.Empty(_scene.Execute(new ReceiveBlock(At(), P("10.1.0.0/28"), 5)));
        Assert.Empty(_scene.Execute(new ReceiveBlock(At(), P("10.1.0.16/28"), 4)));
        Assert.Single(_scene.Execute(new ReceiveBlock(At(), P("10.1.0.0/28"), 6)));
    }

    [Fact]
    public void Blocks_assigned_by_the_registry_but_not_held_locally_are_reported()
    {
        var entry = Entry(9, ("10.1.0.0/28", HostA, 5), ("10.1.0.16/28", HostA, 9), ("10.1.0.32/28", HostB, 6));
        Assert.Equal(
            [new Claim(P("10.1.0.16/28"), 9)],
            BlockCheck.FindOrphanedClaims(HostA, _scene.State, entry, entry.Blocks.Keys).AsEnumerable()
        );
    }

    [Fact]
    public void Address_lent_to_another_host_is_not_allocated_locally_until_it_is_returned()
    {
        Assert.Equal([new AddressLentOut(At(), I("10.1.0.2"), HostB, 8)], _scene.Execute(Lend("10.1.0.2", 8)));
        Assert.Empty(_scene.Execute(Lend("10.1.0.2", 8)));
        Refused(RefusalCodes.NotReady, _scene.Decide(Lend("10.1.0.2", 7)), "a newer loan");
        Assert.Equal(["10.1.0.3/24"], _scene.Allocate('1'));
        Refused(
            RefusalCodes.AddressElsewhere,
            _scene.TryAllocate('2', "10.1.0.2"),
            "10.1.0.2 is lent to host",
            HostB.ToString()
        );

        Assert.Empty(Check(7, ("10.1.0.0/28", HostA, 5)));
        Assert.Empty(Check(8, ("10.1.0.0/28", HostA, 5), ("10.1.0.2/32", HostB, 8)));
        Assert.Equal([new TakeBackAddress(At(), I("10.1.0.2"), 8)], Check(8, ("10.1.0.0/28", HostA, 5)));
        Assert.Equal(
            [new AddressCameBack(At(), I("10.1.0.2"), 8)],
            _scene.Execute(Check(8, ("10.1.0.0/28", HostA, 5)).Single())
        );
        Assert.Equal(["10.1.0.4/24"], _scene.Allocate('2')); // .2 was just returned and cannot be reused yet
        _scene.Now = 30;
        Assert.Equal(["10.1.0.2/24"], _scene.Allocate('3'));
    }

    [Fact]
    public void Used_or_reserved_address_is_not_lent_to_another_host()
    {
        _scene.Allocate('1');
        Refused(
            RefusalCodes.AddressInUse,
            _scene.Decide(Lend("10.1.0.2", 8)),
            "10.1.0.2 is assigned to endpoint web-1",
            HostA.ToString()
        );
        Refused(RefusalCodes.AddressReserved, _scene.Decide(Lend("10.1.0.1", 8)), "the gateway");
        Refused(
            RefusalCodes.AddressElsewhere,
            _scene.Decide(Lend("10.1.0.17", 8)),
            "not in a block owned by this host"
        );
        Refused(
            RefusalCodes.AddressInUse,
            _scene.Decide(Lend("10.1.0.9", 8) with { ExcludedAddresses = [I("10.1.0.9")] }),
            "an interface of this host"
        );
    }

    [Fact]
    public void Borrowed_address_is_allocated_only_on_explicit_request()
    {
        var scene = new HostNetworkScene(Spec("10.1.0.0/24", "parent=eth0"));
        scene.Execute(new ReceiveBlock(At(), P("10.1.0.9/32"), 8));
        Assert.Equal(new(P("10.1.0.0/24"), null), scene.FindBlockToClaim('1'));
        Assert.Equal(["10.1.0.9/24"], scene.Allocate('2', "10.1.0.9"));
    }

    private static LendOutAddress Lend(string address, long epoch) => new(At(), I(address), HostB, epoch, []);

    private HostNetworkCommand[] Check(long lastEpoch, params (string Block, HostId Owner, long Epoch)[] owners) =>
        [.. BlockCheck.GetCommands(At(), _scene.State, Entry(lastEpoch, owners), _scene.State.Blocks.Keys)];

    private static CatalogueEntry Entry(long lastEpoch, params (string Block, HostId Owner, long Epoch)[] owners) =>
        new(
            Spec("10.1.0.0/24"),
            Noon,
            owners.ToPrefixMap(o => P(o.Block), o => new BlockOwner(o.Owner, o.Epoch)),
            lastEpoch
        );
}
