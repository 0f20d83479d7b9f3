using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Ipam;
using IpvlanActors.Domain.Networks;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Networks;

/// <summary>Tests whether an existing network matches a request and has free addresses.</summary>
public class NetworkComparisonTests
{
    private static readonly NetworkSpec Web = Spec(
        "10.1.0.0/16 2001:db8::/64",
        "parent=eth0 parent@h2=ens5 ipvlan_mode=l3 mtu=1400"
    );

    [Theory]
    [InlineData("h1", "", "")]
    [InlineData("h1", "10.1.0.0/16", "parent=eth0 ipvlan_mode=l3 mtu=1400 ipvlan_flag=bridge")]
    [InlineData("h1", "2001:db8::/64", "parent=auto")]
    [InlineData("h2", "", "parent=ens5")]
    public void Omitted_or_equal_settings_match_the_existing_network(string host, string subnets, string options) =>
        Assert.Empty(NetworkComparison.Compare(Request(subnets, options), Web, host));

    [Theory]
    [InlineData("h1", "", "ipvlan_mode=l2", "has ipvlan_mode=l3, not ipvlan_mode=l2")]
    [InlineData("h1", "", "ipvlan_flag=vepa", "has ipvlan_flag=bridge, not ipvlan_flag=vepa")]
    [InlineData("h1", "", "mtu=1500", "has mtu=1400, not mtu=1500")]
    [InlineData("h1", "", "parent=ens5", "has parent eth0 on host h1, but ens5 was requested")]
    [InlineData("h2", "", "parent=eth0", "has parent ens5 on host h2, but eth0 was requested")]
    [InlineData("h1", "", "parent=eth0 parent_in=container", "has parent_in=host, not parent_in=container")]
    [InlineData("h1", "10.1.0.0/24", "", "not the subnet 10.1.0.0/24")]
    [InlineData("h1", "2001:db9::/64", "", "not the subnet 2001:db9::/64")]
    public void Mismatch_is_reported_with_a_fix(string host, string subnets, string options, string expected)
    {
        var refusal = Assert.Single(NetworkComparison.Compare(Request(subnets, options), Web, host));
        Assert.Equal(RefusalCodes.NetworkDiffers, refusal.Code);
        Assert.Contains(expected, refusal.Text, StringComparison.Ordinal);
        Assert.Contains("use a different name", refusal.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Gateway_is_compared_when_specified()
    {
        Assert.Empty(NetworkComparison.Compare(Request("10.1.0.0/16") with { Gateways = ["10.1.0.1"] }, Web, "h1"));
        Assert.Contains(
            "has the gateway 10.1.0.1 in 10.1.0.0/16, not 10.1.0.9",
            Assert
                .Single(NetworkComparison.Compare(Request("10.1.0.0/16") with { Gateways = ["10.1.0.9"] }, Web, "h1"))
                .Text,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Invalid_option_is_reported_as_invalid_rather_than_as_a_mismatch() =>
        Assert.Equal(
            RefusalCodes.OptionInvalid,
            Assert.Single(NetworkComparison.Compare(Request("", "ipvlan_mode=l4"), Web, "h1")).Code
        );

    [Fact]
    public void Addresses_are_exhausted_only_when_none_is_available_locally_or_from_the_cluster()
    {
        var scene = new HostNetworkScene(Spec("10.1.0.0/29", "parent=eth0 block_size=30"));
        Assert.Null(FreeAddresses.FindExhausted(RequestedAddresses.OnePerFamily(null, null), scene.State, []));
        Assert.Null(
            FreeAddresses.FindExhausted(
                RequestedAddresses.OnePerFamily(null, null),
                scene.State,
                [P("10.1.0.0/30"), P("10.1.0.4/30")]
            )
        ); // other hosts own both blocks but may lend single addresses
        scene.WithBlocks("10.1.0.0/30", "10.1.0.4/30");
        Assert.Null(
            FreeAddresses.FindExhausted(
                RequestedAddresses.OnePerFamily(null, null),
                scene.State,
                [P("10.1.0.0/30"), P("10.1.0.4/30")]
            )
        );
        foreach (var endpoint in "12345")
            scene.Allocate(endpoint);
        Assert.Equal(
            P("0.0.0.0/0"),
            FreeAddresses.FindExhausted(
                RequestedAddresses.OnePerFamily(null, null),
                scene.State,
                [P("10.1.0.0/30"), P("10.1.0.4/30")]
            )
        );
    }

    [Fact]
    public void MustBeNew_refuses_an_existing_endpoint()
    {
        var scene = new HostNetworkScene(Spec("10.1.0.0/24", "parent=eth0")).WithFirstBlocks();
        scene.Allocate('1');
        Assert.Empty(scene.Execute(scene.CreateRequest('1')));
        Refused(
            RefusalCodes.EndpointExists,
            scene.Decide(scene.CreateRequest('1') with { MustBeNew = true }),
            "web-1 (id 111111111111) already exists",
            "10.1.0.2",
            "Remove it first"
        );
    }

    [Fact]
    public void Endpoint_name_is_freed_when_its_addresses_are_released()
    {
        var scene = new HostNetworkScene(Spec("10.1.0.0/24 2001:db8::/64", "parent=eth0")).WithFirstBlocks();
        scene.Allocate('1');
        Assert.Equal(Endpoint('1'), scene.State.FindHolderByName("web-1"));
        scene.Release('1');
        Assert.Null(scene.State.FindHolderByName("web-1"));
        Assert.Empty(scene.State.Holders);
    }
}
