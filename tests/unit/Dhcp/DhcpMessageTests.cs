using IpvlanActors.Domain.Dhcp;
using Xunit;
using static IpvlanActors.Tests.Unit.Dhcp.DhcpSamples;
using static IpvlanActors.Tests.Unit.Support.Domains;
using static IpvlanActors.Tests.Unit.Support.FakeDhcpFrames;

namespace IpvlanActors.Tests.Unit.Dhcp;

public class DhcpMessageTests
{
    private const string Mac = "02:00:00:00:00:02";

    [Fact]
    public void Discover_is_broadcast_with_the_broadcast_flag_client_identifier_and_host_name()
    {
        var frame = new DhcpRequest(DhcpMessageType.Discover, Transaction, WebClient).ToFrame(Mac);

        Assert.Equal(Hex("ffffffffffff 020000000002 0800"), frame[..14]);
        Assert.Equal(Hex("00000000 ffffffff 0044 0043"), frame[26..38]);
        Assert.Equal(Hex("01010600 01020304 0000 8000 00000000"), frame[42..58]);
        Assert.Matches("^63825363" + "350101" + "3d03ff0102.*0c03776562ff", Convert.ToHexStringLower(frame[278..]));
    }

    [Fact]
    public void Release_is_unicast_from_the_leased_address_and_names_the_client_and_server()
    {
        var frame = DhcpRequest.CreateRelease(Sample, Transaction).ToFrame(Mac);

        Assert.Equal(Hex("020000000001"), frame[..6]);
        Assert.Equal(Hex("c0a80164 c0a80101"), frame[26..34]);
        Assert.Equal(Hex("0000 c0a80164"), frame[52..58]);
        Assert.Equal(Hex("350107 3d03ff0102 3604c0a80101 ff"), frame[282..297]);
    }

    [Fact]
    public void Client_identifier_is_pinned_and_differs_between_hosts()
    {
        var identity = DhcpIdentity.Create($"eth0 {Mac}", "docker/web_1", "_web_1.");

        Assert.Equal(new("ff:00:00:00:01:00:04:bb:d0:eb:d1:c5:bc:8f:02:95:20:81:72:36:d6:f3:0e", "web-1"), identity);
        Assert.NotEqual(identity, DhcpIdentity.Create("eth0 02:00:00:00:00:03", "docker/web_1", "_web_1."));
    }

    [Theory]
    [InlineData("0308 c0a80101 c0a80102", "0.0.0.0/0 via 192.168.1.1")]
    [InlineData("0304c0a80101 7906 080a c0a80103", "10.0.0.0/8 via 192.168.1.3")]
    [InlineData("7903 080ac0 7903 a80103", "10.0.0.0/8 via 192.168.1.3")] // split option
    [InlineData("790e 00 0a000001 200a000001 00000000", "10.0.0.1/32 via 0.0.0.0, 0.0.0.0/0 via 10.0.0.1")]
    [InlineData("0304c0a80101 7906 210a c0a80103", "0.0.0.0/0 via 192.168.1.1")] // invalid prefix length
    [InlineData("7908 18c0a801 00000000", "")] // the connected subnet
    [InlineData("030c c0a801ff c0a80164 e0000001", "")] // broadcast, own and multicast addresses
    public void Classless_routes_replace_the_router_and_unusable_routes_are_omitted(string options, string expected) =>
        Assert.Equal(expected, string.Join(", ", Read(options).Options.Routes));

    [Theory]
    [InlineData("0f036c616e 770b 0161 036c616e 00 0162 c002", "a.lan b.lan")]
    [InlineData("0f046c616e00", "lan")]
    [InlineData("7704 0161 c000", "")] // pointer loop
    [InlineData("7708 03610a62 00 016300", "c")] // line feed
    [InlineData("0f03611b62", "")] // escape
    public void Search_domains_are_decompressed_and_checked(string options, string expected) =>
        Assert.Equal(expected, string.Join(' ', Read(options).Options.SearchDomains));

    [Theory]
    [InlineData("", 400, 700)]
    [InlineData("3a040000000a 3b0400000014", 10, 20)]
    [InlineData("3a04ffffffff 3b0400000320", 400, 700)]
    [InlineData("3b0400000014", 20, 20)]
    public void Renewal_times_default_unless_the_servers_are_in_order(string options, int renew, int rebind) =>
        Assert.Equal(
            new(I("192.168.1.1"), "020000000001", After(renew), After(rebind), After(800)),
            Read(options).Term
        );

    [Theory]
    [InlineData("330400000320", "192.168.1.100", "subnet mask")]
    [InlineData("0104ff00ff00 330400000320", "192.168.1.100", "subnet mask")]
    [InlineData("0104ffffff00 330400000000", "192.168.1.100", "lease time")]
    [InlineData(Basic, "192.168.1.255", "host address")]
    [InlineData(Basic, "127.0.0.5", "host address")]
    [InlineData(Basic, "192.168.1.1", "server's own")]
    public void Unusable_offer_has_a_defect(string options, string address, string expected) =>
        Assert.Contains(
            expected,
            LeaseReader.FindDefect(Reply(DhcpMessageType.Offer, options, address)),
            StringComparison.Ordinal
        );

    [Fact]
    public void Options_are_read_from_the_file_field_if_it_is_overloaded()
    {
        var frame = Frame(DhcpMessageType.Ack, Basic + "340101");
        Hex("1a020578ff").CopyTo(frame, 42 + 108);

        Assert.Equal(1400, LeaseReader.Read(DhcpReply.Parse(frame)!, WebClient, Noon).Options.Mtu);
    }

    [Fact]
    public void Mutated_frames_never_throw_and_yield_only_safe_leases()
    {
        const string Options =
            "0304c0a80101 0604c0a80135 1a020578 0f036c616e 770b0161036c616e000162c002 340103 3803626164 "
            + "790e000a000001200a00000100000000 3a040000000a 3b0400000014";
        var (random, original, leases) = (new Random(2131), Frame(DhcpMessageType.Ack, Basic + Options), 0);
        for (var run = 0; run < 30_000; run++)
        {
            var frame = original[..(run % 10 == 0 ? random.Next(original.Length) + 1 : original.Length)];
            for (var changes = random.Next(1, 5); changes > 0; changes--)
            {
                var position = random.Next(3) == 0 ? random.Next(62) : random.Next(282, original.Length);
                frame[position % frame.Length] = (byte)random.Next(random.Next(2) == 0 ? 16 : 256);
            }

            if (DhcpReply.Parse(frame) is not { } reply || LeaseReader.FindDefect(reply) is not null)
                continue;
            leases++;
            var (_, _, options, term) = LeaseReader.Read(reply, WebClient, Noon);
            Assert.Matches(@"^[ -~]+\z", reply.Reason);
            Assert.True(Noon < term.RenewAt && term.RenewAt <= term.RebindAt && term.RebindAt < term.ExpiresAt);
            Assert.All(options.SearchDomains, name => Assert.Matches(@"^[a-zA-Z0-9_.-]+\z", name));
            Assert.Equal(options.Routes.Count, options.Routes.DistinctBy(r => r.Destination).Count());
        }

        Assert.InRange(leases, 3_000, 29_000);
    }
}
