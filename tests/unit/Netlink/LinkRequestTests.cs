using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Netlink.Links;
using IpvlanActors.Netlink.Wire;
using Xunit;

namespace IpvlanActors.Tests.Unit.Netlink;

/// <summary>The expected bytes are little-endian, like every Linux platform that runs .NET except s390x.</summary>
public class LinkRequestTests
{
    private static readonly LinkName Eth0 = LinkName.Parse("eth0");

    [Fact]
    public void Encodes_dummy_link_creation() =>
        Assert.Equal(
            Hex.Golden(
                """
                44000000 1000 0106 07000000 00000000   # NEWLINK, REQUEST|EXCL|CREATE
                00 00 0000 00000040 00000000 00000000  # ifinfomsg: index 0x40000000
                1400 0300 64692d64333564303130333939333100
                1000 1280                              # LINKINFO
                0900 0100 64756d6d79 000000            #   KIND dummy, without a zero byte
                """
            ),
            Hex.Encode((ref w, s) => LinkRequests.CreateDummy(ref w, s, 1 << 30, LinkName.Parse("di-d35d01039931")))
        );

    [Fact]
    public void Encodes_vlan_creation()
    {
        Assert.True(VlanId.TryCreate(10, out var id));
        Assert.Equal(
            Hex.Golden(
                """
                4c000000 1000 0106 07000000 00000000
                00 00 0000 00000040 00000000 00000000
                0c00 0300 657468302e313000   # eth0.10
                0800 0500 03000000           # LINK 3
                1800 1280                    # LINKINFO
                0800 0100 766c616e           #   KIND vlan
                0c00 0280                    #   DATA
                0600 0100 0a000000           #     ID 10
                """
            ),
            Hex.Encode((ref w, s) => LinkRequests.CreateVlan(ref w, s, 1 << 30, 3, (LinkName.Parse("eth0.10"), id)))
        );
    }

    [Theory]
    [InlineData(IpvlanMode.L2, IpvlanFlag.Bridge, "0000", "0000")]
    [InlineData(IpvlanMode.L3, IpvlanFlag.Private, "0100", "0100")]
    [InlineData(IpvlanMode.L3S, IpvlanFlag.Vepa, "0200", "0200")]
    public void Encodes_slave_creation_in_the_target_namespace(
        IpvlanMode mode,
        IpvlanFlag flag,
        string modeHex,
        string flagHex
    ) =>
        Assert.Equal(
            Hex.Golden(
                $"""
                68000000 1000 0106 07000000 00000000
                00 00 0000 00000000 00000000 00000000
                1400 0300 69762d62626262626262626262626200   # iv-bbbbbbbbbbbb
                0800 0500 04000000                           # LINK 4
                0800 1c00 1d000000                           # NET_NS_FD 29
                2400 1280                                    # LINKINFO
                0a00 0100 6970766c616e 0000                  #   KIND ipvlan
                1400 0280                                    #   DATA
                0600 0100 {modeHex} 0000                     #     MODE
                0600 0200 {flagHex} 0000                     #     FLAGS
                """
            ),
            Hex.Encode((ref w, s) => LinkRequests.CreateSlave(ref w, s, 4, 29, Slave(mode, flag)))
        );

    [Fact]
    public void Encodes_a_change_of_name_alias_MTU_group_and_state() =>
        Assert.Equal(
            Hex.Golden(
                """
                44000000 1300 0100 07000000 00000000   # SETLINK
                00 00 0000 05000000 01000000 01000000  # index 5, IFF_UP
                0800 0400 78050000                     # MTU 1400
                0800 1b00 2a000000                     # GROUP 42
                0900 0300 6574683000 000000            # eth0
                0800 1400 613a6200                     # alias a:b
                """
            ),
            Hex.Encode((ref w, s) => LinkRequests.Change(ref w, s, 5, new LinkChange(Eth0, "a:b", 1400, 42, true)))
        );

    [Fact]
    public void Encodes_enabling_arp_notify() =>
        Assert.Equal(
            Hex.Golden(
                """
                34000000 1300 0100 07000000 00000000
                00 00 0000 05000000 00000000 00000000
                1400 1a80                              # AF_SPEC
                1000 0280                              #   AF_INET
                0c00 0180                              #     CONF
                0800 1600 01000000                     #       ARP_NOTIFY 1
                """
            ),
            Hex.Encode((ref w, s) => LinkRequests.Change(ref w, s, 5, new LinkChange(ArpNotify: true)))
        );

    [Fact]
    public void Encodes_bringing_a_link_up_by_name() =>
        Assert.Equal(
            Hex.Golden(
                """
                2c000000 1300 0100 07000000 00000000
                00 00 0000 00000000 01000000 01000000
                0900 0300 6574683000 000000
                """
            ),
            Hex.Encode((ref w, s) => LinkRequests.SetUp(ref w, s, Eth0))
        );

    [Fact]
    public void Encodes_deletion_by_index_and_by_group()
    {
        Assert.Equal(
            Hex.Golden("20000000 1100 0100 07000000 00000000 \n 00 00 0000 05000000 00000000 00000000"),
            Hex.Encode((ref w, s) => LinkRequests.Delete(ref w, s, 5))
        );
        Assert.Equal(
            Hex.Golden(
                "28000000 1100 0100 07000000 00000000 \n 00 00 0000 00000000 00000000 00000000 \n 0800 1b00 2a000000"
            ),
            Hex.Encode((ref w, s) => LinkRequests.DeleteGroup(ref w, s, 42))
        );
    }

    [Theory]
    [InlineData(true, "20000000 1100 0000 00000000 00000000 00 00 0100 05000000 00000000 00000000")]
    [InlineData(false, "20000000 1100 0000 00000000 00000000 00 00 0100 06000000 00000000 00000000 # another link")]
    [InlineData(false, "20000000 1000 0000 00000000 00000000 00 00 0100 05000000 00000000 00000000 # set down")]
    [InlineData(false, "20000000 1100 0000 00000000 00000000 07 00 0100 05000000 00000000 00000000 # left a bridge")]
    [InlineData(
        false,
        "28000000 1100 0000 00000000 00000000 00 00 0100 05000000 00000000 00000000 0800 2d00 01000000 # moved"
    )]
    public void Only_the_notification_of_its_deletion_ends_a_link_removal(bool ends, string notification)
    {
        var reader = new NetlinkReader(Hex.Bytes(notification));
        Assert.True(reader.Next(out var message));
        Assert.Equal(ends, LinkRemoval.IsDeletionOf(message, 5));
    }

    [Fact]
    public void Encodes_link_get_and_dump_requests()
    {
        Assert.Equal(
            Hex.Golden(
                """
                34000000 1200 0100 07000000 00000000
                00 00 0000 00000000 00000000 00000000
                0800 1d00 08000000           # EXT_MASK: no statistics
                0900 0300 6574683000 000000
                """
            ),
            Hex.Encode((ref w, s) => LinkRequests.Get(ref w, s, Eth0))
        );
        Assert.Equal(
            Hex.Golden(
                "28000000 1200 0103 07000000 00000000 \n 00 00 0000 00000000 00000000 00000000 \n 0800 1d00 08000000"
            ),
            Hex.Encode(LinkRequests.Dump)
        );
    }

    /// <summary>
    /// The hex bodies come from fixtures/docker-builtin/netlink-{create,dummy,run}.txt. Docker puts IFLA_LINK before
    /// the name and sets a queue length of 0. The remaining attributes must match.
    /// </summary>
    [Theory]
    [InlineData(
        "vlan",
        "0000000000000000000000000000000008000500030000000c000300657468302e31300008000d0000000000"
            + "1800120008000100766c616e0c000200060001000a000000"
    )]
    [InlineData(
        "dummy",
        "000000000000000000000000000000001400030064692d6433356430313033393933310008000d0000000000100012000900010064756d6d79000000"
    )]
    [InlineData(
        "ipvlan",
        "0000000000000000000000000000000008000500040000001000030076657468613036623862360008000d0000000000240012000a0001006970766c616e00001400020006000100010000000600020000000000"
    )]
    public void Link_attributes_match_those_that_Docker_sends(string kind, string docker)
    {
        Assert.True(VlanId.TryCreate(10, out var id));
        var actual = kind switch
        {
            "vlan" => Hex.Encode(
                (ref w, s) => LinkRequests.CreateVlan(ref w, s, 0, 3, (LinkName.Parse("eth0.10"), id))
            ),
            "dummy" => Hex.Encode(
                (ref w, s) => LinkRequests.CreateDummy(ref w, s, 0, LinkName.Parse("di-d35d01039931"))
            ),
            _ => Hex.Encode(
                (ref w, s) => LinkRequests.CreateSlave(ref w, s, 4, 29, Slave(IpvlanMode.L3, IpvlanFlag.Bridge))
            ),
        };
        string[] ignored = kind == "ipvlan" ? ["3=", "13=", "28="] : ["13="];
        Assert.Equal(Attributes(docker, 16, ignored), Attributes(actual, 32, ignored));
    }

    /// <summary>Returns the attributes as sorted <c>type=hex</c> strings, ignoring NLA_F_NESTED.</summary>
    private static string[] Attributes(string hex, int header, string[] ignored)
    {
        var found = new List<string>();
        var reader = new IpvlanActors.Netlink.Wire.AttributeReader(Convert.FromHexString(hex).AsSpan(header));
        while (reader.Next(out var attribute))
        {
            var value = Convert.ToHexStringLower(attribute.Value).Replace("0280", "0200", StringComparison.Ordinal);
            found.Add($"{attribute.Type}={value}");
        }

        return
        [
            .. found
                .Where(f => !ignored.Any(a => f.StartsWith(a, StringComparison.Ordinal)))
                .Order(StringComparer.Ordinal),
        ];
    }

    private static Slave Slave(IpvlanMode mode, IpvlanFlag flag) =>
        new(
            NetworkId.Parse(new string('a', 32)),
            EndpointId.Parse(new string('b', 32)),
            new("/run/netns/web", 1, "boot"),
            Eth0,
            Eth0,
            new LinkType.Ipvlan(mode, flag),
            null,
            [],
            []
        );
}
