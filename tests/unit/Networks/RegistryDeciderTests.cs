using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Registry;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Networks;

public class RegistryDeciderTests
{
    private RegistryState _state = RegistryDecider.Initial;

    [Fact]
    public void Repeated_host_registration_is_recorded_only_if_the_name_changes()
    {
        Assert.Equal([Registered(At(), "h1")], Execute(new RegisterHost(At(), "h1")));
        Assert.Empty(Execute(new RegisterHost(At(9), "h1")));
        Assert.Equal([Registered(At(9), "h2")], Execute(new RegisterHost(At(9), "h2")));
        Assert.Equal("h2", _state.Hosts[HostA].Name);
    }

    [Fact]
    public void Host_start_count_is_recorded_and_never_decreases()
    {
        Assert.Equal([Registered(At(), "h1", 3)], Execute(new RegisterHost(At(), "h1", 3)));
        Assert.Empty(Execute(new RegisterHost(At(1), "h1", 3)));
        Assert.Empty(Execute(new RegisterHost(At(2), "h1", 2)));
        Assert.Equal([Registered(At(3), "h1", 4)], Execute(new RegisterHost(At(3), "h1", 4)));
        Assert.Equal([Registered(At(4), "h9", 4)], Execute(new RegisterHost(At(4), "h9", 1)));
        Assert.Equal((4, 0), (_state.GetIncarnation(HostA), _state.GetIncarnation(HostB)));
    }

    [Fact]
    public void Forgetting_a_host_is_idempotent_and_it_can_register_again()
    {
        Execute(new RegisterHost(At(), "h1"));
        Assert.Equal([new HostForgotten(At(host: HostB), HostA)], Execute(new ForgetHost(At(host: HostB), HostA)));
        Assert.Empty(Execute(new ForgetHost(At(host: HostB), HostA)));
        Assert.Empty(_state.Hosts);
        Assert.Single(Execute(new RegisterHost(At(), "h1")));
    }

    [Fact]
    public void Network_reservation_is_idempotent_and_a_duplicate_name_is_refused()
    {
        Assert.Single(Execute(Reserve('1', Spec("10.1.0.0/16"))));
        Assert.Empty(Execute(Reserve('1', Spec("10.1.0.0/16"))));
        Refused(
            RefusalCodes.NetworkExists,
            Decide(Reserve('2', Spec("10.2.0.0/16"))),
            "network with name n already exists",
            "111111111111",
            "Use a different name"
        );
    }

    [Theory]
    [InlineData("10.1.0.0/16")]
    [InlineData("10.1.7.0/24")]
    [InlineData("10.0.0.0/8")]
    [InlineData("10.2.0.0/16 10.1.0.0/24")]
    [InlineData("2001:db8::/48")]
    public void Subnets_never_overlap_in_the_cluster(string subnets)
    {
        Execute(Reserve('1', Spec("10.1.0.0/16 2001:db8::/64", name: "first")));
        Refused(
            RefusalCodes.SubnetTaken,
            Decide(Reserve('2', Spec(subnets))),
            "overlaps",
            "of network first",
            "unique in the cluster",
            "Use a different subnet"
        );
    }

    [Theory]
    [InlineData("parent=eth0", "parent=eth0 ipvlan_mode=l3 parent_in=container")]
    [InlineData("parent=eth0 parent_in=container", "parent=eth0 ipvlan_mode=l3")]
    [InlineData("parent=eth0 parent_in=container", "parent=eth0 ipvlan_mode=l3 parent_in=container")]
    public void Parents_in_containers_have_no_mode_conflicts(string first, string second)
    {
        Execute(Reserve('1', Spec("10.1.0.0/16", first, name: "first")));
        Assert.Single(Execute(Reserve('2', Spec("10.2.0.0/16", second))));
    }

    [Theory]
    [InlineData("ipvlan_mode=l2")]
    [InlineData("ipvlan_mode=l3")]
    [InlineData("link=macvlan")]
    public void NAT_networks_share_a_parent_with_any_other_in_both_orders(string other)
    {
        Assert.Single(Execute(Reserve('1', Spec("10.1.0.0/16", "parent=eth0 nat=on", name: "before"))));
        Assert.Single(Execute(Reserve('2', Spec("10.2.0.0/16", $"parent=eth0 {other}"))));
        Assert.Single(Execute(Reserve('3', Spec("10.3.0.0/16", "parent=eth0 nat=only", name: "after"))));
    }

    [Theory]
    [InlineData("parent=eth0 ipvlan_mode=l3")]
    [InlineData("parent=eth0 ipvlan_flag=private")]
    public void Different_mode_or_flag_on_the_same_parent_is_refused(string options)
    {
        Execute(Reserve('1', Spec("10.1.0.0/16", "parent=eth0", name: "first")));
        Refused(
            RefusalCodes.ParentInUse,
            Decide(Reserve('2', Spec("10.2.0.0/16", options))),
            "parent eth0",
            "network first in mode l2/bridge",
            "Use l2/bridge",
            "eth0.10"
        );
    }

    [Theory]
    [InlineData("parent=eth0")]
    [InlineData("parent=eth0.10 ipvlan_mode=l3")]
    [InlineData("parent=eth1 ipvlan_mode=l3")]
    [InlineData("ipvlan_mode=l3")]
    [InlineData("parent@h=eth0 ipvlan_mode=l3")]
    public void Networks_with_the_same_mode_or_different_parents_are_accepted(string options)
    {
        Execute(Reserve('1', Spec("10.1.0.0/16", "parent=eth0", name: "first")));
        Assert.Single(Execute(Reserve('2', Spec("10.2.0.0/16", options))));
    }

    [Fact]
    public void Isolated_network_causes_no_parent_conflict()
    {
        Execute(
            Reserve(
                '1',
                Spec(Request("10.1.0.0/16", "parent=eth0 ipvlan_mode=l3", name: "first") with { Internal = true })
            )
        );
        Assert.Single(Execute(Reserve('2', Spec("10.2.0.0/16", "parent=eth0"))));
    }

    [Fact]
    public void Default_subnets_skip_prefixes_in_use()
    {
        Execute(Reserve('1', Spec("10.64.0.0/24", name: "first")));
        Assert.Equal("10.64.128.0/18", ReserveDefaultSubnet('2', "", P("10.64.64.1/32")));
        Assert.Equal("10.64.64.0/18", ReserveDefaultSubnet('3', ""));
        Assert.Equal("10.64.192.0/18", ReserveDefaultSubnet('4', "2001:db8::/64"));
    }

    [Fact]
    public void Default_subnet_is_listed_first_and_marked_as_default()
    {
        var spec = Assert
            .IsType<NetworkNameReserved>(Assert.Single(Execute(Reserve('1', Spec("2001:db8::/64", "parent=eth0")))))
            .Spec;
        Assert.Equal(["10.64.0.0/18", "2001:db8::/64"], spec.Subnets.Select(s => s.Prefix.ToString()));
        Assert.Equal((true, false), (spec.Subnets[0].IsDefault, spec.Subnets[1].IsDefault));
    }

    [Fact]
    public void Explicit_subnet_is_required_when_the_default_pools_are_exhausted()
    {
        ImmutableArray<Prefix> excluded = [P("10.64.0.0/12"), P("172.16.0.0/12")];
        Refused(
            RefusalCodes.PoolsExhausted,
            Decide(new ReserveNetwork(At(), Network('1'), Spec(""), excluded)),
            "all predefined address pools",
            "Specify --subnet"
        );
        Assert.Single(Execute(new ReserveNetwork(At(), Network('1'), Spec("10.1.0.0/16"), excluded)));
    }

    [Fact]
    public void Freed_name_and_subnets_can_be_reused()
    {
        Execute(Reserve('1', Spec("10.1.0.0/16")));
        Assert.Equal(
            [new NetworkNameFreed(At(), Network('1'), 7)],
            Execute(new FreeNetworkName(At(), Network('1'), 7))
        );
        Assert.Empty(Execute(new FreeNetworkName(At(), Network('1'), 7)));
        Assert.Equal(7, _state.RetiredEvents);
        Assert.Single(Execute(Reserve('2', Spec("10.1.0.0/16"))));
        Execute(new FreeNetworkName(At(), Network('2'), 5));
        Assert.Equal(12, _state.RetiredEvents);
    }

    [Fact]
    public void Service_address_of_another_network_is_refused_even_while_its_update_is_in_progress()
    {
        const string Nat = "parent=eth0 nat=on";
        const string Claim = $"{Nat} service_address=192.0.2.9@web";
        var (first, second) = (Spec("10.1.0.0/16", Claim, name: "a"), Spec("10.2.0.0/16", Claim, name: "b"));
        var update = new ReserveUpdate(At(), Network('2'), second, IsDryRun: false);
        AssertRefused(Reserve('2', second) with { Updating = [first] });
        Execute(Reserve('2', Spec("10.2.0.0/16", Nat, name: "b")));
        AssertRefused(update with { Updating = [first] });

        Execute(Reserve('1', first));
        AssertRefused(update);
        AssertRefused(Reserve('3', Spec("192.0.2.0/24", "parent=eth1 service_address=192.0.2.9:53@dns", name: "c")));

        // A duplicate from an older version or a merge does not block other changes.
        Execute(new RedefineNetwork(At(), Network('2'), second));
        Execute(update);

        void AssertRefused(RegistryCommand command) =>
            Refused(RefusalCodes.AddressInUse, Decide(command), "192.0.2.9 is already a service address of network a");
    }

    [Fact]
    public void A_network_is_found_by_its_exact_name()
    {
        Execute(Reserve('1', Spec("10.1.0.0/16", name: "web")));
        Assert.Equal(Network('1'), _state.FindByName("web"));
        Assert.Null(_state.FindByName("Web"));
    }

    /// <summary>A registry of version 1.2 that takes over needs both flags.</summary>
    private static HostRegistered Registered(Stamp at, string name, long starts = 0) =>
        new(at, HostA, name, starts) { FollowsUpdates = true, CanVote = true };

    private string ReserveDefaultSubnet(char network, string subnets, params Prefix[] excluded)
    {
        var reserve = new ReserveNetwork(At(), Network(network), Spec(subnets, name: $"n{network}"), [.. excluded]);
        return Assert.IsType<NetworkNameReserved>(Assert.Single(Execute(reserve))).Spec.Subnets[0].Prefix.ToString();
    }

    private static ReserveNetwork Reserve(char network, NetworkSpec spec) => new(At(), Network(network), spec, []);

    private Decision<RegistryEvent> Decide(RegistryCommand command) => RegistryDecider.Decide(command, _state);

    private RegistryEvent[] Execute(RegistryCommand command)
    {
        var events = Accepted(Decide(command));
        _state = events.Aggregate(_state, RegistryDecider.Evolve);
        return events;
    }
}
