using IpvlanActors.Domain.Addressing;
using IpvlanActors.Netlink.Occupancy;
using Xunit;

namespace IpvlanActors.Tests.Unit.Netlink;

public class ProbeFrameTests
{
    private static readonly byte[] Mac = MacAddresses.ToBytes("02:00:00:00:00:01");

    [Fact]
    public void Arp_probe_has_a_zero_sender_address() =>
        Assert.Equal(
            "ffffffffffff"
                + "020000000001"
                + "0806"
                + "0001080006040001"
                + "020000000001"
                + "00000000"
                + "000000000000"
                + "0a010002",
            Convert.ToHexStringLower(ProbeFrames.Arp(Mac, Ip.Parse("10.1.0.2")))
        );

    [Fact]
    public void Solicitation_goes_from_the_unspecified_address_to_the_solicited_node_group() =>
        Assert.Equal(
            "3333ff000102"
                + "020000000001"
                + "86dd"
                + "6000000000183aff"
                + "00000000000000000000000000000000"
                + "ff0200000000000000000001ff000102"
                + "8700"
                + "4aeb"
                + "00000000"
                + "20010db8000000000000000000000102",
            Convert.ToHexStringLower(ProbeFrames.Solicit(Mac, Ip.Parse("2001:db8::102")))
        );

    [Fact]
    public void Echo_request_uses_the_broadcast_MAC_and_the_container_IP() =>
        Assert.Equal(
            "ffffffffffff"
                + "020000000001"
                + "0800"
                + "45000024000000004001"
                + "66d6"
                + "0a000001"
                + "0a010002"
                + "0800"
                + "527f"
                + "00070000"
                + "6970766c616e642e", // The signature that keeps the probe out of the denials.
            Convert.ToHexStringLower(ProbeFrames.Echo(Mac, Ip.Parse("10.0.0.1"), Ip.Parse("10.1.0.2"), 7))
        );

    [Theory]
    [InlineData(
        "10.1.0.2",
        "020000000001"
            + "020000000009"
            + "0806"
            + "0001080006040002"
            + "020000000009"
            + "0a010002"
            + "020000000001"
            + "00000000"
    )]
    [InlineData(
        "10.1.0.2",
        "020000000001"
            + "020000000009"
            + "0800"
            + "4500001c0000000040010000"
            + "0a010002"
            + "0a000001"
            + "0000000000070000"
    )]
    [InlineData(
        "2001:db8::2",
        "333300000001"
            + "020000000009"
            + "86dd"
            + "6000000000183aff"
            + "20010db8000000000000000000000009"
            + "ff020000000000000000000000000001"
            + "8800000020000000"
            + "20010db8000000000000000000000002"
    )]
    [InlineData(
        "2001:db8::2",
        "020000000001"
            + "020000000009"
            + "86dd"
            + "6000000000083a40"
            + "20010db8000000000000000000000002"
            + "20010db8000000000000000000000001"
            + "8100000000070000"
    )]
    public void Reply_yields_the_IP_and_MAC_of_the_responder(string address, string frame) =>
        Assert.Equal((Ip.Parse(address), "02:00:00:00:00:09"), ProbeFrames.ParseReply(Convert.FromHexString(frame)));

    [Fact]
    public void Requests_and_truncated_replies_are_ignored()
    {
        byte[][] frames =
        [
            ProbeFrames.Solicit(Mac, Ip.Parse("2001:db8::2")),
            ProbeFrames.Echo(Mac, Ip.Parse("10.0.0.1"), Ip.Parse("10.1.0.2"), 7),
        ];
        Assert.All(frames, frame => Assert.Null(ProbeFrames.ParseReply(frame)));
        var reply = Convert.FromHexString(
            "020000000001"
                + "020000000009"
                + "0806"
                + "0001080006040002"
                + "020000000009"
                + "0a010002"
                + "020000000001"
                + "00000000"
        );
        for (var length = 0; length < reply.Length; length++)
            Assert.Null(ProbeFrames.ParseReply(reply.AsSpan(0, length)));
    }
}
