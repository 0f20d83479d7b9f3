using IpvlanActors.Daemon.Features.Nat;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Tests.Unit.Routes;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Daemon;

/// <summary>Tests the findings of <c>doctor</c> about NAT and published ports.</summary>
public sealed class DoctorPortTests : DoctorTestBase
{
    [Fact]
    public void Only_a_port_on_an_address_that_the_host_lacks_is_reported()
    {
        var view = CreateView(
            CreateEndpoint(1, "80:80", "0.0.0.0:81:80", "127.0.0.2:82:80", "10.0.0.1:83:80", "[2001:db8:1::1]:84:80"),
            CreateEndpoint(2, "10.0.0.77:8601-8602:80-81")
        );
        var findings = NatChecks.CheckHostAddresses(view, Scene.Kernel.Observe([]));
        AssertFinding(findings, "warning", "endpoint c2 publishes 10.0.0.77:8601:80/tcp", "does not have");
    }

    [Fact]
    public void Host_port_with_two_owners_is_reported_for_the_newer_one()
    {
        var view = CreateView(CreateEndpoint(1, "80:80"), CreateEndpoint(2, "81:80"), CreateEndpoint(3, "80:81"));
        var findings = NatChecks.CheckConflicts(view);
        AssertFinding(findings, "warning", "endpoint c3 cannot publish", "endpoint c1 already publishes 80:80");
    }

    [Theory]
    [InlineData("shop", "", "container shop (endpoint c1) already publishes")]
    [InlineData("", "web-0", "pod prod/web-0 (endpoint c1) already publishes")]
    public void Conflict_names_the_container_or_pod(string container, string pod, string text)
    {
        var names = new EndpointNames
        {
            Container = container,
            Pod = pod,
            Namespace = "prod",
        };
        var view = CreateView(CreateEndpoint(1, "80:80") with { Names = names }, CreateEndpoint(2, "80:80"));
        AssertFinding(NatChecks.CheckConflicts(view), "warning", text);
    }

    [Theory]
    [InlineData("1", "'sysctl -w net/ipv6/conf/wan0/accept_ra=2 net/ipv6/conf/all/forwarding=1'")]
    [InlineData("0", "'sysctl -w net/ipv6/conf/all/forwarding=1'")]
    public void Advice_to_forward_IPv6_keeps_router_advertisements_as_they_are(string acceptRa, string command)
    {
        var zero = new string('0', 32);
        WriteFile("/proc/net/ipv6_route", $"{zero} 00 {zero} 00 {zero} 00000400 00000001 00000000 00000003 wan0");
        WriteFile("/proc/sys/net/ipv6/conf/all/forwarding", "0");
        WriteFile("/proc/sys/net/ipv6/conf/wan0/accept_ra", acceptRa);
        var view = new RouteScene("parent=eth0 nat=on").View;
        AssertFinding(NatChecks.CheckForwarding(Machine, view), "warning", command);
    }

    [Theory]
    [InlineData("parent=eth0 nat=on", 0)]
    [InlineData("parent=eth0 nat=on ipvlan_mode=l3 ipvlan_flag=vepa", 1)]
    public void Forwarding_on_the_parent_is_required_only_in_L3_mode(string options, int warnings)
    {
        WriteFile("/proc/net/route", "eth0 00000000 FE00000A 0003 0 0 0 00000000 0 0 0");
        WriteFile("/proc/sys/net/ipv4/conf/eth0/forwarding", "0");
        Assert.Equal(warnings, NatChecks.CheckForwarding(Machine, new RouteScene(options).View).Count());
    }

    private HostView CreateView(params EndpointState[] endpoints) =>
        Scene.View with
        {
            Endpoints = endpoints.Aggregate(Scene.View.Endpoints, (all, e) => all.Add(e.Endpoint, e)),
        };

    private static EndpointState CreateEndpoint(int n, params string[] ports) =>
        EndpointDecider.Initial with
        {
            Endpoint = Endpoint(n),
            Network = Network('1'),
            Name = $"c{n}",
            Addresses = [InterfaceAddress.Parse($"10.1.0.{n}/16")],
            Stage = EndpointStage.Joined,
            Sandbox = new($"/run/netns/c{n}", 1, "boot"),
            Created = Noon.AddSeconds(n),
            Spec = EndpointSpec.Default with { Published = PortRules.Read([.. ports], []) },
        };
}
