using IpvlanActors.Domain.Addressing;
using IpvlanActors.Netlink.Icmp;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

public class IcmpEchoTests
{
    [Theory]
    [InlineData(false, 1500, 1480)]
    [InlineData(true, 1500, 1460)]
    [InlineData(false, 20, 8)]
    [InlineData(false, 1501, 1481)]
    public void Request_length_matches_the_requested_packet_size(bool isV6, int size, int length) =>
        Assert.Equal(length, IcmpEcho.CreateRequest(isV6, 7, 1, size).Length);

    /// <summary>The checksum of a valid packet, including its checksum field, is zero.</summary>
    [Theory]
    [InlineData(84)]
    [InlineData(1500)]
    [InlineData(65535)]
    public void Request_has_a_valid_checksum(int size) =>
        Assert.Equal(0, InternetChecksum.Compute(IcmpEcho.CreateRequest(isV6: false, 0xfffe, 0xff01, size)));

    [Fact]
    public void Checksum_matches_the_RFC_1071_example() =>
        Assert.Equal(
            unchecked((ushort)~0xddf2),
            InternetChecksum.Compute([0x00, 0x01, 0xf2, 0x03, 0xf4, 0xf5, 0xf6, 0xf7])
        );

    [Theory]
    [InlineData("4500001c000000004001000001010101010101010000ffff00070003", false, true)]
    [InlineData("4600002000000000400100000101010101010101010101010000ffff00070003", false, true)]
    [InlineData("8100ffff00070003", true, true)]
    [InlineData("4500001c000000004001000001010101010101010800ffff00070003", false, false)]
    [InlineData("4500001c000000004001000001010101010101010000ffff00080003", false, false)]
    [InlineData("4500001c0000000040010000010101010101010100", false, false)]
    [InlineData("", false, false)]
    [InlineData("81", true, false)]
    public void Reply_is_matched_by_its_identifier(string packet, bool isV6, bool isOurs) =>
        Assert.Equal(
            isOurs ? new EchoResponse(3) : null,
            IcmpEcho.ParseResponse(Convert.FromHexString(packet), isV6, 7)
        );
}
