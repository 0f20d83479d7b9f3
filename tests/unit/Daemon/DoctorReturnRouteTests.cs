using IpvlanActors.Daemon.Health;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Reconciling;
using IpvlanActors.Domain.Tracing;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Protocol;
using IpvlanActors.Tests.Unit.Routes;
using IpvlanActors.Tests.Unit.Tracing;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Daemon;

/// <summary>Tests which routers <c>doctor</c> probes, and how it evaluates the result.</summary>
public sealed class DoctorReturnRouteTests : DoctorTestBase
{
    private static readonly EndState Unanswered = TraceSamples.Source with
    {
        Seen = Sightings.RequestOut,
        Probe = new(18, null) { RepliesToHost = true },
    };

    [Fact]
    public void One_container_per_family_probes_the_preferred_router_on_the_parent() =>
        Assert.Equal(
            ["10.1.0.3 10.0.0.254", "2001:db8::3 fe80::1"],
            GetTargets("parent=eth0 ipvlan_mode=l3").Select(t => $"{t.End.Address} {t.End.Peer}")
        );

    [Fact]
    public void Container_that_policy_allows_to_ping_the_router_is_preferred() =>
        Assert.Equal(
            ["10.1.0.4 False", "2001:db8::3 True"],
            GetTargets("parent=eth0 ipvlan_mode=l3s", end => end.Address != I("10.1.0.4"))
                .Select(t => $"{t.End.Address} {t.IsDenied}")
        );

    [Theory]
    [InlineData("parent=eth0 ipvlan_mode=l2")]
    [InlineData("parent=eth0 ipvlan_mode=l3 default_route=no")]
    public void Network_that_needs_no_return_route_is_not_probed(string options) => Assert.Empty(GetTargets(options));

    [Fact]
    public void Router_that_replies_only_to_the_host_is_a_warning_with_the_missing_route()
    {
        AssertFinding(Evaluate(Unanswered), "warning", "router 10.0.0.254", "10.1.0.0/26 via 192.0.2.1");
        AssertFinding(Evaluate(Unanswered, isOnlyHost: true), "warning", "10.1.0.0/16 via 192.0.2.1");
        AssertFinding(Evaluate(TraceSamples.Source), "ok", "has a route back");
    }

    [Fact]
    public void Lost_reply_is_attributed_to_the_host_firewall_only_in_L3S_mode()
    {
        var lost = Unanswered with { Seen = Sightings.RequestOut | Sightings.ReplyIn };
        AssertNamedFinding(
            Evaluate(lost with { Type = new LinkType.Ipvlan(IpvlanMode.L3S, IpvlanFlag.Bridge) }),
            "firewall",
            "warning",
            "input rules"
        );
        AssertFinding(
            Evaluate(lost with { Type = new LinkType.Ipvlan(IpvlanMode.L3, IpvlanFlag.Bridge) }),
            "ok",
            "has a route back"
        );
    }

    [Fact]
    public void Request_that_never_leaves_is_attributed_to_the_firewall_unless_the_router_is_down()
    {
        var held = Unanswered with { Seen = Sightings.None, Probe = new(18, null) };
        AssertNamedFinding(Evaluate(held), "firewall", "warning", "do not leave this host");
        var down = held with { HostRoute = held.HostRoute! with { IsResolved = false } };
        AssertFinding(Evaluate(down), "ok", "not checked");
    }

    [Fact]
    public void Inconclusive_probe_is_not_a_warning()
    {
        AssertFinding(Evaluate(Unanswered with { Probe = new(18, null) }), "ok", "does not reply");
        AssertFinding(Evaluate(Unanswered with { Probe = null }), "ok", "cannot send");
    }

    private HealthCondition[] Evaluate(EndState state, bool isOnlyHost = false) =>
        [
            ReturnRouteChecks.Evaluate(
                new(Scene.Spec, new(Endpoint(1), I("10.1.0.2"), I("10.0.0.254"))),
                state,
                isOnlyHost
            ),
        ];

    private IReadOnlyList<RouterProbeTarget> GetTargets(string options, Func<TracedEndpoint, bool>? isDenied = null)
    {
        const string Any = "00000000000000000000000000000000";
        WriteFile(
            "/proc/net/route",
            "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT",
            "wan0\t00000000\t010200C0\t0003\t0\t0\t0\t00000000\t0\t0\t0",
            "eth0\t00000000\tFD00000A\t0003\t0\t0\t200\t00000000\t0\t0\t0",
            "eth0\t00000000\tFE00000A\t0003\t0\t0\t100\t00000000\t0\t0\t0",
            "eth0\t4000010A\t0200000A\t0003\t0\t0\t0\tC0FFFFFF\t0\t0\t0"
        );
        WriteFile(
            "/proc/net/ipv6_route",
            $"{Any} 00 {Any} 00 fe800000000000000000000000000001 00000400 00000001 00000000 00000003     eth0",
            $"{Any} 00 {Any} 00 {Any} ffffffff 00000001 00000000 00200200       lo"
        );
        EndpointState[] endpoints =
        [
            CreateEndpoint(1) with
            {
                Name = HostEndpoint.Name,
            },
            CreateEndpoint(2) with
            {
                Stage = EndpointStage.Created,
            },
            CreateEndpoint(3),
            CreateEndpoint(4),
        ];
        var view = new RouteScene(options).View;
        return ReturnRouteChecks.GetTargets(
            view with
            {
                Endpoints = endpoints.Aggregate(view.Endpoints, (all, e) => all.Add(e.Endpoint, e)),
            },
            Machine,
            isDenied ?? (_ => false)
        );
    }

    private static EndpointState CreateEndpoint(int n) =>
        EndpointDecider.Initial with
        {
            Endpoint = Endpoint(n),
            Network = Network('1'),
            Name = $"c{n}",
            Addresses = [InterfaceAddress.Parse($"10.1.0.{n}/16"), InterfaceAddress.Parse($"2001:db8::{n}/64")],
            Stage = EndpointStage.Joined,
            Sandbox = new($"/run/netns/c{n}", 1, "boot"),
        };
}
