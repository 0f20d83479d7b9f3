using IpvlanActors.Domain.Addressing;
using IpvlanActors.Netlink.Icmp;
using IpvlanActors.Netlink.Tracing;
using Xunit;

namespace IpvlanActors.Tests.Unit.Tracing;

public sealed class TraceParsingTests
{
    private const string Ipv4 = "4500000000000000000000000000000000000000";
    private const string Ipv6 = "60000000000000000000000000000000000000000000000000000000000000000000000000000000";

    [Theory]
    [InlineData(Ipv4 + "00000000123405dc", false, null, 0)]
    [InlineData(Ipv4 + "03040000000005aa" + Ipv4 + "08000000123405dc", false, "packet too big", 1450)]
    [InlineData(Ipv4 + "030d000000000000" + Ipv4 + "08000000123405dc", false, "administratively prohibited", 0)]
    [InlineData("0200000000000500" + Ipv6 + "80000000123405dc", true, "packet too big", 1280)]
    public void Echo_response_is_parsed_only_if_it_is_complete_and_has_the_probe_ID(
        string hex,
        bool isV6,
        string? error,
        int mtu
    )
    {
        var packet = Convert.FromHexString(hex);

        Assert.Equal(new EchoResponse(1500, error, mtu), IcmpEcho.ParseResponse(packet, isV6, 0x1234));
        Assert.Null(IcmpEcho.ParseResponse(packet, isV6, 0x1235));
        for (var length = 0; length < packet.Length; length++)
            Assert.Null(IcmpEcho.ParseResponse(packet.AsSpan(0, length), isV6, 0x1234));
    }

    [Fact]
    public void Echo_counters_are_read_by_name_in_both_file_formats()
    {
        string[] v4 = ["Icmp: InMsgs InEchos OutEchoReps", "Icmp: 9 7 5", "IcmpMsg: InType8", "IcmpMsg: 7"];
        string[] v6 = ["Ip6InReceives \t9", "Icmp6InEchos  \t7", "Icmp6OutEchoReplies \t5"];

        Assert.Equal(new(7, 5), SnmpCounters.Parse(v4, IpFamily.V4));
        Assert.Equal(new(7, 5), SnmpCounters.Parse(v6, IpFamily.V6));
        Assert.Null(SnmpCounters.Parse(v6, IpFamily.V4));
    }
}
