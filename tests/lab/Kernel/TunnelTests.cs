using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using Xunit;

namespace IpvlanActors.Tests.Lab.Kernel;

[Collection("kernel")]
public sealed class TunnelTests : IDisposable
{
    private static readonly TunnelEndpoint Self = new(Ip.Parse("10.0.0.1"), 4055);
    private static readonly Prefix Subnet4 = Prefix.Parse("10.61.0.0/16");
    private static readonly Prefix Subnet6 = Prefix.Parse("fd61::/48");
    private readonly KernelHost _host = new();

    public void Dispose() => _host.Dispose();

    [KernelFact(Needs.Tunnels)]
    public void Tunnels_are_observed_as_configured_and_removed_completely()
    {
        var before = DumpState();
        var initial = CreateTunnels("10.2.0.3", "10.3.0.4");
        _host.ApplyChecked([new SetTunnels(initial), .. CreateRoutes("10.2.0.3").Select(r => new AddRoute(r))]);
        Assert.Equal(initial, _host.Kernel.Observe([]).Tunnels);
        Assert.Equal(
            CreateRoutes("10.2.0.3").Select(r => r.ToString()).Order(),
            _host.Kernel.Observe([]).Routes.Select(r => r.ToString()).Order()
        );
        Assert.All(_host.Kernel.Observe([]).Routes, r => Assert.Equal(Ip.Parse("10.2.0.3"), r.Tunnel));

        var updated = CreateTunnels("10.3.0.4", "10.4.0.5");
        _host.ApplyChecked([.. CreateRoutes("10.2.0.3").Select(r => new DeleteRoute(r)), new SetTunnels(updated)]);
        Assert.Equal(updated, _host.Kernel.Observe([]).Tunnels);

        _host.ApplyChecked(new SetTunnels(null));
        Assert.Null(_host.Kernel.Observe([]).Tunnels);
        Assert.Equal(before, DumpState());
    }

    [KernelFact(Needs.Tunnels | Needs.Ipvlan)]
    public void Tunnels_support_an_IPv6_underlay()
    {
        var self = new TunnelEndpoint(Ip.Parse("2001:db8::1"), 4055);
        var tunnels = HostTunnels.Create(self, CreateRoutes("2001:db8:7::1"), [(Subnet4, KernelHost.Eth0)])!;
        _host.ApplyChecked([new SetTunnels(tunnels), .. CreateRoutes("2001:db8:7::1").Select(r => new AddRoute(r))]);
        Assert.Equal(tunnels, _host.Kernel.Observe([]).Tunnels);
        Assert.Equal(
            CreateRoutes("2001:db8:7::1").Select(r => r.Tunnel),
            _host.Kernel.Observe([]).Routes.Select(r => r.Tunnel)
        );

        _host.Ip("link del ipvland-frag");
        Assert.True(_host.Kernel.Observe([]).Tunnels!.NeedsRepair);
        _host.ApplyChecked(new SetTunnels(tunnels));
        Assert.Equal(tunnels, _host.Kernel.Observe([]).Tunnels);
        _host.ApplyChecked(new SetTunnels(null));
        Assert.DoesNotContain("ipvland", DumpState(), StringComparison.Ordinal);
    }

    [KernelFact(Needs.Tunnels)]
    public void Real_machine_with_the_tunnel_MAC_prefix_keeps_its_frames_and_its_neighbour_entry()
    {
        _host.Ip("neigh add 10.0.0.50 lladdr 4a:76:12:34:56:78 dev eth0 nud permanent");
        var before = DumpState();
        _host.ApplyChecked(new SetTunnels(CreateTunnels("10.2.0.3")));
        Assert.Equal(
            ["dst_mac 4a:76:0a:02:00:03"],
            _host
                .Tc("filter show dev eth0 egress")
                .Split('\n', StringSplitOptions.TrimEntries)
                .Where(l => l.Contains("4a:76", StringComparison.Ordinal))
        );
        _host.ApplyChecked(new SetTunnels(null));
        Assert.Equal(before, DumpState());
    }

    [KernelFact(Needs.Tunnels)]
    public void Ingress_qdisc_on_the_parent_is_reported_and_left_without_tunnel_filters()
    {
        var desired = CreateTunnels("10.2.0.3");
        _host.Tc("qdisc add dev eth0 ingress");
        var fault = _host.Apply(new SetTunnels(desired));
        Assert.Contains("eth0 has an ingress qdisc", fault!.Text, StringComparison.Ordinal);
        Assert.Equal("", _host.Tc("filter show dev eth0 ingress"));

        _host.Tc("qdisc del dev eth0 ingress");
        _host.ApplyChecked(new SetTunnels(desired));
        Assert.Equal(desired, _host.Kernel.Observe([]).Tunnels);
    }

    [KernelTheory(Needs.Tunnels)]
    [InlineData("ip", "neigh flush dev eth0 nud permanent")]
    [InlineData("ip", "-6 rule del pref 213")]
    [InlineData("tc", "qdisc del dev eth0 clsact")]
    [InlineData("tc", "filter del dev eth0 egress")]
    [InlineData("tc", "filter del dev ipvland-tunnel ingress pref 1 chain 1")]
    public async Task Monitor_reports_the_loss_of_an_object_that_existed_before_it_started(
        string program,
        string command
    )
    {
        var rule = PolicyRule.Reject(Subnet6, KernelHost.Eth0);
        _host.ApplyChecked(new SetTunnels(CreateTunnels("10.2.0.3")), new AddRule(rule));
        var reported = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var watch = _host.Kernel.Watch(c => _ = c.HasFlag(KernelChanges.Forwarding) && reported.TrySetResult());
        _ = program == "ip" ? _host.Ip(command) : _host.Tc(command);
        await reported.Task.WaitAsync(TimeSpan.FromSeconds(15));
    }

    [KernelFact(Needs.Tunnels)]
    public void Removing_tunnels_keeps_foreign_qdiscs_and_filters_on_the_parent()
    {
        _host.Tc("qdisc add dev eth0 clsact");
        var baseline = DumpState();
        _host.ApplyChecked(new SetTunnels(CreateTunnels("10.2.0.3")), new SetTunnels(null));
        Assert.Equal(baseline, DumpState());

        _host.Tc("qdisc del dev eth0 clsact");
        _host.ApplyChecked(new SetTunnels(CreateTunnels("10.2.0.3")));
        _host.Tc("filter add dev eth0 ingress matchall action pass");
        _host.ApplyChecked(new SetTunnels(null));
        Assert.Contains("matchall", _host.Tc("filter show dev eth0 ingress"), StringComparison.Ordinal);
        Assert.Equal("", _host.Tc("filter show dev eth0 egress"));
    }

    [KernelTheory(Needs.Tunnels)]
    [InlineData("ip", "link del ipvland-tunnel")]
    [InlineData("ip", "link set ipvland-tunnel down")]
    [InlineData("ip", "link set ipvland-tunnel alias ipvland:tunnel")]
    [InlineData("ip", "neigh flush dev eth0 nud permanent")]
    [InlineData("ip", "link set ipvland-bridge down")]
    [InlineData("ip", "link set ipvland-tunnel nomaster")]
    [InlineData("ip", "addr flush dev ipvland-bridge")]
    [InlineData("tc", "filter del dev eth0 egress pref 216 handle 0x0a020003 flower")]
    [InlineData("tc", "filter del dev ipvland-tunnel ingress pref 7 chain 1")]
    [InlineData("tc", "qdisc del dev eth0 clsact")]
    [InlineData("tc", "qdisc del dev ipvland-tunnel clsact")]
    [InlineData("tc", "filter del dev ipvland-tunnel egress pref 1")]
    [InlineData("tc", "filter del dev ipvland-tunnel egress pref 2")]
    [InlineData("tc", "filter del dev ipvland-tunnel egress pref 9")]
    [InlineData("tc", "filter add dev ipvland-tunnel egress pref 2 protocol ip flower action pass")]
    [InlineData("tc", "filter del dev ipvland-tunnel ingress pref 1")]
    [InlineData("tc", "filter del dev ipvland-tunnel ingress pref 1 chain 1")]
    [InlineData("tc", "filter del dev ipvland-tunnel ingress pref 9")]
    public void Damaged_tunnel_state_is_detected_and_repaired(string program, string command)
    {
        var desired = CreateTunnels("10.2.0.3");
        _host.ApplyChecked(new SetTunnels(desired));
        _ = program == "ip" ? _host.Ip(command) : _host.Tc(command);
        var damaged = _host.Kernel.Observe([]).Tunnels;
        Assert.NotNull(damaged);
        Assert.NotEqual(desired, damaged);
        _host.ApplyChecked(new SetTunnels(desired));
        Assert.Equal(desired, _host.Kernel.Observe([]).Tunnels);
        Assert.Contains(_host.Kernel.Observe([]).Addresses, a => a.Address.Address == Self.InnerAddress);
        _host.ApplyChecked(new SetTunnels(null));
        Assert.Null(_host.Kernel.Observe([]).Tunnels);
    }

    [KernelTheory(Needs.Tunnels)]
    [InlineData("ipvland-tunnel")]
    [InlineData("ipvland-bridge")]
    public void Tunnel_setup_fails_and_changes_nothing_when_another_program_uses_its_link_name(string name)
    {
        _host.Ip($"link add {name} type dummy");
        var before = DumpState();
        var fault = Assert.Single(_host.Kernel.Apply([new SetTunnels(CreateTunnels("10.2.0.3"))]));
        Assert.Contains($"ip link add {name}", fault!.Text, StringComparison.Ordinal);
        Assert.Equal(FaultClass.Exists, fault.Class);
        _host.ApplyChecked(new SetTunnels(null));
        Assert.Equal(before, DumpState());
        Assert.Equal("", _host.Kernel.Find(LinkName.Parse(name))!.Alias);
    }

    private static IEnumerable<Route> CreateRoutes(string host) =>
        [
            Route.ViaTunnel(Prefix.Parse("10.61.3.0/24"), Ip.Parse(host), KernelHost.Eth0),
            Route.ViaTunnel(Prefix.Parse("fd61:0:0:3::/64"), Ip.Parse(host), KernelHost.Eth0),
        ];

    private static HostTunnels CreateTunnels(params string[] hosts) =>
        HostTunnels.Create(
            Self,
            hosts.SelectMany(CreateRoutes),
            [(Subnet4, KernelHost.Eth0), (Subnet6, KernelHost.Eth0)],
            hasInnerAddresses: true
        )!;

    /// <summary>Links, next hops, queueing disciplines and filters, as iproute2 shows them.</summary>
    private string DumpState() =>
        string.Join(
            "\n",
            string.Join(' ', _host.GetLinkNames()),
            _host.Ip("neigh show nud permanent"),
            _host.Tc("qdisc show dev eth0"),
            _host.Tc("filter show dev eth0 egress")
        );
}
