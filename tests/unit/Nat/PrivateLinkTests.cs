using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Reconciling;
using Xunit;

namespace IpvlanActors.Tests.Unit.Nat;

/// <summary>Tests the gateways and the routes of containers on a private link.</summary>
public sealed class PrivateLinkTests
{
    private static readonly LinkName Eth0 = LinkName.Parse("eth0");

    [Theory]
    [InlineData("10.9.0.5/24", "", "default via 10.9.0.1")]
    [InlineData(
        "10.9.0.5/24",
        "ipvlan_flag=vepa",
        "10.9.0.1/32, 10.9.0.0/25 via 10.9.0.1, 10.9.0.128/25 via 10.9.0.1, default via 10.9.0.1"
    )]
    [InlineData(
        "fd09::45/64",
        "",
        "fd09::1/128, fd09::40/122, fd09::/65 via fd09::1, fd09::8000:0:0:0/65 via fd09::1, default via fd09::1"
    )]
    [InlineData("fd09::45/121", "", "fd09::1/128, fd09::40/122, fd09::/122 via fd09::1, default via fd09::1")]
    [InlineData("fd09::5/124", "", "fd09::1/128, default via fd09::1")]
    public void Container_reaches_other_hosts_through_its_gateway(string address, string option, string expected)
    {
        var own = InterfaceAddress.Parse(address);
        Assert.Equal(expected, Format(ContainerRoutes.For(Read(option, own.Prefix.ToString()), [own], Eth0)));
    }

    [Fact]
    public void Internal_network_routes_only_its_other_subnets()
    {
        var spec = Read("", "10.9.0.0/24", "10.8.0.0/24") with { Internal = true };
        var routes = ContainerRoutes.For(spec, [InterfaceAddress.Parse("10.9.0.5/24")], Eth0);
        Assert.Equal("10.8.0.0/24 via 10.9.0.1", Format(routes));
        Assert.False(ContainerRoutes.CanProvideDefaultRoute(spec, requested: true, []));
    }

    [Theory]
    [InlineData("198.51.100.0/24 via 10.9.0.7", "198.51.100.0/24 via 10.9.0.7")]
    [InlineData("198.51.100.0/24 via 192.0.2.7", "198.51.100.0/24 via 10.9.0.1")]
    [InlineData("198.51.100.0/24", "198.51.100.0/24 via 10.9.0.1")]
    public void Custom_route_keeps_a_next_hop_that_is_on_link(string given, string expected)
    {
        Assert.True(GivenRoute.TryParse(given, out var route));
        var routes = ContainerRoutes.For(
            Read("", "10.9.0.0/24"),
            [InterfaceAddress.Parse("10.9.0.5/24")],
            Eth0,
            new GivenRoutes([route]),
            withDefault: false
        );
        Assert.Equal(expected, Format(routes));
    }

    [Fact]
    public void Subnets_without_a_gateway_get_different_link_local_ones()
    {
        var spec = Read("gateway=none", "10.9.0.0/24", "10.8.0.0/24", "fd09::/64", "fd08::/64");
        var gateways = spec.Subnets.Select(PrivateLink.GetGateway).Distinct().ToList();
        Assert.Equal(4, gateways.Count(g => g.IsLinkLocal));
        var routes = ContainerRoutes.For(spec, [InterfaceAddress.Parse("10.9.0.1/24")], Eth0);
        Assert.Equal($"{gateways[0]}/32, default via {gateways[0]}", Format(routes));
    }

    private static NetworkSpec Read(string option, params string[] subnets)
    {
        var options = $"parent=eth0 nat=only {option}".Trim().Split(' ').Select(o => o.Split('='));
        var (spec, refusals) = NetworkSpecReader.Read(
            new()
            {
                Name = "shop",
                Subnets = [.. subnets],
                Ipv6 = subnets.Any(s => s.Contains(':', StringComparison.Ordinal)),
                Options = options.ToImmutableSortedDictionary(o => o[0], o => o[1], StringComparer.Ordinal),
            }
        );
        Assert.Empty(refusals);
        return spec!;
    }

    private static string Format(IEnumerable<Route> routes) =>
        string.Join(", ", routes.Select(r => r.ToString().Split(" dev ")[0]));
}
