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
    [InlineData("nat=on", "closed to other machines. To admit a network or a prefix, run '.* -o nat_allow=SOURCE ")]
    [InlineData("nat=full nat_allow=192.0.2.7", "does not list.* -o nat_allow=192.0.2.7,SOURCE ")]
    [InlineData("nat=on policy=closed", "^$")]
    [InlineData("ipvlan_mode=l3", "^$")]
    public void Isolation_is_described_with_the_option_that_opens_it(string options, string pattern)
    {
        var scene = new RouteScene($"parent=eth0 {options}");
        scene.Allocate('a', "10.1.0.2");
        Assert.Matches(pattern, string.Concat(NatChecks.DescribeIsolation(scene.View).Select(f => f.Text)));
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
