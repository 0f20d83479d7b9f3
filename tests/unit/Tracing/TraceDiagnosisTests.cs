using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Tracing;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;
using static IpvlanActors.Tests.Unit.Tracing.TraceSamples;

namespace IpvlanActors.Tests.Unit.Tracing;

public sealed class TraceDiagnosisTests
{
    private static readonly ProbeResult Silence = new(18, null);
    private static readonly RouteInfo Blackhole = new("blackhole 10.0.0.0/8", "", null) { Discards = true };
    private static readonly RouteInfo OtherLink = new("default via 172.17.0.1 dev eth1", "eth1", null);
    private static readonly TraceEnd Server = TraceEnd.ForAddress(Ip.Parse("198.51.100.7"));

    /// <summary>A source whose requests never left its host.</summary>
    private static readonly EndState Stuck = Source with { Probe = Silence, Seen = Sightings.None };

    /// <summary>A source whose requests left its host and got no reply.</summary>
    private static readonly EndState Sent = Stuck with { Seen = Sightings.RequestOut };

    /// <summary>A target whose host saw no request.</summary>
    private static readonly EndState Unreached = Target with { Seen = Sightings.None, Echoes = new(0, 0) };

    /// <summary>A target that received every request and sent no reply.</summary>
    private static readonly EndState Mute = Target with { Seen = Sightings.RequestIn, Echoes = new(18, 0) };

    private static readonly EndState Replying = Target with { Echoes = new(18, 18) };

    /// <summary>A source behind NAT whose requests left by a link other than the parent.</summary>
    private static readonly EndState Translated = Sent with { IsTranslated = true, HostRoute = OtherLink };

    private static readonly NetworkSpec Front = Spec("10.1.0.0/16", "parent=eth0 nat=on") with { Name = "front" };
    private static readonly NetworkSpec Back = Spec("10.2.0.0/16", "parent=eth0 nat=on nat_allow=192.0.2.7") with
    {
        Name = "back",
    };
    private static readonly NetworkSpec Routed = Spec("10.3.0.0/16", "parent=eth0 ipvlan_mode=l3") with
    {
        Name = "routed",
    };

    /// <summary>Maps a fault to its trace, the first broken step, and a pattern for that step's text and fix.</summary>
    private static readonly Dictionary<string, (TraceReport Trace, string Step, string Pattern)> Faults = new()
    {
        ["full conntrack table in the source"] = (
            Trace(Stuck with { IsContainerTableFull = true }, Unreached),
            "conntrack",
            "table of .* on .* is full.*nf_conntrack_max"
        ),
        ["full conntrack table on the target's host"] = (
            Trace(Sent, Mute with { IsHostTableFull = true }),
            "conntrack",
            "is full.*nf_conntrack_max"
        ),
        ["not joined"] = (Trace(new(), Unreached), "link", "web is not connected"),
        ["parent missing"] = (Trace(Stuck with { Parent = null }, Unreached), "link", "eno1 does not exist on h1"),
        ["parent down"] = (
            Trace(Stuck with { Parent = new("eno1", false, false, 1500) }, Unreached),
            "link",
            "'ip link set eno1 up' on h1"
        ),
        ["no carrier"] = (Trace(Stuck with { Parent = new("eno1", true, false, 1500) }, Unreached), "link", "cable"),
        ["address missing"] = (Trace(Stuck with { HasAddress = false }, Unreached), "link", "the address 10.1.0.2"),
        ["no container route"] = (
            Trace(Stuck with { ContainerRoute = null }, Unreached),
            "container-route",
            "'nsenter --net=/run/netns/web ip route add 10.1.0.66 dev eth0' on h1"
        ),
        ["route through another link"] = (
            Trace(Stuck with { ContainerRoute = OtherLink, Probe = null }, Unreached),
            "container-route",
            "through eth1"
        ),
        ["internal network"] = (Trace(Stuck with { IsIsolated = true }, Unreached), "container-route", "is internal"),
        ["foreign blackhole"] = (
            Trace(Stuck with { HostRoute = Blackhole }, Unreached),
            "host-route",
            "'ip route del blackhole 10.0.0.0/8' on h1"
        ),
        ["rejected route"] = (
            Trace(Stuck with { HostRoute = null, RouteRejection = "not on-link" }, Unreached),
            "host-route",
            "h1 has no route to 10.1.0.66: not on-link"
        ),
        ["NAT without a host route"] = (
            TraceServer(Translated with { HostRoute = null }),
            "host-route",
            "'ip route get 198.51.100.7' on h1"
        ),
        ["NAT replies not forwarded"] = (
            TraceServer(Nat(Translated) with { Seen = Sightings.RequestOut | Sightings.ReplyIn }),
            "return-path",
            "forward chain for ipvnat-1"
        ),
        ["isolated NAT network"] = (TraceNetworks(Front, Back), "isolation", "-o nat_allow=192.0.2.7,front back'"),
        ["NAT network towards a routed one"] = (TraceNetworks(Front, Routed), "isolation", "nat_allow=routed front'"),
        ["internal NAT target"] = (
            TraceNetworks(Front, Back with { Internal = true }),
            "isolation",
            "back is internal"
        ),
        ["internal NAT source"] = (
            TraceDiagnosis.Diagnose(Web with { State = Nat(Stuck) }, Server, from: Front with { Internal = true }),
            "isolation",
            "front is internal"
        ),
        ["ban in DOCKER-USER"] = (
            TraceServer(Nat(Stuck) with { DroppedBy = "the rule with handle 7 in chain ip filter DOCKER-USER" }),
            "firewall",
            "handle 7 in chain ip filter DOCKER-USER drops the packets on h1 .*-j RETURN"
        ),
        ["input chain"] = (
            TraceServer(Nat(Stuck) with { IsPeerOwnHost = true, DroppedBy = "the policy of chain ip filter INPUT" }),
            "firewall",
            "-I INPUT -i ipvnat-"
        ),
        ["port rejected on the target's host"] = (
            Trace(
                Source with
                {
                    Probe = Answered with { Port = PortState.Refused },
                },
                Nat(Target) with
                {
                    DroppedBy = "the policy of chain inet filter forward",
                },
                80
            ),
            "firewall",
            "drops the packets on h2"
        ),
        ["NAT parent without a carrier, between hosts"] = (
            Trace(Nat(Stuck) with { Parent = new("eno1", true, false, 1500) }, Unreached),
            "link",
            "cable"
        ),
        ["firewall between NAT siblings, whose parent is missing"] = (
            TraceSiblings(Nat(Stuck) with { Parent = null }, Nat(Unreached) with { Parent = null }),
            "remote-endpoint",
            "in one of the containers"
        ),
        ["firewall between pods, which the host forwards"] = (
            TraceSiblings(Pod(Stuck), Pod(Unreached)),
            "remote-endpoint",
            "forward chain for ipvnat-1"
        ),
        ["NAT container and ipvlan container of one host"] = (
            TraceSiblings(Nat(Stuck)),
            "host-route",
            "connect db to its own host"
        ),
        ["tunnel blocked from a NAT host of version 1.2"] = (
            Trace(
                Sent with
                {
                    Type = new LinkType.Ipvlan(IpvlanMode.L3, IpvlanFlag.Vepa),
                    HostRoute = Sent.HostRoute! with { TunnelPort = 4055 },
                },
                Nat(Unreached)
            ),
            "next-hop",
            "UDP port 4055"
        ),
        ["NAT needs no return route"] = (
            TraceServer(Translated with { Probe = Silence with { RepliesToHost = true } }),
            "probe",
            @"198.51.100.7 is up\. If"
        ),
        ["withdrawn route"] = (
            Trace(Stuck with { HostRoute = Blackhole with { IsOwn = true }, DeadHop = Target.HostAddress }, Unreached),
            "next-hop",
            "192.0.2.2 does not respond to h1"
        ),
        ["VLAN not trunked"] = (
            Trace(Sent with { Parent = Sent.Parent! with { Vlan = 30 } }, Unreached),
            "next-hop",
            "do not arrive at h2 .*Allow VLAN 30 on the switch ports of h1 and h2"
        ),
        ["source check"] = (Trace(Sent, Unreached), "next-hop", "checks source addresses.*within_rack=tunnel net"),
        ["tunnel blocked"] = (
            Trace(Sent with { HostRoute = Sent.HostRoute! with { TunnelPort = 4055 } }, Unreached),
            "next-hop",
            "UDP port 4055"
        ),
        ["router without a route"] = (
            Trace(Sent with { HostRoute = Sent.HostRoute! with { IsOwn = false } }, Unreached),
            "next-hop",
            "a route to 10.1.0.64/26 via 192.0.2.2"
        ),
        ["outbound firewall"] = (Trace(Stuck, Unreached), "next-hop", "do not leave h1.*output and postrouting"),
        ["private siblings"] = (
            TraceSiblings(Stuck with { Type = new LinkType.Ipvlan(IpvlanMode.L3, IpvlanFlag.Private) }),
            "next-hop",
            "private"
        ),
        ["firewall between siblings"] = (TraceSiblings(Stuck), "remote-endpoint", "in one of the containers"),
        ["inbound firewall in L3S"] = (
            Trace(
                Sent,
                Unreached with
                {
                    Seen = Sightings.RequestIn,
                    Type = new LinkType.Ipvlan(IpvlanMode.L3S, IpvlanFlag.Bridge),
                }
            ),
            "remote-endpoint",
            "On h2, check the host's prerouting and input rules"
        ),
        ["inbound firewall while another sender pings"] = (
            Trace(Sent, Mute with { Echoes = new(2, 2) }),
            "remote-endpoint",
            "arrive at h2, but do not reach db"
        ),
        ["L2 target down"] = (
            Trace(
                Stuck with
                {
                    Type = LinkType.Default,
                    ContainerRoute = Stuck.ContainerRoute! with { IsResolved = false },
                },
                Unreached with
                {
                    Link = new("eth0", false, false, 1500),
                }
            ),
            "remote-endpoint",
            "eth0 is down in db"
        ),
        ["duplicate address"] = (Trace(Source, Unreached), "remote-endpoint", "another machine uses its address"),
        ["no return route"] = (Trace(Sent, Mute with { ContainerRoute = null }), "return-path", "db has no route"),
        ["return through another link"] = (
            Trace(Sent, Replying with { ContainerRoute = OtherLink }),
            "return-path",
            "db sends packets to 10.1.0.2 through eth1"
        ),
        ["ping ignored"] = (Trace(Sent, Mute), "return-path", "icmp_echo_ignore_all"),
        ["replies lost in transit"] = (Trace(Sent, Replying), "return-path", "leave h2 .* do not arrive at h1"),
        ["replies filtered"] = (Trace(Source with { Probe = Silence }, Replying), "return-path", "do not reach web"),
        ["server without a return route"] = (
            TraceServer(Sent with { Probe = Silence with { RepliesToHost = true } }),
            "return-path",
            "a route to 10.1.0.0/26 via 192.0.2.1"
        ),
        ["silent server"] = (TraceServer(Sent), "probe", "no reply to 18 requests Check that 198.51.100.7 is up"),
        ["router rejects"] = (
            TraceServer(Sent with { Probe = Silence with { IcmpError = "r reports x", RepliesToHost = true } }),
            "probe",
            "rejected: r reports x"
        ),
        ["no captures"] = (Trace(Stuck with { Seen = null }, Unreached with { Seen = null }), "probe", "no reply"),
        ["port closed"] = (
            Trace(Source with { Probe = Answered with { Port = PortState.Refused } }, Target, 80),
            "port",
            "port 80 of db refuses"
        ),
        ["packet loss"] = (
            Trace(Source with { Probe = Answered with { SeriesSent = 30, SeriesLost = 3 } }, Target),
            "probe",
            @"3 of 30 further pings were lost \(10 %\).*'ip -s link' on h1.* up to h2"
        ),
        ["MTU black hole"] = (
            Trace(Source with { Probe = Answered with { LargestPacket = 1400 } }, Target),
            "mtu",
            "1400 bytes pass, but those of 1500.*mtu=1400"
        ),
    };

    public static TheoryData<string> FaultNames => [.. Faults.Keys];

    [Theory]
    [InlineData(2, true, StepStatus.Ok)]
    [InlineData(25, false, StepStatus.Unverified)]
    public void Loss_is_only_mentioned_if_it_is_small_or_may_be_a_rate_limit(
        int lost,
        bool isContainer,
        StepStatus status
    )
    {
        var trace = Trace(Source with { Probe = Answered with { SeriesSent = 30, SeriesLost = lost } }, Target);
        if (!isContainer)
            trace = TraceDiagnosis.Diagnose(trace.Source, Server);

        var step = trace.Steps.Single(s => s.Name == "probe");
        Assert.Equal(("reachable", status), (trace.Outcome, step.Status));
        Assert.Contains($"{lost} of 30 further pings were lost", step.Text, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(FaultNames))]
    public void Fault_is_reported_at_its_step_with_a_fix(string fault)
    {
        var (trace, step, pattern) = Faults[fault];

        Assert.Equal(("broken", step), (trace.Outcome, trace.FirstBroken?.Name));
        Assert.Matches(pattern, $"{trace.FirstBroken!.Text} {trace.FirstBroken.Fix}");
        Assert.All(trace.Steps.Where(s => s.Status == StepStatus.Broken), s => Assert.NotEmpty(s.Fix));
    }

    [Fact]
    public void Working_path_passes_every_step_in_order()
    {
        var trace = Trace(Source, Target);

        Assert.Equal("reachable", trace.Outcome);
        Assert.Equal(
            ["link", "container-route", "host-route", "next-hop", "remote-endpoint", "return-path", "probe", "mtu"],
            GetNames(trace, StepStatus.Ok)
        );
    }

    [Fact]
    public void Route_that_looks_broken_is_not_reported_when_the_target_responds() =>
        Assert.Equal("reachable", Trace(Source with { HostRoute = null }, Target with { HostRoute = null }).Outcome);

    [Fact]
    public void Isolation_that_a_host_does_not_enforce_yet_is_named_but_not_broken()
    {
        var trace = TraceDiagnosis.Diagnose(Web with { State = Source }, Db with { State = Target }, 0, Front, Back);

        Assert.Equal("reachable", trace.Outcome);
        Assert.Contains("nat_allow=192.0.2.7,front", trace.Steps[1].Fix, StringComparison.Ordinal);
    }

    [Fact]
    public void Lower_MTU_is_not_a_fault_when_the_sender_is_notified()
    {
        var trace = Trace(Source with { Probe = Answered with { ExpectedMtu = 1450, LargestPacket = 1450 } }, Target);

        Assert.Equal("reachable", trace.Outcome);
        Assert.Contains("1450 bytes pass, and web is notified", trace.Steps[^1].Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Steps_of_a_target_host_that_cannot_be_queried_are_unverified()
    {
        var trace = TraceDiagnosis.Diagnose(Web with { State = Sent }, Db with { Failure = "host h2 is unreachable." });

        Assert.Equal(["remote-endpoint", "return-path"], GetNames(trace, StepStatus.Unverified));
        Assert.Equal(["probe"], GetNames(trace, StepStatus.Broken));
    }

    [Fact]
    public void Advice_for_an_unreachable_host_asks_once_to_check_it()
    {
        var target = Db with { Failure = "host h2 is unreachable.", IsHostUnreachable = true };

        Assert.Equal(
            "h2 does not respond, so first check that it is running. Then run 'ipvlanctl doctor' on it.",
            TraceDiagnosis.Diagnose(Web with { State = Sent }, target).FirstBroken?.Fix
        );
    }

    [Fact]
    public void Outcome_is_unverified_when_the_source_host_cannot_be_queried()
    {
        var trace = TraceDiagnosis.Diagnose(Web with { Failure = "timeout" }, Db with { State = Unreached });

        Assert.Equal("unverified", trace.Outcome);
        Assert.Equal(
            ["remote-endpoint"],
            trace.Steps.Where(s => s.Status != StepStatus.Unverified).Select(s => s.Name)
        );
    }

    [Fact]
    public void Outcome_is_unverified_when_an_address_is_reached_through_another_link() =>
        Assert.Equal("unverified", TraceServer(Stuck with { ContainerRoute = OtherLink, Probe = null }).Outcome);

    private static IEnumerable<string> GetNames(TraceReport trace, StepStatus status) =>
        trace.Steps.Where(s => s.Status == status).Select(s => s.Name);

    private static TraceReport Trace(EndState source, EndState target, int port = 0) =>
        TraceDiagnosis.Diagnose(Web with { State = source }, Db with { State = target }, port);

    private static EndState Nat(EndState state) =>
        state with
        {
            Type = new LinkType.Macvlan(MacvlanMode.Bridge),
            GatewayLink = "ipvnat-1",
        };

    private static EndState Pod(EndState state) =>
        Nat(state) with
        {
            Type = new LinkType.Macvlan(MacvlanMode.Private),
            ContainerRoute = new("default via 10.1.0.1 dev eth0", "eth0", Ip.Parse("10.1.0.1")),
            HostRoute = new("10.1.0.66 dev ipvnat-1", "ipvnat-1", null),
        };

    private static TraceReport TraceNetworks(NetworkSpec from, NetworkSpec to) =>
        TraceDiagnosis.Diagnose(Web with { State = Nat(Stuck) }, Db with { State = Unreached }, 0, from, to);

    private static TraceReport TraceSiblings(EndState source, EndState? target = null) =>
        TraceDiagnosis.Diagnose(Web with { State = source }, Db with { Host = "h1", State = target ?? Unreached });

    private static TraceReport TraceServer(EndState source) =>
        TraceDiagnosis.Diagnose(Web with { State = source }, Server);
}
