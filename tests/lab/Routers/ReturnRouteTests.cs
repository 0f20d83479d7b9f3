using System.Text.RegularExpressions;
using IpvlanActors.Tests.Lab.Nat;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Routers;

/// <summary>Tests the findings of <c>doctor</c> about the path between containers and the router.</summary>
public sealed class ReturnRouteTests(SingleHostFixture fixture) : SingleHostTestBase(fixture)
{
    [LabFact]
    public async Task Doctor_warns_until_the_router_has_the_suggested_routes()
    {
        await Router.Ip("addr add fe80::fe/64 dev eth0 nodad", "addr add 2001:db8::fe/64 dev eth0 nodad");
        await Host.Namespace.Ip(
            "addr add 2001:db8::1/64 dev eth0 nodad",
            "route add default via 192.168.1.1",
            "route add default via fe80::fe dev eth0"
        );
        await Host.CreateNetwork(
            "--subnet=10.61.0.0/16 --subnet=2001:db8:61::/64 -o parent=eth0 -o ipvlan_mode=l3 web"
        );
        await Host.RunContainer("web");

        var report = await WaitForReport(
            @"(?s)warning +return-route +router 192\.168\.1\.1 .*warning +return-route +router fe80::fe "
        );
        await Router.Ip([
            .. Regex.Matches(report, @"a route to (\S+ via [^\s,]+)").Select(m => $"route add {m.Groups[1]}"),
        ]);

        await WaitForReport(@"(?s)192\.168\.1\.1 has a route back.*fe80::fe has a route back");
        await Router.Ip("route del 10.61.0.0/16", "route del 2001:db8:61::/64");
        await Host.Namespace.Ip(
            "route del default via 192.168.1.1",
            "route del default via fe80::fe dev eth0",
            "addr del 2001:db8::1/64 dev eth0"
        );
    }

    [LabFact]
    [Trait("run", "full")]
    public async Task Doctor_reports_a_host_filter_that_drops_L3S_traffic_in_either_direction()
    {
        await Router.Ip("route add 10.62.0.0/16 via 192.168.1.250");
        await Host.Namespace.Ip("route add default via 192.168.1.1");
        await Host.CreateNetwork("--subnet=10.62.0.0/16 -o parent=eth0 -o ipvlan_mode=l3s web");
        await Host.RunContainer("web");
        Assert.DoesNotMatch("warning +firewall", await WaitForReport("has a route back"));

        await Host.Namespace.Tc(
            "qdisc add dev eth0 clsact",
            "filter add dev eth0 ingress protocol ip flower dst_ip 10.62.0.0/16 action drop"
        );
        await WaitForReport(@"warning +firewall +replies from router 192\.168\.1\.1 arrive");
        await Host.Namespace.Tc("filter add dev eth0 egress protocol ip flower src_ip 10.62.0.0/16 action drop");
        await WaitForReport("warning +firewall +pings from .* do not leave this host");

        await Host.Namespace.Tc("qdisc del dev eth0 clsact");
        await Host.Namespace.Ip("route del default via 192.168.1.1");
    }

    [NatFact]
    public async Task Doctor_names_the_missing_policy_rule_instead_of_the_firewall()
    {
        await Router.Ip("route add 10.63.0.0/16 via 192.168.1.250");
        await Host.Namespace.Ip("route add default via 192.168.1.1");
        await Host.CreateNetwork("--subnet=10.63.0.0/16 -o parent=eth0 -o ipvlan_mode=l3s -o policy=closed shop");
        await Host.RunContainer("shop");

        var report = await WaitForReport("ok +return-route .*needs a policy rule for icmp");
        Assert.DoesNotMatch("warning +firewall", report);
        await Host.Ctl.RunChecked("policy allow shop 192.168.1.1 icmp");
        await WaitForReport("has a route back");

        await Host.Ctl.RunChecked("policy rm shop 192.168.1.1 icmp");
        await Host.Namespace.Ip("route del default via 192.168.1.1");
    }

    private async Task<string> WaitForReport(string pattern)
    {
        var report = await Host.WaitForDoctor(pattern, seconds: 15);
        Assert.DoesNotMatch("error +(return-route|firewall)", report);
        return report;
    }
}
