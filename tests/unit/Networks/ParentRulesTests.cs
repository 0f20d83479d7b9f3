using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Networks;

/// <summary>Tests parent link selection and the reasons why a network cannot be attached to a host.</summary>
public class ParentRulesTests
{
    private readonly FakeKernel _kernel = new();
    private LinkName? _auto;

    public ParentRulesTests() => _kernel.AddLink("eth0", "10.0.0.1/24", "2001:db8:0:1::1/64", "fe80::1/64");

    [Theory]
    [InlineData("")]
    [InlineData("ipvlan_mode=l3")]
    public void Network_without_a_parent_gets_a_dummy_link_named_after_its_id(string options) =>
        Assert.Equal(ParentLink.Dummy(Link("di-111111111111")), GetParent(options));

    [Fact]
    public void Internal_network_gets_a_dummy_link_even_if_a_parent_is_specified()
    {
        var (link, _) = Resolve(Spec(Request("10.1.0.0/16", "parent=nowhere") with { Internal = true }));
        Assert.Equal(ParentLink.Dummy(Link("di-111111111111")), link);
    }

    [Fact]
    public void NAT_accepts_any_parent_through_which_the_host_can_route()
    {
        var eth0 = Observe().Link(Link("eth0"))!;
        var spec = Spec(Request("10.1.0.0/16", "parent=eth0 nat=on") with { Internal = true });
        var upper = eth0 with { Index = 99, Name = Link("other0"), ParentIndex = eth0.Index };

        Assert.Null(Check(eth0 with { IsWireless = true }));
        Assert.Null(Check(eth0 with { IsEthernet = false, Kind = "wireguard" }));
        Assert.Null(Check(eth0, upper with { Kind = "ipvlan" }));
        Assert.Null(Check(eth0, upper with { Kind = "macvlan" }));
        Refused(
            RefusalCodes.ParentInUse,
            Check(eth0 with { MasterIndex = 99 }, upper with { Kind = "bridge" }),
            "port of"
        );
        Assert.Equal(ParentLink.Given(Link("eth0")), Resolve(spec).Link);

        Refusal? Check(params ObservedLink[] links) =>
            ParentRules.Resolve(Network('1'), spec, "h1", null, new([.. links], [], [], [])).Refusal;
    }

    [Fact]
    public void NAT_without_an_Ethernet_default_route_uses_the_cluster_link_or_the_only_uplink()
    {
        _kernel.AddLink("tun0", "10.8.0.1/24");
        Assert.Equal("eth0", Find(null, null));
        Assert.Equal("eth0", Find(Link("tun0"), null));

        _kernel.AddLink("eth1", "10.0.1.1/24");
        Assert.Null(Find(null, null));
        Assert.Equal("tun0", Find(Link("tun0"), null));
        Assert.Equal("eth1", Find(Link("tun0"), I("10.0.1.1")));
        Assert.Equal("eth0", Find(Link("eth0"), I("10.0.1.1")));

        string? Find(LinkName? defaultLink, Ip? address)
        {
            var kernel = Observe();
            var links = kernel.Links.Select(l => l with { IsEthernet = l.Name.Value != "tun0" });
            return ClusterLink.FindForNat(defaultLink, address, new([.. links], kernel.Addresses, [], []))?.Value;
        }
    }

    [Theory]
    [InlineData("foo")]
    [InlineData("eth0.40")]
    [InlineData("bond0.5.7")]
    public void Existing_link_is_used_as_is_regardless_of_its_name(string name)
    {
        _kernel.AddLink(name);
        Assert.Equal(ParentLink.Given(Link(name)), GetParent($"parent={name}"));
    }

    [Theory]
    [InlineData("auto.30", "eth0.30")]
    [InlineData("10.0.0.0/8", "eth0")]
    [InlineData("10.0.0.0/24.30", "eth0.30")]
    [InlineData("2001:db8::/32.7", "eth0.7")]
    public void Selector_finds_the_link_and_adds_the_VLAN(string selector, string expected)
    {
        _auto = Link("eth0");
        Assert.Equal(expected, GetParent($"parent={selector}").Name.Value);
    }

    [Fact]
    public void Selector_is_refused_unless_exactly_one_link_matches()
    {
        _kernel.AddLink("eth1", "10.0.1.1/24");
        Refused(RefusalCodes.ParentInvalid, GetRefusal("parent=10.0.0.0/8"), "eth0 and eth1");
        Refused(RefusalCodes.ParentMissing, GetRefusal("parent=192.0.2.0/24"), "192.0.2.0/24");
        Refused(RefusalCodes.ParentMissing, GetRefusal("parent=auto.30"), "no default route");
    }

    [Fact]
    public void Missing_sub_interface_is_created() =>
        Assert.Equal(ParentLink.SubInterface(Link("eth0.10"), Link("eth0"), Vlan(10)), GetParent("parent=eth0.10"));

    [Fact]
    public void Sub_interface_is_created_on_a_base_link_with_a_dot_in_its_name()
    {
        _kernel.AddLink("eth0.7");
        Assert.Equal(
            ParentLink.SubInterface(Link("eth0.7.10"), Link("eth0.7"), Vlan(10)),
            GetParent("parent=eth0.7.10")
        );
    }

    [Fact]
    public void Existing_VLAN_link_is_managed_by_the_daemon_only_if_the_daemon_created_it()
    {
        _kernel.Apply([
            new CreateVlan(Link("eth0.10"), Link("eth0"), Vlan(10), Ownership.VlanAlias),
            new CreateVlan(Link("eth0.20"), Link("eth0"), Vlan(20), "mine"),
        ]);
        Assert.Equal(ParentLink.SubInterface(Link("eth0.10"), Link("eth0"), Vlan(10)), GetParent("parent=eth0.10"));
        Assert.Equal(ParentLink.Given(Link("eth0.20")), GetParent("parent=eth0.20"));
    }

    [Fact]
    public void Per_host_parent_overrides_the_global_parent()
    {
        _kernel.AddLink("ens5");
        Assert.Equal(ParentLink.Given(Link("ens5")), GetParent("parent=eth0 parent@h1=ens5"));
        Assert.Equal(ParentLink.Given(Link("eth0")), GetParent("parent=eth0 parent@h2=ens5"));
        Refused(
            RefusalCodes.ParentMissing,
            GetRefusal("parent@h2=ens5"),
            "no parent interface for host h1",
            "parent@h1=LINK"
        );
    }

    [Theory]
    [InlineData("parent=nowhere parent_in=container", "nowhere")]
    [InlineData("parent=eth0 parent_in=container", "eth0")]
    [InlineData("parent=eth0.10 parent@h1=auto parent_in=container", "auto")]
    public void Parent_in_a_container_need_not_exist_on_the_host(string options, string name) =>
        Assert.Equal(ParentLink.InContainer(Link(name)), GetParent(options));

    [Fact]
    public void Auto_parent_resolves_to_the_link_of_the_default_route()
    {
        Refused(
            RefusalCodes.ParentMissing,
            GetRefusal("parent=auto"),
            "parent=auto",
            "no default route",
            "'-o parent=LINK'"
        );
        _auto = Link("eth0");
        Assert.Equal(ParentLink.Given(Link("eth0")), GetParent("parent=auto"));
    }

    [Theory]
    [InlineData(
        "nowhere",
        RefusalCodes.ParentMissing,
        "parent nowhere",
        "not found on the host",
        "example formatting is eth0.10"
    )]
    [InlineData(
        ".10",
        RefusalCodes.ParentMissing,
        "parent .10",
        "invalid subinterface vlan name",
        "with an existing interface"
    )]
    [InlineData(
        "eth0.x",
        RefusalCodes.ParentInvalid,
        "parent eth0.x",
        "unable to parse a valid vlan id from 'x'",
        "eth0.10 for vlan 10"
    )]
    [InlineData(
        "eth0.",
        RefusalCodes.ParentInvalid,
        "parent eth0.",
        "unable to parse a valid vlan id from ''",
        "eth0.10 for vlan 10"
    )]
    [InlineData("eth0.0", RefusalCodes.ParentInvalid, "parent eth0.0", "vlan id must be between 1-4094", "received: 0")]
    [InlineData(
        "eth0.4095",
        RefusalCodes.ParentInvalid,
        "parent eth0.4095",
        "vlan id must be between 1-4094",
        "received: 4095"
    )]
    [InlineData(
        "eth0.-1",
        RefusalCodes.ParentInvalid,
        "parent eth0.-1",
        "vlan id must be between 1-4094",
        "received: -1"
    )]
    [InlineData(
        "eth9.10",
        RefusalCodes.ParentMissing,
        "parent eth9.10",
        "base interface eth9 was not found on the host",
        "Create it first"
    )]
    [InlineData(
        "...10",
        RefusalCodes.ParentMissing,
        "parent ...10",
        "base interface .. was not found",
        "Create it first"
    )]
    [InlineData(
        "lo.10",
        RefusalCodes.ParentInvalid,
        "parent lo.10",
        "on loopback interface lo",
        "Use an Ethernet interface"
    )]
    [InlineData(
        "down0.10",
        RefusalCodes.ParentDown,
        "parent down0.10",
        "base interface down0 is down",
        "ip link set down0 up"
    )]
    [InlineData(
        "eth0.40",
        RefusalCodes.ParentInUse,
        "parent eth0.40",
        "VLAN 40 on eth0 already exists as foo",
        "Use '-o parent=foo'"
    )]
    public void Invalid_parent_is_refused(string name, string code, string input, string rule, string fix)
    {
        _kernel.AddLink("down0");
        _kernel.SetLink("down0", up: false);
        _kernel.Apply([new CreateVlan(Link("foo"), Link("eth0"), Vlan(40), "")]);
        Refused(code, GetRefusal($"parent={name}"), input, rule, fix);
    }

    [Fact]
    public void Renamed_loopback_interface_is_refused_as_a_parent()
    {
        _kernel.RenameLink("lo", "loop");
        Refused(
            RefusalCodes.ParentInvalid,
            GetRefusal("parent=loop"),
            "parent loop",
            "loopback interface",
            "Use an Ethernet interface"
        );
        _auto = Link("loop");
        Refused(
            RefusalCodes.ParentInvalid,
            GetRefusal("parent=auto"),
            "parent loop",
            "loopback interface",
            "Use an Ethernet interface"
        );
    }

    [Theory]
    [InlineData("macvlan")]
    [InlineData("macvtap")]
    public void Parent_with_macvlan_interfaces_is_refused(string kind)
    {
        var observed = Observe();
        var eth0 = observed.Link(Link("eth0"))!;
        observed = observed with
        {
            Links = observed.Links.Add(
                eth0 with
                {
                    Index = 99,
                    Name = Link("mac0"),
                    Kind = kind,
                    ParentIndex = eth0.Index,
                }
            ),
        };
        foreach (var options in new[] { "parent=eth0", "parent=auto" })
        {
            var (_, refusal) = ParentRules.Resolve(
                Network('1'),
                Spec("10.1.0.0/16", options),
                "h1",
                Link("eth0"),
                observed
            );
            Refused(
                RefusalCodes.ParentInUse,
                refusal,
                "parent eth0",
                $"{kind} interface mac0",
                "Use a different parent"
            );
        }
    }

    [Theory]
    [InlineData("bridge", "br0", "use br0 as the parent")]
    [InlineData("bond", "bond0", "use bond0 as the parent")]
    [InlineData("openvswitch", "ovs-system", "ovs-vsctl port-to-br eth0")]
    [InlineData("vrf", "blue", null)]
    public void Parent_with_a_master_is_refused_unless_the_master_is_a_VRF(string kind, string name, string? fix)
    {
        var observed = Observe();
        var eth0 = observed.Link(Link("eth0"))!;
        var master = eth0 with { Index = 99, Name = Link(name), Kind = kind };
        observed = observed with { Links = [.. observed.Links.Replace(eth0, eth0 with { MasterIndex = 99 }), master] };
        var (link, refusal) = ParentRules.Resolve(
            Network('1'),
            Spec("10.1.0.0/16", "parent=eth0"),
            "h1",
            null,
            observed
        );
        if (fix is null)
            Assert.Equal(ParentLink.Given(Link("eth0")), link);
        else
            Refused(RefusalCodes.ParentInUse, refusal, "parent eth0", $"port of {name}", fix);
    }

    [Fact]
    public void Parent_is_found_by_its_alternative_name()
    {
        const string name = "enp0s31f6";
        var observed = Observe();
        var eth0 = observed.Link(Link("eth0"))!;
        observed = observed with { Links = observed.Links.Replace(eth0, eth0 with { AltNames = $"other {name}" }) };
        Assert.Equal(ParentLink.Given(Link("eth0")), ParentRules.ResolveByName(name, observed, LinkType.Default).Link);
        // The VLAN gets the same name whichever name of the base link is used.
        Assert.Equal(
            ParentLink.SubInterface(Link("eth0.10"), Link("eth0"), Vlan(10)),
            ParentRules.ResolveByName($"{name}.10", observed, LinkType.Default).Link
        );
    }

    [Fact]
    public void Conflicting_modes_on_one_parent_are_refused_on_attach()
    {
        var view = CreateView('2', Spec("10.2.0.0/16", "parent=auto", name: "other"), ParentLink.Given(Link("eth0")));
        var (_, refusal) = Attach(Spec("10.1.0.0/16", "parent=eth0 ipvlan_mode=l3"), view);
        Refused(
            RefusalCodes.ParentInUse,
            refusal,
            "parent eth0",
            "network other in mode l2/bridge",
            "n requires l3/bridge"
        );
        Assert.NotNull(Attach(Spec("10.1.0.0/16", "parent=eth0"), view).Link);
        Assert.NotNull(Attach(Spec("10.1.0.0/16", "parent=eth0.10 ipvlan_mode=l3"), view).Link);
    }

    [Fact]
    public void Parent_in_a_container_does_not_conflict_with_host_links()
    {
        var view = CreateView(
            '2',
            Spec("10.2.0.0/16", "parent=eth0 parent_in=container", name: "other"),
            ParentLink.InContainer(Link("eth0"))
        );
        Assert.NotNull(Attach(Spec("10.1.0.0/16", "parent=eth0 ipvlan_mode=l3"), view).Link);
        Assert.NotNull(Attach(Spec("10.0.0.0/24", "parent=eth0 parent_in=container ipvlan_mode=l3"), view).Link);
    }

    [Fact]
    public void Network_does_not_conflict_with_itself() =>
        Assert.NotNull(
            Attach(
                Spec("10.1.0.0/16", "parent=eth0 ipvlan_mode=l3"),
                CreateView('1', Spec("10.1.0.0/16", "parent=eth0"), ParentLink.Given(Link("eth0")))
            ).Link
        );

    [Theory]
    [InlineData("10.0.0.0/24", "ipvlan_mode=l3")]
    [InlineData("10.0.0.0/8", "ipvlan_mode=l3s")]
    [InlineData("10.0.0.128/25", "ipvlan_mode=l3")]
    [InlineData("2001:db8::/32", "ipvlan_mode=l3")]
    public void Routed_subnet_must_not_overlap_a_connected_subnet(string subnet, string mode)
    {
        Refused(
            RefusalCodes.SubnetTaken,
            Attach(Spec(subnet, $"parent=eth0 {mode}"), HostView.Empty).Refusal,
            subnet,
            "overlaps the host's subnet",
            "on eth0",
            "must use a separate subnet"
        );
        Assert.NotNull(Attach(Spec(subnet, "parent=eth0"), HostView.Empty).Link);
        Assert.NotNull(Attach(Spec(subnet, mode), HostView.Empty).Link);
    }

    [Fact]
    public void Attach_is_refused_when_the_parent_is_missing() =>
        Refused(
            RefusalCodes.ParentMissing,
            Attach(Spec("10.1.0.0/16", "parent=nowhere"), HostView.Empty).Refusal,
            "nowhere"
        );

    private (ParentLink? Link, Refusal? Refusal) Attach(NetworkSpec spec, HostView view) =>
        AttachRules.Check(Network('1'), spec, "h1", _auto, view, Observe());

    private static HostView CreateView(char network, NetworkSpec spec, ParentLink parent) =>
        HostView.Empty.Apply(
            PersistenceIds.HostNetwork(HostA, Network(network)),
            new NetworkAttached(At(), Network(network), spec, parent, Noon)
        );

    private ParentLink GetParent(string options)
    {
        var (link, refusal) = Resolve(Spec("10.1.0.0/16", options));
        Assert.Null(refusal);
        return link!;
    }

    private Refusal? GetRefusal(string options)
    {
        var (link, refusal) = Resolve(Spec("10.1.0.0/16", options));
        Assert.Null(link);
        return refusal;
    }

    private (ParentLink? Link, Refusal? Refusal) Resolve(NetworkSpec spec) =>
        ParentRules.Resolve(Network('1'), spec, "h1", _auto, Observe());

    private ObservedKernel Observe() => _kernel.Observe([]);
}
