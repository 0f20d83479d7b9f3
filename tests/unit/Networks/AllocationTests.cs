using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Ipam;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Networks;

/// <summary>Tests address allocation for endpoints.</summary>
public class AllocationTests
{
    [Fact]
    public void Lowest_free_address_other_than_the_gateway_is_allocated()
    {
        var scene = new HostNetworkScene(Spec("10.1.0.0/24 2001:db8::/64", "parent=eth0")).WithFirstBlocks();
        Assert.Equal(["10.1.0.2/24", "2001:db8::2/64"], scene.Allocate('1'));
        Assert.Equal(["10.1.0.3/24", "2001:db8::3/64"], scene.Allocate('2'));
    }

    [Fact]
    public void Events_record_the_address_its_endpoint_and_whether_it_was_explicitly_requested()
    {
        var scene = new HostNetworkScene(Spec("10.1.0.0/24 2001:db8::/64")).WithFirstBlocks();
        Assert.Equal(
            [
                new AddressAllocated(At(), I("10.1.0.9"), Endpoint('1'), "web-1", AddressKind.Explicit),
                new AddressAllocated(At(), I("2001:db8::2"), Endpoint('1'), "web-1", AddressKind.Dynamic),
            ],
            scene.Execute(scene.CreateRequest('1', "10.1.0.9"))
        );
        Assert.Equal(
            [
                new AddressReleased(At(), I("10.1.0.9"), Endpoint('1')),
                new AddressReleased(At(), I("2001:db8::2"), Endpoint('1')),
            ],
            scene.Execute(new ReleaseAddresses(At(), Endpoint('1')))
        );
        Assert.Empty(scene.Execute(new ReleaseAddresses(At(), Endpoint('1'))));
    }

    [Theory]
    [InlineData("0.0.0.0/0 0.0.0.0/0 ::/0", "10.1.0.2/24 10.1.0.3/24 2001:db8::2/64")]
    [InlineData("10.2.0.0/24 10.1.0.0/24", "10.2.0.2/24 10.1.0.2/24")]
    [InlineData("10.1.0.0/24 10.1.0.2/32", "10.1.0.3/24 10.1.0.2/24")]
    [InlineData("::/0 10.1.0.9/32 10.1.0.8/32", "10.1.0.9/24 10.1.0.8/24 2001:db8::2/64")]
    public void Addresses_are_allocated_in_request_order_with_IPv4_first(string requested, string addresses)
    {
        var scene = new HostNetworkScene(
            Spec("10.1.0.0/24 10.2.0.0/24 2001:db8::/64", "parent=eth0")
        ).WithFirstBlocks();
        var command = scene.CreateRequest('1') with { RequestedAddresses = [.. requested.Split(' ').Select(P)] };
        Assert.Null(AddressSelector.FindBlockToClaim(command, scene.State));
        scene.Execute(command);
        Assert.Equal(addresses.Split(' '), scene.State.GetAddresses(Endpoint('1')).Select(a => a.ToString()));
        Assert.Empty(scene.Execute(command));
    }

    [Fact]
    public void Second_address_needs_a_new_block_when_the_first_fills_the_local_blocks()
    {
        var scene = new HostNetworkScene(Spec("10.1.0.0/28", "parent=eth0 block_size=30")).WithBlocks("10.1.0.0/30");
        var two = scene.CreateRequest('1') with { RequestedAddresses = [P("0.0.0.0/0"), P("0.0.0.0/0")] };
        Assert.Null(AddressSelector.FindBlockToClaim(two with { RequestedAddresses = [P("0.0.0.0/0")] }, scene.State));
        scene.Execute(scene.CreateRequest('2')); // takes .2, leaving only .3 free in the block
        Assert.Equal(new BlockNeed(P("10.1.0.0/28"), null), AddressSelector.FindBlockToClaim(two, scene.State));
        scene.WithBlocks("10.1.0.4/30");
        scene.Execute(two);
        Assert.Equal(["10.1.0.3/28", "10.1.0.4/28"], scene.State.GetAddresses(Endpoint('1')).Select(a => a.ToString()));
    }

    [Fact]
    public void Unknown_subnet_fails_the_whole_request()
    {
        var scene = new HostNetworkScene(Spec("10.1.0.0/24")).WithFirstBlocks();
        var command = scene.CreateRequest('1') with { RequestedAddresses = [P("10.1.0.0/24"), P("10.2.0.0/24")] };
        Refused(
            RefusalCodes.AddressInvalid,
            scene.Decide(command),
            "10.2.0.0/24 is not a subnet of network n",
            "(10.1.0.0/24)",
            "Request one of its subnets"
        );
    }

    [Fact]
    public void Repeated_allocation_for_an_endpoint_has_no_effect()
    {
        var scene = new HostNetworkScene(Spec("10.1.0.0/24")).WithFirstBlocks();
        scene.Allocate('1');
        Assert.Empty(scene.Execute(scene.CreateRequest('1')));
        Assert.Empty(scene.Execute(scene.CreateRequest('1', "10.1.0.9")));
    }

    [Fact]
    public void Endpoint_name_is_unavailable_until_its_addresses_are_released()
    {
        var scene = new HostNetworkScene(Spec("10.1.0.0/24")).WithFirstBlocks();
        scene.Allocate('1');
        Refused(
            RefusalCodes.EndpointExists,
            scene.TryAllocate('2', name: "web-1"),
            "endpoint web-1 (id 111111111111) already exists in network n",
            "111111111111",
            "Use a different name"
        );
        scene.Release('1');
        Assert.Single(Accepted(scene.TryAllocate('2', name: "web-1")));
    }

    [Fact]
    public void Reserved_and_local_host_addresses_are_skipped()
    {
        var request = Request("10.1.0.0/24") with { AuxAddresses = [new("a", "10.1.0.2"), new("b", "10.1.0.4")] };
        var scene = new HostNetworkScene(Spec(request)) { ExcludedAddresses = [I("10.1.0.3")] }.WithFirstBlocks();
        Assert.Equal(["10.1.0.5/24"], scene.Allocate('1'));
    }

    [Fact]
    public void No_container_gets_the_address_of_another_host()
    {
        var scene = new HostNetworkScene(Spec("10.1.0.0/24"))
        {
            OtherHosts = { [I("10.1.0.2")] = HostB, [I("10.1.0.4")] = HostB },
        }.WithFirstBlocks();
        Assert.Equal(["10.1.0.3/24"], scene.Allocate('1'));
        Assert.Equal(["10.1.0.5/24"], scene.Allocate('2'));
        Refused(
            RefusalCodes.AddressInUse,
            scene.TryAllocate('3', "10.1.0.4"),
            $"10.1.0.4 belongs to host {HostB}",
            "Use a different address"
        );
        var lend = new LendOutAddress(At(), I("10.1.0.4"), Host('c'), 9, [])
        {
            OtherHosts = scene.CreateRequest('3').OtherHosts,
        };
        Refused(RefusalCodes.AddressInUse, scene.Decide(lend), $"belongs to host {HostB}");
    }

    [Theory]
    [InlineData(
        "10.1.0.0",
        "",
        RefusalCodes.AddressReserved,
        "the network address of 10.1.0.0/24",
        "from 10.1.0.1 to 10.1.0.254"
    )]
    [InlineData(
        "10.1.0.255",
        "",
        RefusalCodes.AddressReserved,
        "the broadcast address of 10.1.0.0/24",
        "from 10.1.0.1 to 10.1.0.254"
    )]
    [InlineData(
        "",
        "2001:db8::",
        RefusalCodes.AddressReserved,
        "the subnet-router anycast address of 2001:db8::/64",
        "from 2001:db8::1"
    )]
    [InlineData("10.1.0.1", "", RefusalCodes.AddressReserved, "the gateway of network n", "Use a different address")]
    [InlineData(
        "10.1.0.9",
        "",
        RefusalCodes.AddressReserved,
        "auxiliary address 'router' of network n",
        "Use a different address"
    )]
    [InlineData("10.1.0.7", "", RefusalCodes.AddressInUse, "an interface of this host", "Use a different address")]
    [InlineData(
        "10.2.0.7",
        "",
        RefusalCodes.AddressInvalid,
        "no configured subnet contains IP address 10.2.0.7",
        "10.1.0.0/24, 2001:db8::/64"
    )]
    [InlineData(
        "",
        "2001:db9::1",
        RefusalCodes.AddressInvalid,
        "no configured subnet contains IP address 2001:db9::1",
        "2001:db8::/64"
    )]
    [InlineData(
        "10.1.0.2",
        "",
        RefusalCodes.AddressInUse,
        "Address already in use: 10.1.0.2 is assigned to endpoint web-1",
        "Use a different address"
    )]
    [InlineData(
        "10.1.0.99",
        "",
        RefusalCodes.AddressElsewhere,
        "address 10.1.0.99",
        "not in a block owned by this host. Use a different address, or retry"
    )]
    public void Request_for_an_unavailable_address_is_refused(
        string requested4,
        string requested6,
        string code,
        string rule,
        string fix
    )
    {
        var scene = new HostNetworkScene(
            Spec(Request("10.1.0.0/24 2001:db8::/64") with { AuxAddresses = [new("router", "10.1.0.9")] })
        )
        {
            ExcludedAddresses = [I("10.1.0.7")],
        }.WithFirstBlocks();
        scene.Allocate('1');
        Refused(code, scene.TryAllocate('2', requested4, requested6), requested4 + requested6, rule, fix);
        Assert.Equal(
            code == RefusalCodes.AddressElsewhere,
            scene.FindBlockToClaim('2', requested4, requested6) is not null
        );
    }

    [Fact]
    public void An_address_of_a_family_that_the_network_lacks_is_refused() =>
        Refused(
            RefusalCodes.AddressInvalid,
            new HostNetworkScene(Spec("10.1.0.0/24")).WithFirstBlocks().TryAllocate('1', "", "2001:db8::9"),
            "no configured subnet contains IP address 2001:db8::9"
        );

    [Fact]
    public void Next_subnet_is_used_when_the_first_has_no_free_block()
    {
        var scene = new HostNetworkScene(Spec("10.1.0.0/30 10.2.0.0/30")).WithBlocks("10.1.0.0/30");
        Assert.Equal(["10.1.0.2/30"], scene.Allocate('1'));
        Assert.Equal(new BlockNeed(P("10.1.0.0/30"), null), scene.FindBlockToClaim('2'));
        scene.Exhausted = [P("10.1.0.0/30")];
        Assert.Equal(new BlockNeed(P("10.2.0.0/30"), null), scene.FindBlockToClaim('2'));
        scene.WithBlocks("10.2.0.0/30");
        Assert.Equal(["10.2.0.2/30"], scene.Allocate('2'));
        scene.Exhausted = [P("10.1.0.0/30"), P("10.2.0.0/30")];
        Assert.Null(scene.FindBlockToClaim('3'));
        Refused(RefusalCodes.AddressesExhausted, scene.TryAllocate('3'), "10.1.0.0/30, 10.2.0.0/30");
    }

    [Fact]
    public void Host_without_a_free_block_borrows_an_address_and_reuses_it_once_released()
    {
        var scene = new HostNetworkScene(Spec("10.1.0.0/24")) { Exhausted = [P("10.1.0.0/24")] };
        Refused(
            RefusalCodes.AddressesExhausted,
            scene.TryAllocate('1'),
            "none could be borrowed from another host",
            "Remove one of its endpoints on another host and run the container there",
            "--subnet-add"
        );
        scene.Lendable = [I("10.1.0.47"), I("10.1.0.31")];
        Assert.Equal(new BlockNeed(P("10.1.0.0/24"), I("10.1.0.47")), scene.FindBlockToClaim('1'));
        scene.WithBlocks("10.1.0.47/32");
        Assert.Null(scene.FindBlockToClaim('1'));
        Assert.Equal(["10.1.0.47/24"], scene.Allocate('1'));
        Assert.Equal(new BlockNeed(P("10.1.0.0/24"), I("10.1.0.31")), scene.FindBlockToClaim('2'));
        scene.Release('1');
        Assert.Equal(["10.1.0.47/24"], scene.Allocate('2'));
        scene.Lendable = [];
        Refused(RefusalCodes.AddressesExhausted, scene.TryAllocate('3'), "Remove some of its endpoints on this host");

        scene.Release('2');
        scene.Exhausted = []; // a new block is now preferred to the borrowed address
        Assert.Equal(new BlockNeed(P("10.1.0.0/24"), null), scene.FindBlockToClaim('3'));
    }

    [Fact]
    public void Request_for_two_addresses_borrows_two()
    {
        var scene = new HostNetworkScene(Spec("10.1.0.0/24"))
        {
            Exhausted = [P("10.1.0.0/24")],
            Lendable = [I("10.1.0.47"), I("10.1.0.31")],
        }.WithBlocks("10.1.0.47/32");
        var two = scene.CreateRequest('1') with { RequestedAddresses = [P("0.0.0.0/0"), P("0.0.0.0/0")] };
        Assert.Equal(
            new BlockNeed(P("10.1.0.0/24"), I("10.1.0.31")),
            AddressSelector.FindBlockToClaim(two, scene.State)
        );
        scene.WithBlocks("10.1.0.31/32");
        Assert.Null(AddressSelector.FindBlockToClaim(two, scene.State));
        Assert.Equal(2, scene.Execute(two).Length);
    }

    [Fact]
    public void IP_range_limits_dynamic_but_not_explicit_allocation()
    {
        var scene = new HostNetworkScene(Spec(Request("10.1.0.0/24") with { Ranges = ["10.1.0.128/30"] })).WithBlocks(
            "10.1.0.128/28",
            "10.1.0.0/28"
        );
        Assert.Equal(["10.1.0.128/24"], scene.Allocate('1'));
        Assert.Equal(["10.1.0.5/24"], scene.Allocate('2', "10.1.0.5"));
        foreach (var endpoint in "345")
            scene.Allocate(endpoint);
        scene.Exhausted = [P("10.1.0.0/24")];
        Refused(RefusalCodes.AddressesExhausted, scene.TryAllocate('6'));
    }

    [Theory]
    [InlineData("10.0.0.0/31", "10.0.0.0/31 10.0.0.1/31")]
    [InlineData("10.0.0.7/32", "10.0.0.7/32")]
    [InlineData("2001:db8::/127", "2001:db8::/127 2001:db8::1/127")]
    [InlineData("2001:db8::7/128", "2001:db8::7/128")]
    public void Every_address_of_a_point_to_point_subnet_is_allocatable(string subnet, string addresses)
    {
        var scene = new HostNetworkScene(
            Spec(Request(subnet) with { Ipv4 = !subnet.Contains(':', StringComparison.Ordinal) })
        );
        foreach (
            var block in P(subnet) is var p && p.HostBits == 1
                ? new[] { p.GetSubnet(p.First.BitWidth, 0), p.GetSubnet(p.First.BitWidth, 1) }
                : [p]
        )
        {
            scene.WithBlocks(block.ToString());
        }

        var allocated = addresses.Split(' ').Select((_, n) => scene.Allocate((char)('1' + n)).Single()).ToArray();
        Assert.Equal(addresses, string.Join(' ', allocated));
        scene.Exhausted = [P(subnet)];
        Refused(RefusalCodes.AddressesExhausted, scene.TryAllocate('9'));
    }

    [Fact]
    public void Dual_stack_allocation_fails_when_one_family_is_exhausted()
    {
        var scene = new HostNetworkScene(Spec("10.1.0.0/24 2001:db8::/64")).WithBlocks("10.1.0.0/28");
        scene.Exhausted = [P("2001:db8::/64")];
        Refused(RefusalCodes.AddressesExhausted, scene.TryAllocate('1'), "no available IPv6 addresses");

        scene.Exhausted = [];
        Assert.Equal(2, scene.WithBlocks("2001:db8::/120").Allocate('1').Count());
    }

    [Fact]
    public void Blocks_are_requested_one_family_at_a_time()
    {
        var scene = new HostNetworkScene(Spec("10.1.0.0/24 2001:db8::/64"));
        Assert.Equal(new BlockNeed(P("10.1.0.0/24"), null), scene.FindBlockToClaim('1'));
        scene.WithBlocks("10.1.0.0/28");
        Assert.Equal(new BlockNeed(P("2001:db8::/64"), null), scene.FindBlockToClaim('1'));
        Assert.Equal(
            new BlockNeed(P("2001:db8::/64"), I("2001:db8::9")),
            scene.FindBlockToClaim('1', "", "2001:db8::9")
        );
        scene.WithBlocks("2001:db8::/122");
        Assert.Null(scene.FindBlockToClaim('1'));
        Assert.Equal(new BlockNeed(P("10.1.0.0/24"), I("10.1.0.99")), scene.FindBlockToClaim('1', "10.1.0.99"));
    }

    [Fact]
    public void No_new_block_is_requested_for_a_repeated_or_refused_allocation()
    {
        var scene = new HostNetworkScene(Spec("10.1.0.0/30")).WithBlocks("10.1.0.0/30");
        scene.Allocate('1');
        Assert.Null(scene.FindBlockToClaim('1'));
        Assert.Null(AddressSelector.FindBlockToClaim(scene.CreateRequest('2', name: "web-1"), scene.State));
        Assert.Null(AddressSelector.FindBlockToClaim(scene.CreateRequest('2'), HostNetworkDecider.Initial));
    }
}
