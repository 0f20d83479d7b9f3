using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Reconciling;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Endpoints;

/// <summary>Tests the routes in a container, excluding those that the kernel adds automatically.</summary>
public class ContainerRoutesTests
{
    [Theory]
    [InlineData("l2", "default via 10.1.0.1 dev eth0 proto 3; default via 2001:db8::1 dev eth0 proto 3 metric 1024")]
    [InlineData("l3", "default dev eth0 proto 3; default dev eth0 proto 3 metric 1024")]
    [InlineData("l3s", "default dev eth0 proto 3; default dev eth0 proto 3 metric 1024")]
    public void Network_with_a_parent_link_gives_IPv4_and_IPv6_default_routes(string mode, string routes) =>
        Assert.Equal(
            routes,
            FormatRoutes(
                Spec("10.1.0.0/16 2001:db8::/64", $"parent=eth0 ipvlan_mode={mode}"),
                "10.1.0.2/16",
                "2001:db8::2/64"
            )
        );

    [Fact]
    public void L2_uses_the_gateway_of_the_subnet_containing_the_address()
    {
        var spec = Spec("10.1.0.0/16 10.2.0.0/16", "parent=eth0", "10.2.0.254");
        Assert.Equal("default via 10.1.0.1 dev eth0 proto 3", FormatRoutes(spec, "10.1.0.2/16"));
        Assert.Equal("default via 10.2.0.254 dev eth0 proto 3", FormatRoutes(spec, "10.2.0.2/16"));
    }

    [Theory]
    [InlineData("parent=eth0", "default via 10.2.0.1 dev eth0 proto 3")]
    [InlineData("parent=eth0 default_route=no", "10.3.0.0/16 via 10.2.0.1 dev eth0 proto 3")]
    [InlineData("parent=eth0 ipvlan_mode=l3", "default dev eth0 proto 3")]
    [InlineData("ipvlan_mode=l3", "10.3.0.0/16 dev eth0 proto 3")]
    public void Routes_use_the_gateway_of_the_first_of_several_IPv4_addresses(string options, string routes)
    {
        var spec = Spec("10.1.0.0/16 10.2.0.0/16 10.3.0.0/16", options);
        ImmutableArray<InterfaceAddress> addresses =
        [
            .. new[] { "10.2.0.2/16", "10.1.0.2/16", "10.2.0.3/16" }.Select(InterfaceAddress.Parse),
        ];
        Assert.Equal(
            routes,
            string.Join("; ", ContainerRoutes.For(spec, addresses, Link("eth0"), spec.WantsDefaultRoute))
        );
    }

    [Fact]
    public void Gateway_outside_the_subnet_uses_an_onlink_route()
    {
        var spec = Spec(
            "192.0.2.8/32 2001:db8::/64",
            "parent=eth0 gateway=onlink block_size=32",
            "198.51.100.1 fe80::1"
        );
        Assert.Equal(
            "default via 198.51.100.1 dev eth0 proto 3 onlink; default via fe80::1 dev eth0 proto 3 metric 1024",
            FormatRoutes(spec, "192.0.2.8/32", "2001:db8::2/64")
        );
        Assert.Equal(
            "10.8.0.0/16 via 198.51.100.1 dev eth0 proto 3 onlink",
            Given(spec, "10.8.0.0/16", "192.0.2.8/32")
        );
    }

    [Fact]
    public void Without_a_gateway_L2_has_no_default_route_and_L3_has_one()
    {
        Assert.Equal("", FormatRoutes(Spec("10.1.0.0/16", "parent=eth0 gateway=none"), "10.1.0.2/16"));
        Assert.Equal("", FormatRoutes(Spec("10.1.0.0/31", "parent=eth0"), "10.1.0.0/31"));
        Assert.Equal(
            "default dev eth0 proto 3",
            FormatRoutes(Spec("10.1.0.0/16", "parent=eth0 gateway=none ipvlan_mode=l3"), "10.1.0.2/16")
        );
    }

    [Fact]
    public void Isolated_L2_network_has_no_routes()
    {
        Assert.Equal("", FormatRoutes(Spec("10.1.0.0/16 10.2.0.0/16 2001:db8::/64"), "10.1.0.2/16", "2001:db8::2/64"));
        Assert.Equal(
            "",
            FormatRoutes(Spec(Request("10.1.0.0/16", "parent=eth0") with { Internal = true }), "10.1.0.2/16")
        );
    }

    [Theory]
    [InlineData("l3")]
    [InlineData("l3s")]
    public void Isolated_L3_network_has_routes_to_its_other_subnets(string mode)
    {
        var spec = Spec(
            "192.168.214.0/24 10.1.214.0/24 10.2.0.0/16 2001:db8::/64 2001:db9::/64",
            $"ipvlan_mode={mode}"
        );
        Assert.Equal(
            "192.168.214.0/24 dev eth0 proto 3; 10.2.0.0/16 dev eth0 proto 3; 2001:db9::/64 dev eth0 proto 3 "
                + "metric 1024",
            FormatRoutes(spec, "10.1.214.10/24", "2001:db8::2/64")
        );
    }

    [Theory]
    [InlineData("", "")]
    [InlineData("10.8.0.0/16", "10.8.0.0/16 via 10.1.0.1 dev eth0 proto 3")]
    [InlineData(
        "10.8.0.0/16 via 10.1.0.9, default via 2001:db8::9",
        "10.8.0.0/16 via 10.1.0.9 dev eth0 proto 3; default via 2001:db8::9 dev eth0 proto 3 metric 1024"
    )]
    public void Explicit_routes_replace_the_default_routes_in_L2(string explicitRoutes, string routes) =>
        Assert.Equal(
            routes,
            Given(Spec("10.1.0.0/16 2001:db8::/64", "parent=eth0"), explicitRoutes, "10.1.0.2/16", "2001:db8::2/64")
        );

    [Fact]
    public void Explicit_routes_support_metric_MTU_MSS_and_table()
    {
        const string Given = "10.8.0.0/16 via 10.1.0.9 metric 7 mtu 1400 advmss 1360 table 100";
        Assert.Equal(
            "10.8.0.0/16 via 10.1.0.9 dev eth0 table 100 proto 3 metric 7 mtu 1400 advmss 1360",
            ContainerRoutesTests.Given(Spec("10.1.0.0/16", "parent=eth0"), Given, "10.1.0.2/16")
        );
        Assert.True(GivenRoute.TryParse(Given, out var route));
        Assert.Equal(Given, route.ToString());
    }

    [Theory]
    [InlineData("parent=eth0 gateway=none")]
    [InlineData("")]
    public void Explicit_routes_are_device_routes_in_L2_without_a_gateway(string options) =>
        Assert.Equal("10.8.0.0/16 dev eth0 proto 3", Given(Spec("10.1.0.0/16", options), "10.8.0.0/16", "10.1.0.2/16"));

    [Theory]
    [InlineData("", "default dev eth0 proto 3")]
    [InlineData("default via 10.1.0.9", "default dev eth0 proto 3")]
    [InlineData("10.8.0.0/16 via 10.1.0.9", "default dev eth0 proto 3; 10.8.0.0/16 dev eth0 proto 3")]
    public void Explicit_routes_are_device_routes_added_to_the_default_route_in_L3(
        string explicitRoutes,
        string routes
    ) => Assert.Equal(routes, Given(Spec("10.1.0.0/16", "parent=eth0 ipvlan_mode=l3"), explicitRoutes, "10.1.0.2/16"));

    [Theory]
    [InlineData("10.0.0.1/8")]
    [InlineData("10.0.0.0")]
    [InlineData("10.0.0.0/8 via")]
    [InlineData("10.0.0.0/8 via ten")]
    [InlineData("10.0.0.0/8 via 2001:db8::1")]
    [InlineData("::/0 via 10.1.0.1")]
    [InlineData("10.0.0.0/8 mtu")]
    [InlineData("10.0.0.0/8 mtu -1")]
    [InlineData("10.0.0.0/8 mtu 1400 mtu 1300")]
    [InlineData("10.0.0.0/8 dev eth0")]
    [InlineData("10.0.0.0/8 table 255")]
    [InlineData("")]
    public void Malformed_route_is_rejected(string text) => Assert.False(GivenRoute.TryParse(text, out _));

    [Fact]
    public void Endpoint_without_addresses_has_no_routes() =>
        Assert.Equal("", FormatRoutes(Spec("10.1.0.0/16", "parent=eth0")));

    private static string Given(NetworkSpec spec, string explicitRoutes, params string[] addresses)
    {
        var routes = explicitRoutes
            .Split(", ", StringSplitOptions.RemoveEmptyEntries)
            .Select(r => GivenRoute.TryParse(r, out var route) ? route : throw new FormatException(r));
        return string.Join(
            "; ",
            ContainerRoutes.For(
                spec,
                [.. addresses.Select(InterfaceAddress.Parse)],
                Link("eth0"),
                custom: new GivenRoutes([.. routes])
            )
        );
    }

    private static string FormatRoutes(NetworkSpec spec, params string[] addresses) =>
        string.Join("; ", ContainerRoutes.For(spec, [.. addresses.Select(InterfaceAddress.Parse)], Link("eth0")));
}
