using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Kernel;

public partial class KernelDeltaTests
{
    private readonly KernelScene _scene = new();

    [Fact]
    public void Parents_are_created_before_their_slaves_and_deleted_after_them()
    {
        _scene.Attach('1', "parent=eth0.10").Join('1', '5').Reconcile();
        _scene.Leave('5');
        _scene.Detach('1');
        _scene.Attach('2', "parent=eth0.20 ipvlan_mode=l3").Join('2', '6');

        Assert.Equal(
            [
                typeof(CreateVlan),
                typeof(AddRoute),
                typeof(AddRoute),
                typeof(AddRoute),
                typeof(AddRoute),
                typeof(PlugSlave),
                typeof(UnplugSlave),
                typeof(DeleteLink),
            ],
            _scene.Delta().Ops.Select(o => o.GetType())
        );
        Assert.Equal(1, _scene.Reconcile());
    }

    [Fact]
    public void Delta_is_empty_when_the_kernel_matches_the_desired_state()
    {
        _scene
            .Attach('1', "parent=eth0.10 ipvlan_mode=l3 mtu=1400")
            .Attach('2', "")
            .Join('1', '5')
            .Join('2', '6')
            .Reconcile();
        var writes = _scene.Kernel.Writes;
        Assert.Empty(_scene.Delta().Ops);
        Assert.Empty(_scene.Delta().Problems);
        Assert.Empty(_scene.Delta().Gone);
        Assert.Equal(writes, _scene.Kernel.Writes);
    }

    [Fact]
    public void Empty_desired_state_removes_only_the_links_and_routes_that_the_daemon_created()
    {
        var before = _scene.Kernel.ToString();
        _scene.Attach('1', "parent=eth0.10 ipvlan_mode=l3").Attach('2', "").Attach('3', "parent=eth1").Reconcile();
        _scene.View = HostView.Empty;
        Assert.Equal(1, _scene.Reconcile());
        Assert.Equal(before, _scene.Kernel.ToString());
    }

    [Fact]
    public void Foreign_links_are_ignored()
    {
        _scene.Kernel.Apply([
            new CreateVlan(Link("eth0.40"), Link("eth0"), Vlan(40), "mine"),
            new CreateDummy(Link("di-999999999999"), ""),
        ]);
        _scene.Kernel.AddSandbox("/run/netns/c5");
        _scene.Kernel.AddSandboxLink("/run/netns/c5", "eth0");
        _scene.Kernel.AddSandboxLink("/run/netns/c5", "iv-customer-abc");
        var before = _scene.Kernel.ToString();
        _scene.Attach('1', "parent=eth0").Join('1', '5').Reconcile();
        _scene.Leave('5');
        _scene.Reconcile();
        Assert.Equal(before, _scene.Kernel.ToString());
    }

    [Fact]
    public void Shared_vlan_is_deleted_with_its_last_network()
    {
        _scene.Attach('1', "parent=eth0.10").Reconcile();
        _scene.Attach('2', "parent=eth0.10");
        Assert.Empty(_scene.GetPendingCommands());
        Assert.Equal([Network('1'), Network('2')], _scene.Desired.Parents[Link("eth0.10")].Networks.AsEnumerable());
        _scene.Detach('1');
        Assert.Empty(_scene.GetPendingCommands());
        _scene.Detach('2');
        Assert.Equal(["ip link del eth0.10"], _scene.GetPendingCommands());
    }

    [Fact]
    public void User_supplied_parent_is_never_created_brought_up_or_deleted()
    {
        _scene.Attach('1', "parent=eth1").Reconcile();
        _scene.Kernel.SetLink("eth1", up: false);
        AssertProblem("parent link eth1 is down. Run 'ip link set eth1 up'", '1');
        _scene.Kernel.RemoveLink("eth1");
        AssertProblem("parent link eth1 is missing. Restore it", '1');
        _scene.Join('1', '5');
        AssertProblem("parent link eth1 is missing", '1');
        _scene.Kernel.AddLink("eth1");
        Assert.Equal([typeof(PlugSlave)], _scene.Delta().Ops.Select(o => o.GetType()));
        _scene.Leave('5');
        _scene.Detach('1');
        Assert.Empty(_scene.GetPendingCommands());
    }

    [Fact]
    public void Daemon_created_parent_link_is_brought_up_when_down_and_recreated_when_missing()
    {
        _scene.Attach('1', "parent=eth0.10").Attach('2', "").Reconcile();
        _scene.Kernel.SetLink("eth0.10", up: false);
        _scene.Kernel.SetLink("di-222222222222", up: false);
        Assert.Equal(["ip link set di-222222222222 up", "ip link set eth0.10 up"], _scene.GetPendingCommands());
        _scene.Kernel.RemoveLink("eth0.10");
        _scene.Kernel.RemoveLink("di-222222222222");
        Assert.Equal(
            ["ip link add di-222222222222 type dummy", "ip link add link eth0 name eth0.10 type vlan id 10"],
            _scene.GetPendingCommands()
        );
    }

    [Fact]
    public void Vlan_and_its_endpoints_are_recreated_only_once_the_base_link_is_back_up()
    {
        _scene.Attach('1', "parent=eth0.10").Join('1', '5').Reconcile();
        var before = _scene.Kernel.ToString();
        _scene.Kernel.RemoveLink("eth0");
        AssertProblem("cannot create VLAN eth0.10: link eth0 is missing. The VLAN will be created automatically", '1');
        _scene.Kernel.AddLink("eth0", "10.0.0.1/24", "2001:db8:1::1/64");
        _scene.Kernel.AddRoute(new(P("10.99.0.0/16"), RouteKind.Unicast, I("10.0.0.254"), Link("eth0"), 0, 4));
        _scene.Kernel.SetLink("eth0", up: false);
        AssertProblem("cannot create VLAN eth0.10: link eth0 is down", '1');
        _scene.Kernel.RemoveLink("eth0");
        _scene.Kernel.AddLink("eth0", "10.0.0.1/24", "2001:db8:1::1/64");
        _scene.Kernel.AddRoute(new(P("10.99.0.0/16"), RouteKind.Unicast, I("10.0.0.254"), Link("eth0"), 0, 4));
        Assert.Equal(1, _scene.Reconcile());
        Assert.Equal(before, _scene.Kernel.ToString());
    }

    [Fact]
    public void Externally_created_link_with_the_name_of_a_needed_VLAN_is_kept_and_reported_as_a_problem()
    {
        _scene.Kernel.Apply([new CreateVlan(Link("eth0.10"), Link("eth0"), Vlan(10), "")]);
        _scene.Attach('1', "", ParentLink.SubInterface(Link("eth0.10"), Link("eth0"), Vlan(10)));
        AssertProblem("link eth0.10 was not created by ipvland", '1');
        _scene.Detach('1');
        Assert.Empty(_scene.GetPendingCommands());
    }

    [Fact]
    public void Daemon_created_parent_link_that_was_renamed_is_kept_and_reported_as_a_problem()
    {
        _scene.Attach('1', "parent=eth0.10").Join('1', '5').Reconcile();
        _scene.Kernel.RenameLink("eth0.10", "lan10");
        AssertProblem("link eth0.10 was renamed to lan10", '1');
        _scene.Kernel.RenameLink("lan10", "eth0.10");
        Assert.Empty(_scene.Delta().Problems);
        _scene.Kernel.RenameLink("eth0.10", "lan10");
        _scene.Leave('5');
        _scene.Detach('1');
        Assert.Contains("ip link del lan10", _scene.GetPendingCommands());
        _scene.Reconcile();

        _scene.Attach('2', "").Join('2', '6').Reconcile();
        _scene.Kernel.RenameLink("di-222222222222", "lonely");
        AssertProblem("link di-222222222222 was renamed to lonely", '2');
    }

    [Fact]
    public void Route_is_replaced_when_its_next_hop_changes_and_routes_of_other_programs_are_kept()
    {
        _scene.Attach('1', "parent=eth0 ipvlan_mode=l3");
        _scene.PeerRoutes.Add(Route.ToPeer(P("10.1.0.64/26"), I("10.0.0.2"), Link("eth0")));
        Assert.Equal(1, _scene.Reconcile());
        _scene.PeerRoutes[0] = _scene.PeerRoutes[0] with { NextHop = I("10.0.0.3") };
        Assert.Equal(
            [
                "ip route del 10.1.0.64/26 via 10.0.0.2 dev eth0 proto 213 metric 4213",
                "ip route add 10.1.0.64/26 via 10.0.0.3 dev eth0 proto 213 metric 4213",
            ],
            _scene.GetPendingCommands()
        );
        Assert.Equal(1, _scene.Reconcile());
        Assert.Contains(
            "10.99.0.0/16 via 10.0.0.254 dev eth0 proto 4",
            _scene.Kernel.ToString(),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Externally_appended_next_hop_is_removed()
    {
        _scene.PeerRoutes.Add(Route.ToPeer(P("2001:db8:1000::/122"), I("2001:db8:1::2"), Link("eth0")));
        _scene.Reconcile();
        var before = _scene.Kernel.ToString();
        _scene.Kernel.AddRoute(_scene.PeerRoutes[0] with { NextHop = I("2001:db8:1::3") });
        Assert.Single(_scene.GetPendingCommands());
        Assert.InRange(_scene.Reconcile(), 1, 2);
        Assert.Equal(before, _scene.Kernel.ToString());
    }

    [Fact]
    public void Routes_are_restored_after_a_link_flap()
    {
        _scene.Attach('1', "parent=eth0 ipvlan_mode=l3");
        _scene.PeerRoutes.Add(Route.ToPeer(P("10.1.0.64/26"), I("10.0.0.2"), Link("eth0")));
        _scene.Reconcile();
        _scene.Kernel.SetLink("eth0", up: false);
        _scene.Kernel.SetLink("eth0", up: true);
        Assert.Equal(
            ["ip route add 10.1.0.64/26 via 10.0.0.2 dev eth0 proto 213 metric 4213"],
            _scene.GetPendingCommands()
        );
    }
}
