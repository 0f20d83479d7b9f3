using CsCheck;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Netlink.Addresses;
using IpvlanActors.Netlink.Changes;
using IpvlanActors.Netlink.Links;
using IpvlanActors.Netlink.Neighbours;
using IpvlanActors.Netlink.Routes;
using IpvlanActors.Netlink.Sockets;
using IpvlanActors.Netlink.Uapi;
using IpvlanActors.Netlink.Wire;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Netlink;

public class ReaderTests
{
    private const string Slave = """
        74000000 1000 0200 07000000 00000000
        00 00 0100 05000000 43100100 00000000        # index 5, UP|BROADCAST|RUNNING|MULTICAST|LOWER_UP
        0900 0300 6574683000 000000                  # eth0
        0800 0400 78050000                           # MTU 1400
        0800 0500 04000000                           # LINK 4
        0c00 1400 6970766c616e6400                   # alias
        2400 1280                                    # LINKINFO
        0b00 0100 6970766c616e00 00                  #   KIND ipvlan, with a zero byte as the kernel sends it
        1400 0200                                    #   DATA, not marked as nested
        0600 0100 0200 0000                          #     MODE l3s
        0600 0200 0100 0000                          #     FLAGS private
        0800 2500 00000000                           # unknown attribute
        """;

    private const string Blackhole6 = """
        48000000 1800 0200 07000000 00000000
        0a 40 00 00 fe d5 00 06 00000000
        0800 0f00 fe000000                           # TABLE
        1400 0100 20010db8000100000000000000000000   # DST
        0800 0600 76100000                           # PRIORITY
        0800 0400 01000000                           # OIF: lo
        """;

    private const string ErrorMessage = """
        4c000000 0200 0003 07000000 00000000         # ERROR, CAPPED|ACK_TLVS
        efffffff 30000000 1000 0506 07000000 00000000
        2700 0100 38303231713a20564c414e2064657669636520616c7265616479206578697374732e00 00
        """;

    private const string Neighbour = """
        40000000 1c00 0000 07000000 00000000
        02 00 0000 05000000 2000 00 01               # inet, index 5, FAILED, unicast
        0800 0100 0a000002                           # DST
        0800 0400 03000000                           # PROBES 3
        1400 0300 64000000 64000000 64000000 01000000
        """;

    private static readonly Gen<string> Golden = Gen.Int[0, 3]
        .Select(i => new[] { Slave, Blackhole6, ErrorMessage, Neighbour }[i]);
    private static readonly Gen<ushort> Types = Gen.Int[0, 5].Select(i => new ushort[] { 2, 3, 16, 20, 24, 28 }[i]);

    [Fact]
    public void Parses_an_ipvlan_link()
    {
        var link = ParseSingle<LinkReply>(Slave, LinkReplies.TryParse).Link;
        Assert.Equal(
            (5, "eth0", "ipvlan", "ipvland", 4, 1400),
            (link.Index, link.Name.Value, link.Kind, link.Alias, link.ParentIndex, link.Mtu)
        );
        Assert.Equal((true, true, false), (link.Up, link.Running, link.IsLoopback));
        Assert.Equal((IpvlanMode.L3S, IpvlanFlag.Private), (link.Mode, link.Flag));
    }

    [Fact]
    public void IPv6_blackhole_route_has_no_device()
    {
        var route = ParseSingle<RouteReply>(Blackhole6, RouteMessages.TryParse).ToRoute(null);
        Assert.Equal("blackhole 2001:db8:1::/64 proto 213 metric 4214", route.ToString());
    }

    [Fact]
    public void Parses_a_failed_neighbour()
    {
        var neighbour = ParseSingle<NeighbourReply>(Neighbour, NeighbourMessages.TryParse);
        Assert.Equal(new NeighbourReply(5, Ip.Parse("10.0.0.2"), Neigh.NUD_FAILED), neighbour);
        Assert.Equal(NeighbourState.Failed, neighbour.State);
    }

    [Theory]
    [InlineData("1400 0100 fe800000000000000000000000000002")] // address does not match the header's family
    [InlineData("0600 0100 0a00 0000")]
    [InlineData("0800 0200 0a000002")]
    public void Neighbour_message_with_a_missing_or_wrong_sized_IP_address_is_rejected(string attribute)
    {
        var bytes = Hex.Bytes($"00000000 1c00 0000 07000000 00000000 02 00 0000 05000000 2000 00 01 {attribute}");
        BitConverter.TryWriteBytes(bytes, bytes.Length);
        var reader = new NetlinkReader(bytes);
        Assert.True(reader.Next(out var message));
        Assert.False(NeighbourMessages.TryParse(message, out _));
    }

    [Fact]
    public void Routes_and_addresses_round_trip()
    {
        var peer = Route.ToPeer(Prefix.Parse("10.2.0.0/26"), Ip.Parse("fe80::2"), LinkName.Parse("eth0"));
        var bytes = Convert.FromHexString(Hex.Encode((ref w, s) => RouteMessages.Add(ref w, s, peer, 5)));
        Assert.Equal(peer, ParseSingle<RouteReply>(bytes, RouteMessages.TryParse).ToRoute(peer.Device));
        var address = InterfaceAddress.Parse("10.1.0.2/16");
        bytes = Convert.FromHexString(Hex.Encode((ref w, s) => AddressMessages.Add(ref w, s, 5, address)));
        bytes[18] |= IfAddr.IFA_F_PERMANENT; // as the kernel reports an address without a lifetime
        Assert.Equal(new ObservedAddress(5, address), ParseSingle<ObservedAddress>(bytes, AddressMessages.TryParse));
        bytes[18] |= IfAddr.IFA_F_TENTATIVE;
        Assert.Equal(
            new ObservedAddress(5, address) { Tentative = true },
            ParseSingle<ObservedAddress>(bytes, AddressMessages.TryParse)
        );
    }

    [Fact]
    public void Error_reply_yields_the_errno_and_the_kernel_message()
    {
        var reader = new NetlinkReader(Hex.Bytes(ErrorMessage));
        Assert.True(reader.Next(out var message));
        Assert.True(message.TryReadError(out var errno, out var text));
        Assert.Equal((Errno.EEXIST, "8021q: VLAN device already exists."), (errno, text));
        Assert.Equal(
            "ip link add link eth0 name eth0.10 type vlan id 10: EEXIST File exists: 8021q: VLAN device "
                + "already exists.",
            new NetlinkFailure(errno, text).ToFault("ip link add link eth0 name eth0.10 type vlan id 10").Text
        );
    }

    [Theory]
    [InlineData("1000 0006 0000 0100 07000000 00000000 000000")]
    [InlineData("0f000000 1000 0000 07000000 00000000")]
    [InlineData("11000000 1000 0000 07000000 00000000")]
    [InlineData("ffffffff 1000 0000 07000000 00000000")]
    public void Invalid_message_length_stops_the_reader(string hex)
    {
        var reader = new NetlinkReader(Hex.Bytes(hex));
        Assert.False(reader.Next(out _));
    }

    [Theory]
    [InlineData("0300 0100")]
    [InlineData("0000 0100")]
    [InlineData("0900 0100 00000000")]
    public void Invalid_attribute_length_stops_the_reader(string hex)
    {
        var reader = new AttributeReader(Hex.Bytes(hex));
        Assert.False(reader.Next(out _));
    }

    [Fact]
    public void Truncated_messages_do_not_throw()
    {
        foreach (
            var whole in (byte[][])
                [Hex.Bytes(Slave), Hex.Bytes(Blackhole6), Hex.Bytes(ErrorMessage), Hex.Bytes(Neighbour)]
        )
        {
            for (var length = 0; length < whole.Length; length++)
            {
                // Use an exact-size buffer so that an overread throws. Then repeat with the header length set to match.
                var truncated = whole[..length];
                ReadAll(truncated);
                if (length >= 16)
                    BitConverter.TryWriteBytes(truncated, length);
                ReadAll(truncated);
            }
        }
    }

    [Fact]
    public void Corrupted_messages_do_not_throw() =>
        Gen.Select(Golden, Gen.Select(Gen.Int[0, 200], Gen.Byte).Array[1, 8])
            .Seeded()
            .Sample(
                (golden, changes) =>
                {
                    var bytes = Hex.Bytes(golden);
                    foreach (var (at, value) in changes)
                        bytes[at % bytes.Length] = value;
                    ReadAll(bytes);
                }
            );

    [Fact]
    public void Random_bytes_do_not_throw() => Gen.Byte.Array[0, 400].Seeded().Sample(ReadAll);

    [Fact]
    public void Random_bytes_after_a_valid_header_do_not_throw() =>
        Gen.Select(Types, Gen.UShort, Gen.Byte.Array[0, 300])
            .Seeded()
            .Sample(
                (type, flags, body) =>
                {
                    var bytes = new byte[16 + body.Length];
                    BitConverter.TryWriteBytes(bytes, bytes.Length);
                    BitConverter.TryWriteBytes(bytes.AsSpan(4), type);
                    BitConverter.TryWriteBytes(bytes.AsSpan(6), flags);
                    body.CopyTo(bytes, 16);
                    ReadAll(bytes);
                }
            );

    [Fact]
    public void Only_owned_routes_and_the_default_route_are_reported_as_route_changes()
    {
        var bytes = Hex.Bytes(Blackhole6);
        var reader = new ChangeReader();
        Assert.Equal(KernelChanges.Routes, reader.Read(bytes));
        bytes[16 + 5] = 3;
        Assert.Equal(KernelChanges.ForeignRoutes, reader.Read(bytes));
        (bytes[16 + 1], bytes[16 + 7]) = (0, Rtnetlink.RTN_UNICAST);
        Assert.Equal(KernelChanges.Routes, reader.Read(bytes));
        bytes[16 + 4] = 100; // another routing table
        Assert.Equal((KernelChanges)0, reader.Read(bytes));
    }

    [Fact]
    public void Repeated_identical_link_notification_is_treated_as_a_change_to_its_ipvlan_slaves()
    {
        var reader = new ChangeReader();
        Assert.Equal(KernelChanges.Links, reader.Read(Hex.Bytes(Slave)));
        Assert.Equal(KernelChanges.Slaves, reader.Read(Hex.Bytes(Slave)));
        var down = Hex.Bytes(Slave);
        down[16 + 8] ^= 1; // IFF_UP
        Assert.Equal(KernelChanges.Links, reader.Read(down));
        Assert.Equal(KernelChanges.Links, reader.Read(Hex.Bytes(Slave)));
        var deleted = Hex.Bytes(Slave);
        deleted[4] = (byte)Rtnetlink.RTM_DELLINK;
        Assert.Equal(KernelChanges.Links, reader.Read(deleted));
        Assert.Equal(KernelChanges.Links, reader.Read(Hex.Bytes(Slave)));
        Assert.Equal(KernelChanges.All, reader.OnOverrun());
        Assert.Equal(KernelChanges.Links, reader.Read(Hex.Bytes(Slave)));
    }

    [Fact]
    public void Messages_are_printed_one_per_line()
    {
        Assert.Equal(
            "< NEWROUTE flags 2 seq 7 0a400000fed5000600000000 15=fe000000 1=20010db8000100000000000000000000 "
                + "6=76100000 4=01000000\n",
            NetlinkText.Describe("<", Hex.Bytes(Blackhole6))
        );
        Assert.Equal(
            "< ERROR flags 300 seq 7 errno 17 8021q: VLAN device already exists.\n",
            NetlinkText.Describe("<", Hex.Bytes(ErrorMessage))
        );
    }

    private static void ReadAll(byte[] bytes)
    {
        var reader = new NetlinkReader(bytes);
        var count = 0;
        while (reader.Next(out var message))
        {
            count++;
            _ = LinkReplies.TryParse(message, out _);
            _ = AddressMessages.TryParse(message, out _);
            _ = RouteMessages.TryParse(message, out _);
            _ = NeighbourMessages.TryParse(message, out _);
            _ = message.TryReadError(out _, out _);
        }

        Assert.InRange(count, 0, bytes.Length / 16);
        new ChangeReader().Read(bytes);
        NetlinkText.Describe("<", bytes);
    }

    private static T ParseSingle<T>(string hex, Parse<T> parse) => ParseSingle(Hex.Bytes(hex), parse);

    private static T ParseSingle<T>(byte[] bytes, Parse<T> parse)
    {
        var reader = new NetlinkReader(bytes);
        Assert.True(reader.Next(out var message));
        Assert.True(parse(message, out var item));
        return item;
    }
}
