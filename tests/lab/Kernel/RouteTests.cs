using System.Globalization;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using Xunit;

namespace IpvlanActors.Tests.Lab.Kernel;

[Collection("kernel")]
public sealed class RouteTests : IDisposable
{
    private readonly KernelHost _host = new();

    public void Dispose() => _host.Dispose();

    [KernelFact]
    public void Every_kind_of_route_can_be_added_observed_and_deleted()
    {
        Route[] routes =
        [
            PeerRoute("10.2.0.0/26", "10.0.0.2"),
            PeerRoute("2001:db8:2::/64", "2001:db8::2"),
            PeerRoute("10.2.1.0/26", "fe80::2"),
            PeerRoute("2001:db8:3::/64", "fe80::2"),
            new(Prefix.Parse("10.3.0.0/24"), RouteKind.Unicast, null, KernelHost.Eth0, 7, Ownership.RouteProtocol),
            new(Prefix.Parse("2001:db8:4::/64"), RouteKind.Unicast, null, KernelHost.Eth0, 7, Ownership.RouteProtocol),
            Route.Unreachable(Prefix.Parse("10.1.0.0/26"), Ownership.BlockUnreachableMetric),
            Route.Unreachable(Prefix.Parse("2001:db8:1::/64"), Ownership.PoolUnreachableMetric),
            new(Prefix.Parse("10.4.0.0/26"), RouteKind.Blackhole, null, null, 5, Ownership.RouteProtocol),
            new(Prefix.Parse("2001:db8:5::/64"), RouteKind.Blackhole, null, null, 5, Ownership.RouteProtocol),
        ];
        _host.ApplyChecked([.. routes.Select(r => new AddRoute(r))]);
        Assert.Equal(
            routes.Select(r => r.ToString()).Order(),
            _host.Kernel.Observe([]).Routes.Select(r => r.ToString()).Order()
        );
        Assert.Contains(
            "10.2.1.0/26 via inet6 fe80::2 dev eth0 proto 213 metric 4213",
            _host.Ip("route show"),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "unreachable 10.1.0.0/26 proto 213 metric 4214",
            _host.Ip("route show"),
            StringComparison.Ordinal
        );

        _host.ApplyChecked([.. routes.Select(r => new DeleteRoute(r))]);
        Assert.Empty(_host.Kernel.Observe([]).Routes);
    }

    [KernelFact]
    public void Foreign_routes_are_not_observed_deleted_or_overwritten()
    {
        _host.Ip("route add 10.2.0.0/26 via 10.0.0.9 proto 77 metric 4213");
        _host.Ip("-6 route add 2001:db8:2::/64 via 2001:db8::9 proto 77 metric 4213");
        var before = (_host.Ip("route show"), _host.Ip("-6 route show"));
        Route[] conflicting = [PeerRoute("10.2.0.0/26", "10.0.0.2"), PeerRoute("2001:db8:2::/64", "2001:db8::2")];
        Assert.Empty(_host.Kernel.Observe([]).Routes);
        Assert.All(conflicting, r => Assert.Equal(FaultClass.Exists, _host.Apply(new AddRoute(r))!.Class));
        Assert.All(conflicting, r => Assert.Equal(Errno.ESRCH, _host.Apply(new DeleteRoute(r))!.Errno));
        Assert.Equal(before, (_host.Ip("route show"), _host.Ip("-6 route show")));
    }

    /// <summary>
    /// Another program's route shadows ours if it has a lower metric. Covers routes for both remote and local address
    /// blocks.
    /// </summary>
    [KernelFact]
    public void Foreign_routes_that_shadow_ours_are_reported()
    {
        Route[] ownRoutes =
        [
            PeerRoute("10.2.0.0/26", "10.0.0.2"),
            PeerRoute("2001:db8:2::/64", "2001:db8::2"),
            Route.Unreachable(Prefix.Parse("10.1.0.0/26"), Ownership.BlockUnreachableMetric),
            Route.Unreachable(Prefix.Parse("2001:db8:1::/64"), Ownership.BlockUnreachableMetric),
        ];
        _host.ApplyChecked([.. ownRoutes.Select(r => new AddRoute(r))]);
        _host.Ip("route add 10.2.0.0/26 via 10.0.0.9 proto bird metric 9999");
        Assert.Empty(_host.Kernel.FindShadowedRoutes([.. ownRoutes]));

        _host.Ip("route add 10.2.0.0/26 via 10.0.0.9 proto bird metric 32");
        _host.Ip("-6 route add 2001:db8:2::/64 via 2001:db8::9 proto bird metric 32");
        _host.Ip("route add 10.1.0.0/26 via 10.0.0.9 proto 186 metric 20");
        _host.Ip("-6 route add 2001:db8:1::/64 via 2001:db8::9 proto 186 metric 20");
        var shadowed = _host.Kernel.FindShadowedRoutes([.. ownRoutes]);
        Assert.Equal(ownRoutes, shadowed.Select(o => o.OwnRoute));
        Assert.Equal(["BIRD", "BIRD", "FRR", "FRR"], shadowed.Select(o => o.SourceName));
        Assert.Equal(
            "a route added by BIRD takes precedence: 10.2.0.0/26 via 10.0.0.9 dev eth0 proto 12 metric 32",
            shadowed[0].ToString()
        );
    }

    [KernelFact]
    public void Route_is_deleted_only_if_its_metric_and_kind_match()
    {
        var guard = Route.Unreachable(Prefix.Parse("10.1.0.0/26"), Ownership.BlockUnreachableMetric);
        _host.ApplyChecked(new AddRoute(guard));
        Assert.Equal(Errno.ESRCH, _host.Apply(new DeleteRoute(guard with { Metric = 1 }))!.Errno);
        Assert.Equal(Errno.ESRCH, _host.Apply(new DeleteRoute(guard with { Kind = RouteKind.Blackhole }))!.Errno);
        _host.ApplyChecked(new DeleteRoute(guard));
    }

    [KernelFact]
    public void Unreachable_next_hop_fails_with_the_kernel_error_message()
    {
        Assert.Equal(
            "ip route add 10.2.0.0/26 via 192.0.2.1 dev eth0 proto 213 metric 4213: ENETUNREACH Network is "
                + "unreachable: Nexthop has invalid gateway.",
            _host.Apply(new AddRoute(PeerRoute("10.2.0.0/26", "192.0.2.1")))!.Text
        );
        Assert.Equal(
            Errno.EHOSTUNREACH,
            _host.Apply(new AddRoute(PeerRoute("2001:db8:2::/64", "2001:db8:ffff::1")))!.Errno
        );
        var missing = _host.Apply(
            new AddRoute(Route.ToPeer(Prefix.Parse("10.2.0.0/26"), Ip.Parse("10.0.0.2"), LinkName.Parse("nope")))
        );
        Assert.Equal(
            (FaultClass.NotFound, true),
            (missing!.Class, missing.Text.Contains("link nope not found", StringComparison.Ordinal))
        );
        _host.Ip("link set eth0 down");
        // A link that is down has no subnet route, so a gateway gives ENETUNREACH. A device route gives ENETDOWN.
        Assert.Equal(Errno.ENETUNREACH, _host.Apply(new AddRoute(PeerRoute("10.2.0.0/26", "10.0.0.2")))!.Errno);
        Assert.Equal(
            Errno.ENETDOWN,
            _host.Apply(new AddRoute(PeerRoute("10.2.0.0/26", "10.0.0.2") with { NextHop = null }))!.Errno
        );
    }

    [KernelFact]
    public void Batch_of_1000_routes_reports_each_route_that_already_exists()
    {
        var routes = Enumerable
            .Range(0, 1000)
            .Select(i => PeerRoute($"10.{16 + (i / 256)}.{i % 256}.0/26", "10.0.0.2"))
            .ToArray();
        int[] existing = [0, 255, 511, 512, 777, 999];
        foreach (var i in existing)
            _host.Ip($"route add {routes[i].Destination} via 10.0.0.3 proto 213 metric 4213");

        var faults = _host.Kernel.Apply([.. routes.Select(r => new AddRoute(r))]);

        Assert.Equal(existing, Enumerable.Range(0, 1000).Where(i => faults[i] is not null));
        Assert.All(existing, i =>
            Assert.StartsWith($"ip route add {routes[i]}: EEXIST", faults[i]!.Text, StringComparison.Ordinal)
        );
        Assert.Equal(1000, _host.Kernel.Observe([]).Routes.Length);
        _host.ApplyChecked([.. routes.Select(r => new DeleteRoute(r))]);
        Assert.Empty(_host.Kernel.Observe([]).Routes);
    }

    [KernelFact]
    public void IPv6_metric_0_is_installed_as_1024()
    {
        var route = PeerRoute("2001:db8:2::/64", "2001:db8::2") with { Metric = 0 };
        _host.ApplyChecked(new AddRoute(route));
        Assert.Equal(1024u, Assert.Single(_host.Kernel.Observe([]).Routes).Metric);
        _host.ApplyChecked(new DeleteRoute(route));
    }

    [KernelFact]
    public void Observe_returns_the_links_and_addresses_of_the_host()
    {
        var observed = _host.Kernel.Observe([]);
        var eth0 = observed.Link(KernelHost.Eth0)!;
        Assert.Equal(("veth", 1500, true, true, false), (eth0.Kind, eth0.Mtu, eth0.Up, eth0.Running, eth0.IsLoopback));
        Assert.True(observed.Link(LinkName.Parse("lo"))!.IsLoopback);
        var addresses = observed
            .Addresses.Where(a => a.LinkIndex == eth0.Index)
            .Select(a => a.Address.ToString())
            .ToArray();
        Assert.Contains("10.0.0.1/24", addresses);
        Assert.Contains("2001:db8::1/64", addresses);
    }

    private static Route PeerRoute(string prefix, string hop) =>
        Route.ToPeer(Prefix.Parse(prefix, CultureInfo.InvariantCulture), Ip.Parse(hop), KernelHost.Eth0);
}
