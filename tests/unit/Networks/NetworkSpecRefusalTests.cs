using System.Collections.Immutable;
using CsCheck;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Networks;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Networks;

/// <summary>Verifies that the error for an invalid network names the input, the violated rule and the fix.</summary>
public class NetworkSpecRefusalTests
{
    [Fact]
    public void Oversized_network_specification_is_refused()
    {
        var network = Request("10.1.0.0/16", "parent=eth0");
        Assert.Equal(
            16_000,
            Spec(network with { Labels = Texts(("note", new string('x', 16_000))) }).Labels["note"].Length
        );
        Refused(
            RefusalCodes.RequestInvalid,
            network with
            {
                Labels = Texts(("note", new string('ü', 8_200))),
            },
            "labels",
            "16384",
            "store large values elsewhere"
        );
    }

    /// <summary>
    /// Each case lists the error code, the option, and the input, rule and fix that the error must name.
    /// </summary>
    [Theory]
    [InlineData(
        RefusalCodes.OptionInvalid,
        "ipvlan_mode=l4",
        "'l4'",
        "'l2' mode is the ipvlan driver default",
        "must be l2, l3 or l3s"
    )]
    [InlineData(RefusalCodes.OptionInvalid, "ipvlan_mode=L2", "'L2'", "not valid", "must be l2")]
    [InlineData(
        RefusalCodes.OptionInvalid,
        "ipvlan_flag=x",
        "'x'",
        "'bridge' is the ipvlan driver default",
        "must be bridge, private or vepa"
    )]
    [InlineData(
        RefusalCodes.OptionUnknown,
        "com.docker.network.bridge.enable_icc=false",
        "enable_icc",
        "bridge driver",
        "policy=closed"
    )]
    [InlineData(RefusalCodes.OptionUnknown, "mode=l3", "'mode'", "unknown network option", "ipvlan_mode")]
    [InlineData(
        RefusalCodes.ParentInvalid,
        "parent=lo",
        "parent=lo",
        "loopback interface is not a valid ipvlan parent link",
        "Use an Ethernet interface"
    )]
    [InlineData(RefusalCodes.ParentInvalid, "parent@h2=lo", "parent@h2=lo", "loopback", "Use an Ethernet interface")]
    [InlineData(RefusalCodes.ParentInvalid, "parent=a/b", "parent=a/b", "invalid interface name", "1 to 15 bytes")]
    [InlineData(
        RefusalCodes.ParentInvalid,
        "parent=1234567890123456",
        "1234567890123456",
        "invalid interface name",
        "1 to 15 bytes"
    )]
    [InlineData(RefusalCodes.OptionInvalid, "parent@=eth0", "parent@=eth0", "invalid option", "Use parent@HOST=LINK")]
    [InlineData(RefusalCodes.OptionInvalid, "parent@h2=", "parent@h2=", "invalid option", "Use parent@HOST=LINK")]
    [InlineData(
        RefusalCodes.OptionInvalid,
        "parent_in=pod",
        "parent_in=pod",
        "invalid option",
        "(default: host). The value must be host or container"
    )]
    [InlineData(
        RefusalCodes.ParentMissing,
        "parent_in=container",
        "parent_in=container",
        "requires a parent",
        "parent=auto to use the interface of its default route"
    )]
    [InlineData(
        RefusalCodes.ParentInvalid,
        "parent=lo parent_in=container",
        "parent=lo",
        "loopback",
        "Use an Ethernet interface"
    )]
    [InlineData(
        RefusalCodes.OptionInvalid,
        "parent=eth0 parent_in=container originate=always",
        "originate=always",
        "routes are not advertised",
        "Remove the originate option"
    )]
    [InlineData(
        RefusalCodes.OptionInvalid,
        "mtu=1400 com.docker.network.driver.mtu=1500",
        "com.docker.network.driver.mtu=1500",
        "an alias of mtu",
        "Remove one of the two options"
    )]
    [InlineData(RefusalCodes.OptionInvalid, "mtu=67", "mtu=67", "invalid option", "from 68 to 65535")]
    [InlineData(RefusalCodes.OptionInvalid, "mtu=65536", "mtu=65536", "invalid option", "from 68 to 65535")]
    [InlineData(RefusalCodes.OptionInvalid, "mtu=", "mtu=", "invalid option", "from 68 to 65535")]
    [InlineData(RefusalCodes.OptionInvalid, "mtu=1e3", "mtu=1e3", "invalid option", "must be a number")]
    [InlineData(RefusalCodes.OptionInvalid, "block_size=33", "block_size=33", "invalid option", "from 1 to 32")]
    [InlineData(RefusalCodes.OptionInvalid, "block_size=-1", "block_size=-1", "invalid option", "from 1 to 32")]
    [InlineData(RefusalCodes.OptionInvalid, "block_size6=129", "block_size6=129", "invalid option", "from 1 to 128")]
    [InlineData(
        RefusalCodes.OptionInvalid,
        "block_size=15",
        "block_size=15",
        "larger than subnet 10.1.0.0/16",
        "must be at least 16"
    )]
    [InlineData(
        RefusalCodes.OptionInvalid,
        "block_size6=63",
        "block_size6=63",
        "larger than subnet 2001:db8::/64",
        "must be at least 64"
    )]
    [InlineData(RefusalCodes.OptionInvalid, "gateway=10.1.0.1", "gateway=10.1.0.1", "must be none", "--gateway")]
    [InlineData(RefusalCodes.OptionInvalid, "host_access=maybe", "host_access=maybe", "invalid option", "must be true")]
    [InlineData(
        RefusalCodes.OptionInvalid,
        "parent=eth0 host_access=true ipvlan_flag=private",
        "host_access=true",
        "isolates all endpoints",
        "Remove one of the two options"
    )]
    [InlineData(
        RefusalCodes.OptionInvalid,
        "parent=eth0 host_access=true parent_in=container",
        "host_access=true",
        "not a host interface",
        "Remove one of the two options"
    )]
    [InlineData(RefusalCodes.OptionInvalid, "originate=never", "originate=never", "invalid option", "must be active")]
    [InlineData(RefusalCodes.OptionInvalid, "mtu=1279", "mtu=1279", "with an IPv6 subnet", "at least 1280")]
    public void Invalid_network_option_is_refused(string code, string option, string input, string rule, string fix) =>
        Refused(code, Request("10.1.0.0/16 2001:db8::/64", option), input, rule, fix);

    [Fact]
    public void Internal_network_with_a_parent_in_the_container_is_refused() =>
        Refused(
            RefusalCodes.OptionInvalid,
            Request("10.1.0.0/16", "parent=eth1 parent_in=container") with
            {
                Internal = true,
            },
            "--internal",
            "cannot be combined",
            "Remove one of the two options"
        );

    [Theory]
    [InlineData(RefusalCodes.SubnetInvalid, "10.1", "--subnet 10.1", "invalid --subnet", "Use CIDR notation")]
    [InlineData(RefusalCodes.SubnetInvalid, "10.1.0.0", "--subnet 10.1.0.0", "invalid --subnet", "Use CIDR notation")]
    [InlineData(
        RefusalCodes.SubnetInvalid,
        "0.0.0.0/0",
        "--subnet 0.0.0.0/0",
        "includes unspecified, loopback, link-local or multicast addresses",
        "Use a unicast prefix"
    )]
    [InlineData(
        RefusalCodes.SubnetInvalid,
        "::/0",
        "--subnet ::/0",
        "includes unspecified, loopback, link-local or multicast addresses",
        "Use a unicast prefix"
    )]
    [InlineData(RefusalCodes.SubnetInvalid, "127.1.0.0/16", "127.1.0.0/16", "loopback", "Use a unicast prefix")]
    [InlineData(RefusalCodes.SubnetInvalid, "0.1.0.0/16", "0.1.0.0/16", "unspecified", "Use a unicast prefix")]
    [InlineData(RefusalCodes.SubnetInvalid, "169.254.7.0/24", "169.254.7.0/24", "link-local", "Use a unicast prefix")]
    [InlineData(RefusalCodes.SubnetInvalid, "224.0.0.0/8", "224.0.0.0/8", "multicast", "Use a unicast prefix")]
    [InlineData(RefusalCodes.SubnetInvalid, "128.0.0.0/1", "128.0.0.0/1", "multicast", "Use a unicast prefix")]
    [InlineData(RefusalCodes.SubnetInvalid, "fe80::/64", "fe80::/64", "link-local", "Use a unicast prefix")]
    [InlineData(RefusalCodes.SubnetInvalid, "ff02::/64", "ff02::/64", "multicast", "Use a unicast prefix")]
    [InlineData(RefusalCodes.SubnetInvalid, "::/127", "::/127", "loopback", "Use a unicast prefix")]
    [InlineData(
        RefusalCodes.SubnetsOverlap,
        "10.1.0.0/16 10.1.2.0/24",
        "--subnet 10.1.2.0/24 overlaps 10.1.0.0/16",
        "multiple overlapping subnet configuration is not supported",
        "Use non-overlapping subnets"
    )]
    [InlineData(
        RefusalCodes.SubnetsOverlap,
        "10.1.2.0/24 10.1.2.0/24",
        "10.1.2.0/24",
        "not supported",
        "Use non-overlapping subnets"
    )]
    public void Invalid_subnet_is_refused(string code, string subnets, string input, string rule, string fix) =>
        Refused(code, Request(subnets), input, rule, fix);

    [Theory]
    [InlineData("10.1", "--gateway 10.1", "must be an IP address", "such as 192.168.1.1")]
    [InlineData("10.1.0.1/16", "--gateway 10.1.0.1/16", "must be an IP address", "such as 192.168.1.1")]
    [InlineData("10.2.0.1", "--gateway 10.2.0.1", "no matching subnet", "Add a subnet that contains it")]
    [InlineData("2001:db8::1", "--gateway 2001:db8::1", "no matching subnet", "use '-o gateway=onlink'")]
    [InlineData("fe80::1", "--gateway fe80::1", "there is no IPv6 --subnet", "one per subnet")]
    [InlineData(
        "10.1.0.1 10.1.0.2",
        "--gateway 10.1.0.2",
        "10.1.0.0/16 already has --gateway 10.1.0.1",
        "one per subnet"
    )]
    [InlineData(
        "10.1.0.0",
        "--gateway 10.1.0.0",
        "the network address of 10.1.0.0/16",
        "from 10.1.0.1 to 10.1.255.254"
    )]
    [InlineData(
        "10.1.255.255",
        "--gateway 10.1.255.255",
        "the broadcast address of 10.1.0.0/16",
        "from 10.1.0.1 to 10.1.255.254"
    )]
    public void Invalid_gateway_is_refused(string gateways, string input, string rule, string fix) =>
        Refused(RefusalCodes.GatewayInvalid, Request("10.1.0.0/16", gateways: gateways), input, rule, fix);

    [Fact]
    public void Explicit_gateway_combined_with_gateway_none_is_refused() =>
        Refused(
            RefusalCodes.GatewayInvalid,
            Request("10.1.0.0/16", "gateway=none", "10.1.0.1"),
            "gateway=none cannot be combined with --gateway 10.1.0.1",
            "cannot be combined",
            "Remove one of the two options"
        );

    [Theory]
    [InlineData("x", "--ip-range x", "must be a CIDR prefix", "such as 192.168.1.128/25")]
    [InlineData("10.1.128.1/17", "--ip-range 10.1.128.1/17", "host bits set", "it should be 10.1.128.0/17")]
    [InlineData(
        "10.0.0.0/8",
        "--ip-range 10.0.0.0/8",
        "CIDR block is bigger than its parent subnet 10.1.0.0/16",
        "10.1.0.0/16"
    )]
    [InlineData("10.2.0.0/24", "--ip-range 10.2.0.0/24", "no matching subnet", "Add a subnet that contains it")]
    [InlineData(
        "10.1.1.0/24 10.1.2.0/24",
        "--ip-range 10.1.2.0/24",
        "already has --ip-range 10.1.1.0/24",
        "one per subnet"
    )]
    public void Invalid_IP_range_is_refused(string ranges, string input, string rule, string fix) =>
        Refused(
            RefusalCodes.RangeInvalid,
            Request("10.1.0.0/16") with
            {
                Ranges = [.. ranges.Split(' ')],
            },
            input,
            rule,
            fix
        );

    [Theory]
    [InlineData("a=x", "--aux-address a=x", "not an IP address", "")]
    [InlineData("a=10.2.0.1", "--aux-address a=10.2.0.1", "no matching subnet", "Add its subnet")]
    [InlineData("=10.1.0.9", "--aux-address =10.1.0.9", "empty or already in use", "a unique name")]
    [InlineData("a=10.1.0.9 a=10.1.0.8", "--aux-address a=10.1.0.8", "empty or already in use", "a unique name")]
    [InlineData("a=10.1.0.9 b=10.1.0.9", "--aux-address b=10.1.0.9", "reserved under another name", "")]
    [InlineData("a=10.1.0.7", "--aux-address a=10.1.0.7", "gateway", "Remove the option")]
    [InlineData("a=10.1.0.0", "--aux-address a=10.1.0.0", "network", "Remove the option")]
    [InlineData("a=10.1.255.255", "--aux-address a=10.1.255.255", "broadcast", "Remove the option")]
    public void Invalid_auxiliary_address_is_refused(string aux, string input, string rule, string fix) =>
        Refused(
            RefusalCodes.AuxAddressInvalid,
            Request("10.1.0.0/16", gateways: "10.1.0.7") with
            {
                AuxAddresses = [.. aux.Split(' ').Select(a => KeyValuePair.Create(a.Split('=')[0], a.Split('=')[1]))],
            },
            input,
            rule,
            fix
        );

    [Theory]
    [InlineData("")]
    [InlineData(".")]
    [InlineData("-a")]
    [InlineData("a b")]
    [InlineData("a/b")]
    [InlineData("ä")]
    [InlineData("a123456789012345678901234567890123456789012345678901234567890123456789")]
    public void Invalid_network_name_is_refused(string name) =>
        Refused(
            RefusalCodes.NameInvalid,
            Request("10.1.0.0/16", name: name),
            $"'{name}'",
            "invalid network name",
            "1 to 64 letters"
        );

    [Fact]
    public void Disabling_IPv4_is_refused_without_subnets_or_with_an_IPv4_subnet()
    {
        Refused(
            RefusalCodes.NoFamily,
            Request() with
            {
                Ipv4 = false,
            },
            "--ipv4=false",
            "requires an IPv6 subnet",
            "Add --subnet"
        );
        Refused(
            RefusalCodes.NoFamily,
            Request("10.1.0.0/16") with
            {
                Ipv4 = false,
            },
            "IPv4 subnet 10.1.0.0/16",
            "cannot be combined",
            "Remove one"
        );
    }

    [Fact]
    public void All_validation_errors_are_reported_together()
    {
        var (spec, refusals) = NetworkSpecReader.Read(
            Request(
                "10.1 10.1.0.0/16 10.1.1.0/24",
                "mode=l3 ipvlan_mode=l4 parent=lo mtu=x gateway=1",
                "10.2.0.1",
                "-"
            ) with
            {
                Ranges = ["x"],
                AuxAddresses = Aux(("", "10.1.0.9")),
                Ipv4 = false,
            }
        );
        Assert.Null(spec);
        string[] all =
        [
            RefusalCodes.AuxAddressInvalid,
            RefusalCodes.GatewayInvalid,
            RefusalCodes.NameInvalid,
            RefusalCodes.NoFamily,
            RefusalCodes.OptionInvalid,
            RefusalCodes.OptionUnknown,
            RefusalCodes.ParentInvalid,
            RefusalCodes.RangeInvalid,
            RefusalCodes.SubnetInvalid,
            RefusalCodes.SubnetsOverlap,
        ];
        Assert.Equal(
            all.Order(StringComparer.Ordinal),
            refusals.Select(r => r.Code).Distinct().Order(StringComparer.Ordinal)
        );
        Assert.Equal(3, refusals.Count(r => r.Code == RefusalCodes.OptionInvalid));
    }

    private static void Refused(string code, NetworkRequest request, params string[] fragments)
    {
        var (spec, refusals) = NetworkSpecReader.Read(request);
        Assert.Null(spec);
        Support.Domains.Refused(code, Assert.Single(refusals), fragments);
    }

    private static ImmutableArray<KeyValuePair<string, string>> Aux(params (string Name, string Address)[] pairs) =>
        [.. pairs.Select(p => KeyValuePair.Create(p.Name, p.Address))];
}
