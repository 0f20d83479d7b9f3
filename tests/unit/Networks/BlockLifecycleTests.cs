using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Registry;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Networks;

/// <summary>
/// Tests the delay before a released address block is reassigned, revoking the blocks of a host, and lending single
/// addresses between hosts.
/// </summary>
public class BlockLifecycleTests
{
    private static readonly TimeSpan Cooldown = TimeSpan.FromSeconds(60);
    private NetworkState _state = NetworkDecider.Initial;

    public BlockLifecycleTests() =>
        Execute(new CreateNetwork(At(), Network('1'), Spec("10.1.0.0/24", "parent=eth0 block_size=25")));

    [Fact]
    public void Released_block_cools_down_before_another_host_can_claim_it()
    {
        Execute(Claim(HostA));
        Execute(Claim(HostB));
        Execute(new ReleaseBlocks(At(10), [new(P("10.1.0.0/25"), 1)]));
        Refused(
            RefusalCodes.AddressesExhausted,
            Decide(Claim(HostB, 69, lastSeenEpoch: 2)),
            "in cooldown until 2026-11-23 12:01:10Z"
        );
        Assert.Equal(
            [new BlockClaimed(At(70, HostB), P("10.1.0.0/25"), HostB, 3)],
            Accepted(Decide(Claim(HostB, 70, lastSeenEpoch: 2)))
        );
        Assert.Single(Accepted(Decide(Claim(HostA, 11)))); // the previous owner need not wait for the cooldown
        // A request for a specific address gets the released block without waiting for the cooldown.
        Assert.Single(Accepted(Decide(Claim(HostB, 11, "10.1.0.9", lastSeenEpoch: 2))));
    }

    [Fact]
    public void Cooldown_of_a_forcibly_reclaimed_block_applies_to_every_host()
    {
        Execute(Claim(HostA));
        Execute(Claim(HostB));
        Assert.Equal(
            [new BlockFenced(At(10, HostB), P("10.1.0.0/25"), HostA, 3)],
            Execute(new TakeBlocks(At(10, HostB), HostA))
        );
        Assert.Empty(Execute(new TakeBlocks(At(10, HostB), HostA)));
        Refused(
            RefusalCodes.NotReady,
            Decide(Claim(HostB, 69, "10.1.0.9", lastSeenEpoch: 2)),
            "revoked from host",
            "12:01:10Z"
        );
        Refused(RefusalCodes.AddressesExhausted, Decide(Claim(HostA, 69)), "12:01:10Z");
        Refused(
            RefusalCodes.AddressesExhausted,
            Decide(Claim(HostA, 39) with { Cooldown = TimeSpan.Zero }),
            "12:00:40Z"
        );
        Assert.Empty(Execute(new ReleaseBlocks(At(11), [new(P("10.1.0.0/25"), 1)])));
        Assert.Equal(4, Assert.IsType<BlockClaimed>(Execute(Claim(HostB, 70, lastSeenEpoch: 2)).Single()).Epoch);
    }

    [Fact]
    public void Blocks_of_a_host_that_removes_itself_are_recorded_as_released_rather_than_revoked()
    {
        Execute(Claim(HostA));
        Assert.Equal([new BlockReleased(At(10), P("10.1.0.0/25"), 1)], Execute(new TakeBlocks(At(10), HostA)));
    }

    [Fact]
    public void Address_block_request_is_refused_when_the_registry_state_is_older_than_the_host_state() =>
        Refused(
            RefusalCodes.Fenced,
            Decide(Claim(HostA) with { LastSeenEpoch = 4 }),
            "is at epoch 0",
            "a claim from epoch 4",
            "outdated copy"
        );

    [Fact]
    public void Host_can_borrow_an_address_from_another_host_and_return_it()
    {
        Execute(Claim(HostA));
        var claim = Claim(HostB, requested: "10.1.0.9");
        Assert.Equal(HostA, _state.FindLender(claim));
        Assert.Equal(
            [new LoanOffered(At(host: HostB), I("10.1.0.9"), HostA, HostB, 2)],
            Execute(new OfferAddress(claim.Stamp, claim))
        );
        Refused(RefusalCodes.NotReady, Decide(claim), "a request to borrow 10.1.0.9");
        Refused(
            RefusalCodes.AddressElsewhere,
            Decide(Claim(Host('c'), requested: "10.1.0.9")),
            $"host {HostB} is also requesting address 10.1.0.9, which belongs to a block of host {HostA}"
        );
        Assert.Equal(new BlockOwner(HostB, 2, IsOffered: true), _state.Owners[P("10.1.0.9/32")]);

        Assert.Equal(
            [new AddressLent(At(), I("10.1.0.9"), HostA, HostB, 2)],
            Execute(new LendAddress(At(), I("10.1.0.9"), 2))
        );
        Assert.Empty(Execute(new LendAddress(At(), I("10.1.0.9"), 2)));
        Assert.Equal(new(P("10.1.0.9/32"), 2), _state.FindGrant(claim));
        Assert.Equal([new AddressLent(claim.Stamp, I("10.1.0.9"), HostA, HostB, 3)], Execute(claim)); // a retry

        Assert.Empty(Execute(new ReleaseBlocks(At(host: HostB), [new(P("10.1.0.9/32"), 2)])));
        Assert.Equal(
            [new AddressReturned(At(host: HostB), I("10.1.0.9"), 3)],
            Execute(new ReleaseBlocks(At(host: HostB), [new(P("10.1.0.9/32"), 3)]))
        );
        Assert.Equal(3, _state.LastEpoch);
    }

    [Fact]
    public void Cancelling_a_pending_request_to_borrow_an_address_returns_it_to_the_block_owner()
    {
        Execute(Claim(HostA));
        var claim = Claim(HostB, requested: "10.1.0.9");
        Execute(new OfferAddress(claim.Stamp, claim));
        Assert.Equal([new AddressReturned(At(), I("10.1.0.9"), 2)], Execute(new CloseOffers(At())));
        Refused(RefusalCodes.NotReady, Decide(new LendAddress(At(), I("10.1.0.9"), 2)), "was cancelled");
    }

    [Fact]
    public void Revoked_block_is_not_reassigned_while_a_host_still_borrows_one_of_its_addresses()
    {
        Execute(Claim(HostA));
        Execute(Claim(HostB));
        Lend(Claim(HostB, requested: "10.1.0.9", lastSeenEpoch: 2));
        Execute(new TakeBlocks(At(10, HostB), HostA));
        Refused(RefusalCodes.AddressesExhausted, Decide(Claim(HostB, 500, lastSeenEpoch: 2)));
        Execute(new ReleaseBlocks(At(500, HostB), [new(P("10.1.0.9/32"), 3)]));
        Assert.Single(Execute(Claim(HostB, 500, lastSeenEpoch: 2)));
    }

    [Fact]
    public void Registry_lends_free_addresses_of_a_revoked_block_with_loans_after_the_cooldown()
    {
        Execute(Claim(HostA));
        Lend(Claim(HostB, requested: "10.1.0.9"));
        Execute(new TakeBlocks(At(10, HostB), HostA));
        Refused(RefusalCodes.NotReady, Decide(Claim(HostB, 11, "10.1.0.10", lastSeenEpoch: 2)), "cooldown");

        var claim = Claim(HostB, 500, "10.1.0.10", lastSeenEpoch: 2);
        Execute(claim);

        Assert.Equal(new(P("10.1.0.10/32"), 4), _state.FindGrant(claim));
        Assert.Equal(HostA, _state.GetPreviousOwner(P("10.1.0.10/32"))); // so the address is probed first
        Assert.Empty(_state.Blocks);
        Refused(RefusalCodes.AddressElsewhere, Decide(Claim(HostA, 500, "10.1.0.10")), "is lent to host");
    }

    [Fact]
    public void Retried_block_request_gets_a_new_block_if_another_host_borrowed_an_address_from_the_first()
    {
        Execute(Claim(HostA));
        Lend(Claim(HostB, requested: "10.1.0.9"));
        Refused(RefusalCodes.NotReady, Decide(Claim(HostA, requested: "10.1.0.10")), "10.1.0.0/25", "Retry");
        Assert.Equal([new BlockClaimed(At(), P("10.1.0.128/25"), HostA, 3)], Execute(Claim(HostA)));
    }

    [Fact]
    public void Addresses_borrowed_by_a_host_are_returned_when_it_is_removed_from_the_cluster()
    {
        Execute(Claim(HostA));
        Lend(Claim(HostB, requested: "10.1.0.9"));
        Assert.Equal(
            [new AddressReturned(At(10), I("10.1.0.9"), 2) { ByForce = true }],
            Execute(new TakeBlocks(At(10), HostB))
        );
        var claim = Claim(Host('c'), 69, "10.1.0.9");
        Refused(RefusalCodes.NotReady, Decide(new OfferAddress(claim.Stamp, claim)), "12:01:10Z");
        Lend(Claim(Host('c'), 70, "10.1.0.9"));
        Assert.Equal(HostB, _state.GetPreviousOwner(P("10.1.0.9/32")));
    }

    [Fact]
    public void Address_outside_the_range_has_a_cooldown_and_a_previous_owner_after_its_borrower_is_forgotten()
    {
        BorrowOutsideRange(HostB, "10.1.0.200");
        Execute(new TakeBlocks(At(10), HostB));

        Refused(RefusalCodes.NotReady, Decide(Claim(HostA, 69, "10.1.0.200")), $"host {HostB}", "12:01:10Z");
        Refused(RefusalCodes.NotReady, Decide(Claim(HostA, 39, "10.1.0.200") with { Cooldown = TimeSpan.Zero }));
        Execute(Claim(HostA, 11, "10.1.0.201"));
        Assert.Null(_state.GetPreviousOwner(P("10.1.0.201/32")));

        Execute(Claim(HostA, 70, "10.1.0.200"));
        Assert.Equal(HostB, _state.GetPreviousOwner(P("10.1.0.200/32")));
    }

    [Fact]
    public void Address_outside_the_range_has_no_cooldown_after_its_borrower_leaves()
    {
        BorrowOutsideRange(HostB, "10.1.0.200");
        Execute(new TakeBlocks(At(10, HostB), HostB));
        Execute(Claim(HostA, 10, "10.1.0.200"));
        Assert.Null(_state.GetPreviousOwner(P("10.1.0.200/32")));
    }

    [Fact]
    public void Ownerless_block_is_not_assigned_during_the_cooldown_of_a_loan_in_it()
    {
        Execute(Claim(HostA));
        Execute(Claim(Host('c')));
        Lend(Claim(HostB, requested: "10.1.0.9"));
        Execute(new TakeBlocks(At(0), HostA));
        Execute(new TakeBlocks(At(500), HostB));

        Refused(RefusalCodes.AddressesExhausted, Decide(Claim(HostA, 559)));
        Refused(RefusalCodes.NotReady, Decide(Claim(HostA, 559, "10.1.0.10")), "block 10.1.0.0/25");
        Execute(Claim(HostA, 560));
        Assert.Equal(HostB, _state.GetPreviousOwner(P("10.1.0.0/25")));
    }

    [Fact]
    public void Address_of_a_single_address_block_cannot_be_borrowed_by_another_host()
    {
        _state = NetworkDecider.Initial;
        Execute(new CreateNetwork(At(), Network('1'), Spec("10.1.0.0/28", "parent=eth0")));
        Execute(new ClaimBlock(At(), P("10.1.0.0/28"), I("10.1.0.9"), Cooldown));
        var claim = new ClaimBlock(At(host: HostB), P("10.1.0.0/28"), I("10.1.0.9"), Cooldown);
        Assert.Null(_state.FindLender(claim));
        Refused(RefusalCodes.AddressElsewhere, Decide(claim), "block 10.1.0.9/32", $"host {HostA}");
    }

    private void BorrowOutsideRange(HostId host, string address)
    {
        var request = Request("10.1.0.0/24", "parent=eth0 block_size=25") with { Ranges = ["10.1.0.0/25"] };
        _state = NetworkDecider.Initial;
        Execute(new CreateNetwork(At(), Network('1'), Spec(request)));
        Execute(Claim(host, requested: address));
        Assert.Empty(_state.Blocks);
    }

    private void Lend(ClaimBlock claim)
    {
        Execute(new OfferAddress(claim.Stamp, claim));
        Execute(new LendAddress(claim.Stamp, claim.RequestedAddress!.Value, _state.LastEpoch));
    }

    private static ClaimBlock Claim(
        HostId host,
        double seconds = 0,
        string? requested = null,
        long lastSeenEpoch = 0
    ) => new(At(seconds, host), P("10.1.0.0/24"), requested is null ? null : I(requested), Cooldown, lastSeenEpoch);

    private Decision<NetworkEvent> Decide(NetworkCommand command) => NetworkDecider.Decide(command, _state);

    private NetworkEvent[] Execute(NetworkCommand command)
    {
        var events = Accepted(Decide(command));
        _state = events.Aggregate(_state, NetworkDecider.Evolve);
        return events;
    }
}
