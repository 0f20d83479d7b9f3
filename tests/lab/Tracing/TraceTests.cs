using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using IpvlanActors.Tests.Lab.Support;
using Xunit;
using static IpvlanActors.Tests.Lab.Tracing.TraceFixture;

namespace IpvlanActors.Tests.Lab.Tracing;

/// <summary>Breaks a working path in one place, and checks that a trace names that place.</summary>
public sealed class TraceTests(TraceFixture lab) : IClassFixture<TraceFixture>, IAsyncLifetime
{
    private const string Router = "10.1.0.254";

    private readonly Stack<Func<Task>> _repairs = [];

    private LabHost H1 => lab.H1;

    private LabHost H2 => lab.H2;

    /// <summary>The switch of the first rack. Port p0 leads to h1, and p1 to h2.</summary>
    private Netns Switch => lab.Segments[0].Switch;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var repair in _repairs)
            await repair();
    }

    [LabTheory]
    [InlineData("flat1", "flat2", false, "reach h2 through next hop 10.30.0.", 1500)]
    [InlineData("flat1", "sibling1", false, "within h1", 1500)]
    [InlineData("wide1", "wide2", false, "reach h2 through next hop 10.1.0.2", 1500)]
    [InlineData("wide1", "wide2", true, "reach h2 through next hop fd01::2", 1500)]
    [InlineData("tagged2", "tagged1", false, "reach h1 through next hop fe80::", 1500)]
    [InlineData("wide1", "wide3", false, "reach h3 through the tunnel", 1450)]
    [InlineData("wide3", "wide2", true, "reach h2 through the tunnel", 1450)]
    public async Task Healthy_path_passes_every_step(string from, string to, bool isV6, string nextHop, int mtu)
    {
        var trace = await lab.WaitUntilHealthy(from, isV6 ? lab.GetAddress(to, isV6) : to, lab.H3);

        Assert.Equal((to, lab.GetAddress(from, isV6)), (trace.To.Name, trace.From.Address));
        Assert.Contains(nextHop, trace.Steps.Single(s => s.Name == "next-hop").Text, StringComparison.Ordinal);
        Assert.StartsWith($"packets of {mtu} bytes pass", trace.Steps[^1].Text, StringComparison.Ordinal);
    }

    [LabFact]
    public async Task Concurrent_traces_succeed_and_leave_no_changes_or_captures()
    {
        await lab.WaitUntilHealthy("flat1", "flat2");
        Netns[] namespaces = [lab.GetNamespace("flat1"), lab.GetNamespace("flat2")];
        var before = await Task.WhenAll(namespaces.Select(n => n.Snapshot()));

        var traces = await Task.WhenAll(Enumerable.Range(0, 12).Select(_ => lab.Trace("flat1", "flat2")));

        Assert.All(traces, trace => Assert.True(trace.Outcome == "reachable", Describe(trace)));
        foreach (var (netns, snapshot) in namespaces.Zip(before))
            Lines.AssertEquivalent(snapshot.AllState, (await netns.Snapshot()).AllState);
        foreach (var host in new[] { H1, H2 })
            Assert.DoesNotMatch(" 0003 ", (await host.Namespace.Run("cat", "/proc/net/packet")).EnsureSuccess().Out);
    }

    [LabFact]
    public async Task Missing_return_route_on_a_router_is_reported_with_a_route_that_fixes_it()
    {
        await lab.WaitUntilHealthy("wide1", "wide2");

        var step = AssertBroken(await lab.Trace("wide1", Router), "return-path", "replies to h1, but no reply for");

        await AddRoute(lab.Routers[0], Regex.Match(step.Fix, @"a route to (\S+ via [\d.]+)").Groups[1].Value);
        await lab.WaitUntilHealthy("wide1", Router);
    }

    [LabFact]
    public async Task VLAN_missing_on_the_trunk_is_reported_for_an_L2_network()
    {
        await lab.WaitUntilHealthy("flat1", "flat2");
        await RemoveVlanFromTrunk(30);

        const string Fix = "Allow VLAN 30 on the switch ports of h1 and h2";
        AssertBroken(await lab.Trace("flat1", "flat2"), "next-hop", $"leave h1 .* do not arrive at h2 {Fix}");
        await lab.GetNamespace("flat1").Ip("neigh flush dev eth0");
        AssertBroken(await lab.Trace("flat1", "flat2"), "next-hop", $"does not respond to ARP on eth0.30 {Fix}");
    }

    [LabFact]
    [Trait("run", "full")]
    public async Task VLAN_missing_on_the_trunk_is_reported_after_the_route_is_withdrawn()
    {
        await lab.WaitUntilHealthy("tagged1", "tagged2");
        await RemoveVlanFromTrunk(62);
        await Eventually.Holds(
            async () => Assert.Contains(await H1.Ctl.Routes(), r => r is { Network: "tagged", State: "withdrawn" }),
            seconds: 20,
            H1
        );

        AssertBroken(await lab.Trace("tagged1", "tagged2"), "next-hop", "does not respond to h1 Allow VLAN 62");
    }

    [LabFact]
    public async Task Firewall_on_the_target_host_is_reported_by_the_command_line()
    {
        await lab.WaitUntilHealthy("wide1", "wide2");
        await Drop(H2.Namespace, "eth0 ingress", $"protocol ip flower dst_ip {lab.GetAddress("wide2")}");

        var result = await H1.Ctl.Run("trace wide1 wide2");

        Assert.True(result.ExitCode == Support.Ctl.Refused, result.ToString());
        Assert.Matches("broken at remote-endpoint: the requests arrive at h2, but do not reach wide2", result.Out);
        Assert.Matches("Fix: +On h2, check 'tc filter show dev eth0 ingress'", result.Out);
    }

    [LabTheory]
    [Trait("run", "full")]
    [InlineData(1, "egress", "wide2", "next-hop", "requests, but they do not leave h1")]
    [InlineData(2, "egress", "wide1", "return-path", "replies, but they do not leave h2")]
    [InlineData(1, "ingress", "wide1", "return-path", "replies arrive at h1, but do not reach wide1")]
    public async Task Host_firewall_is_located_by_host_and_direction(
        int host,
        string hook,
        string blocked,
        string step,
        string text
    )
    {
        await lab.WaitUntilHealthy("wide1", "wide2");
        var address = lab.GetAddress(blocked, isV6: true);
        await Drop((host == 1 ? H1 : H2).Namespace, $"eth0 {hook}", $"protocol ipv6 flower dst_ip {address}");

        var trace = await lab.Trace("wide1", lab.GetAddress("wide2", isV6: true));

        AssertBroken(trace, step, $"{text}.*On h{host}, .*eth0 {hook}");
    }

    [LabFact]
    public async Task Packet_loss_is_reported_with_its_rate()
    {
        await lab.WaitUntilHealthy("wide1", "wide2");
        var target = lab.GetNamespace("wide2");
        const string Rules =
            "add table ip loss; add chain ip loss in { type filter hook input priority 0; }; "
            + "add rule ip loss in icmp type echo-request numgen inc mod 3 == 2 drop";
        (await target.Run("nft", Rules)).EnsureSuccess();
        _repairs.Push(() => target.Run("nft", "delete table ip loss"));

        AssertBroken(await lab.Trace("wide1", "wide2"), "probe", "10 of 30 further pings were lost");
    }

    [LabFact]
    public async Task MTU_black_hole_is_reported_with_the_largest_size_that_passes()
    {
        await lab.WaitUntilHealthy("flat1", "flat2");
        await Switch.Ip("link set p1 mtu 1400");
        _repairs.Push(() => Switch.Ip("link set p1 mtu 1500"));

        // A veth link allows four more bytes for a VLAN tag.
        AssertBroken(await lab.Trace("flat1", "flat2"), "mtu", "packets of 140[04] bytes pass, but those of 1500");
    }

    [LabFact]
    [Trait("run", "full")]
    public async Task Blocked_tunnel_port_is_reported()
    {
        await lab.WaitUntilHealthy("wide1", "wide3");
        await AddClsact(lab.Routers[0], "between");
        await Drop(lab.Routers[0], "between egress", "protocol ip flower ip_proto udp dst_port 4055");

        AssertBroken(await lab.Trace("wide1", "wide3"), "next-hop", "Allow UDP port 4055 between h1 and h3");
    }

    [LabTheory]
    [Trait("run", "full")]
    [InlineData("wide1", "wide2", "container-route")]
    [InlineData("h1", "wide2", "host-route")]
    [InlineData("wide2", "wide1", "return-path")]
    [InlineData("h2", "wide1", "return-path")]
    public async Task Discarding_route_is_reported_with_a_command_that_fixes_it(string owner, string to, string step)
    {
        await lab.WaitUntilHealthy("wide1", "wide2");
        var host = owner[^1] == '1' ? H1 : H2;
        var netns = owner[0] == 'h' ? host.Namespace : lab.GetNamespace(owner);
        await netns.Ip($"route add blackhole {lab.GetAddress(to)}");
        _repairs.Push(() => netns.Run("ip", "route", "flush", "type", "blackhole"));

        var broken = AssertBroken(await lab.Trace("wide1", "wide2"), step, $"^{owner} discards packets");

        (await host.Namespace.Run(Regex.Match(broken.Fix, "'(.*)'").Groups[1].Value.Split(' '))).EnsureSuccess();
        await lab.WaitUntilHealthy("wide1", "wide2");
    }

    [LabTheory]
    [Trait("run", "full")]
    [InlineData("flat1", "10.2.0.254", "next-hop", "next hop 10.30.0.254 does not respond to ARP")]
    [InlineData("closed1", "wide2", "container-route", "network closed is internal")]
    [InlineData("wide1", "10.1.0.1", "host-route", "belongs to h1.*host_access")]
    [InlineData("wide1", "10.61.250.9", "host-route", "no known container has it")]
    [InlineData("tagged1", Router, "host-route", "h1 has no route to 10.1.0.254 through eth0.62")]
    public async Task Misconfigured_destination_is_explained(string from, string to, string step, string text)
    {
        await lab.WaitUntilHealthy("wide1", "wide2");

        AssertBroken(await lab.Trace(from, to), step, text);
    }

    [LabFact]
    [Trait("run", "full")]
    public async Task Disconnected_container_is_reported_at_either_end()
    {
        await lab.WaitUntilHealthy("flat1", "leaver2");
        await H2.Ctl.RunChecked("endpoint leave leaver2");
        await lab.GetNamespace("flat1").Ip("neigh flush dev eth0");

        AssertBroken(await lab.Trace("flat1", "leaver2"), "remote-endpoint", "leaver2 is not connected");
        AssertBroken(await lab.Trace("leaver2", "flat1"), "link", "leaver2 is not connected");
    }

    [LabFact]
    [Trait("run", "full")]
    public async Task TCP_probe_distinguishes_open_closed_and_filtered_ports_and_works_without_ping()
    {
        await lab.WaitUntilHealthy("wide1", "wide2");
        var target = lab.GetNamespace("wide2");
        using var listener = target.Enter(() => new Socket(AddressFamily.InterNetwork, SocketType.Stream, default));
        listener.Bind(new IPEndPoint(IPAddress.Any, 5432));
        listener.Listen();
        await Drop(H2.Namespace, "eth0 ingress", "protocol ip flower ip_proto tcp dst_port 81");

        AssertBroken(await lab.Trace("wide1", "wide2", 80), "port", "port 80 of wide2 refuses connections");
        AssertBroken(await lab.Trace("wide1", "wide2", 81), "port", "does not respond, although ping works");

        await target.SetSysctl("ipv4/icmp_echo_ignore_all", "1");
        _repairs.Push(() => target.SetSysctl("ipv4/icmp_echo_ignore_all", "0"));
        AssertBroken(await lab.Trace("wide1", "wide2"), "return-path", "receives the requests, but does not reply");
        var trace = await lab.Trace("wide1", "wide2", 5432);
        Assert.True(trace is { Outcome: "reachable", Steps: [.., { Status: "unverified" }] }, Describe(trace));
    }

    [LabFact]
    [Trait("run", "full")]
    public async Task Steps_on_a_host_whose_daemon_is_down_are_unverified()
    {
        await lab.WaitUntilHealthy("wide1", "wide3");
        await lab.H3.Daemon.Kill();
        _repairs.Push(lab.Recover);

        var (toHost, fromHost) = (await lab.Trace("wide1", "wide3"), await lab.Trace("wide3", "wide1"));

        Assert.True(toHost.Outcome == "reachable", Describe(toHost));
        Assert.Equal(["remote-endpoint"], toHost.Steps.Where(s => s.Status == "unverified").Select(s => s.Name));
        Assert.True(fromHost.Outcome == "unverified", Describe(fromHost));
        Assert.Equal(["remote-endpoint"], fromHost.Steps.Where(s => s.Status != "unverified").Select(s => s.Name));
    }

    private async Task RemoveVlanFromTrunk(int vlan)
    {
        await AddClsact(Switch, "p1");
        await Drop(Switch, "p1 ingress", $"protocol 802.1Q flower vlan_id {vlan}");
        await Drop(Switch, "p1 egress", $"protocol 802.1Q flower vlan_id {vlan}");
    }

    private async Task AddRoute(Netns netns, string route)
    {
        await netns.Ip($"route add {route}");
        _repairs.Push(() => netns.Ip($"route del {route}"));
    }

    private async Task AddClsact(Netns netns, string link)
    {
        await netns.Tc($"qdisc add dev {link} clsact");
        _repairs.Push(() => netns.Tc($"qdisc del dev {link} clsact"));
    }

    /// <summary>Drops packets with tc, as the lab kernel has no nftables. The link must have a clsact qdisc.</summary>
    private async Task Drop(Netns netns, string hook, string match)
    {
        await netns.Tc($"filter add dev {hook} pref 5 {match} action drop");
        _repairs.Push(() => netns.Tc($"filter del dev {hook} pref 5"));
    }
}
