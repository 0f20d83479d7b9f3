using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Routes;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Routes;

/// <summary>Host B is behind a router, and its address is 10.2.0.3.</summary>
public sealed class PeerHostRoutesTests
{
    private static readonly HopAdvertisement Ad = RouteScene.Hop("10.2.0.3") with
    {
        Tunnel = I("10.2.0.3"),
        AcceptsHostTraffic = true,
    };
    private static readonly Route ToHost = Route.ViaTunnel(P("10.2.0.3/32"), I("10.2.0.3"), Link("eth0"));

    [Theory]
    [InlineData("parent=eth0 nat=on", true)]
    [InlineData("parent=eth0 nat=on originate=active", false)]
    [InlineData("parent=eth0 ipvlan_mode=l3", false)]
    public void Host_without_endpoints_advertises_only_NAT_networks(string options, bool isAdvertised) =>
        Assert.Equal(isAdvertised, RouteOrigin.ShouldAdvertise(new RouteScene(options).View.Networks[Network('1')]));

    [Fact]
    public void Host_has_a_route_only_while_it_is_registered()
    {
        var scene = new RouteScene("parent=eth0 nat=on");
        var table = scene.CreateTable(Ad);
        Assert.Empty(table.HostRoutes!);
        table.Rebase(WithHostB(scene.Basis));
        Assert.Equal([ToHost], table.HostRoutes);
        table.Rebase(scene.Basis);
        Assert.Empty(table.HostRoutes!);
    }

    [Fact]
    public void Route_is_kept_after_a_restart_until_every_host_has_sent_an_update()
    {
        var basis = WithHostB(new RouteScene("parent=eth0 nat=on").Basis);
        var installed = ToHost with { Table = 2130000002, Metric = Ownership.RemoteHostMetric };
        basis = basis with { Kernel = basis.Kernel with { Routes = [installed] } };
        var table = new RouteTable(basis);
        table.Rebase(basis);
        Assert.Equal([installed], table.HostRoutes);
        table.ApplyPeerUpdate(HostB, isFullUpdate: true, [], []);
        Assert.Empty(table.HostRoutes!);
    }

    [Fact]
    public void Route_to_a_block_takes_the_place_of_the_route_to_its_host()
    {
        var scene = new RouteScene("parent=eth0 nat=on");
        Assert.Equal([ToHost], RemoteHostRoutes.SelectWithoutBlocks([ToHost], [], scene.View));
        Assert.Empty(RemoteHostRoutes.SelectWithoutBlocks([ToHost], scene.CreateTable(Ad).Desired.Values, scene.View));
    }

    private static RouteBasis WithHostB(RouteBasis basis) =>
        basis with
        {
            Catalogue = basis.Catalogue with { Hosts = basis.Catalogue.Hosts.Add(HostB, new("b", 1)) },
        };
}
