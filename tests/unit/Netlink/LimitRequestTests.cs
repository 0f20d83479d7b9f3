using IpvlanActors.Domain.Kernel;
using IpvlanActors.Netlink.Sockets;
using IpvlanActors.Netlink.Traffic;
using IpvlanActors.Netlink.Wire;
using Xunit;

namespace IpvlanActors.Tests.Unit.Netlink;

/// <summary>Tests the encoding of rate limits. The lab tests cover their effect in the kernel.</summary>
public class LimitRequestTests
{
    private const long Mega = 1_000_000;
    private static readonly RateLimit Limit = new(100 * Mega, 10 * Mega);

    private const string Rate = "03 01 0000 0000 0000 20bcbe00"; // cell_log 3, Ethernet, 12,500,000 bytes a second

    [Fact]
    public void Egress_limit_is_encoded_as_a_tbf_qdisc() =>
        Assert.Equal(
            Hex.Golden(
                $"""
                60000000 2400 0105 07000000 00000000            # NEWQDISC, REQUEST|REPLACE|CREATE
                00 00 0000 05000000 0000d500 ffffffff 00000000  # tcmsg: index 5, handle d5:, parent root
                0800 0100 74626600                              # KIND tbf
                3400 0280                                       # OPTIONS
                2800 0100 {Rate} {new string('0', 24)}          #   PARMS: rate, peakrate
                68890900 84d71700 00000000                      #     limit 625,000 bytes, buffer 0.1 s, mtu
                0800 0600 d0121300                              #   BURST 1,250,000 bytes
                """
            ),
            Hex.Encode((ref w, s) => TbfMessages.Replace(ref w, s, 5, Limit))
        );

    [Fact]
    public void Ingress_limit_is_encoded_as_a_police_filter() =>
        Assert.Equal(
            Hex.Golden(
                $"""
                98040000 2c00 0106 07000000 00000000            # NEWTFILTER, REQUEST|EXCL|CREATE
                00 00 0000 05000000 00000000 f2ffffff 0003d500  # tcmsg: index 5, ingress, pref 213, all protocols
                0d00 0100 6d61746368616c6c00 000000             # KIND matchall
                6404 0280                                       # OPTIONS
                6004 0280                                       #   ACT
                5c04 0180                                       #     the first
                0b00 0100 706f6c69636500 00                     #       KIND police
                4c04 0280                                       #       OPTIONS
                3c00 0100 00000000 02000000 00000000            #         TBF: index, SHOT, limit
                84d71700 ffffff7f {Rate} {new string('0', 24)}  #           burst 0.1 s, mtu, rate, peakrate
                00000000 00000000 00000000                      #           refcnt, bindcnt, capab
                0404 0200 {new string('0', 2048)}               #         RATE: an empty table
                0800 0500 ffffffff                              #         RESULT: continue
                """
            ),
            Hex.Encode((ref w, s) => PoliceMessages.Add(ref w, s, 5, Limit))
        );

    /// <summary>
    /// Parses the encoded request as if it were the reply, because the kernel returns the attributes it received.
    /// </summary>
    [Theory]
    [InlineData(100 * Mega, 10 * Mega)]
    [InlineData(RateLimit.MinRate, Mega)]
    [InlineData(RateLimit.MaxRate, Mega)]
    [InlineData(RateLimit.MaxRate, uint.MaxValue * 8L)]
    [InlineData(123_456_789, 7_654_321)]
    public void Rate_limit_round_trips(long rate, long burst)
    {
        var limit = new RateLimit(rate, burst);
        var qdisc = Read<QdiscReply>((ref w, s) => TbfMessages.Replace(ref w, s, 5, limit), TbfMessages.TryParse);
        Assert.True(limit.Matches(qdisc!.Egress!.Value), $"{qdisc.Egress}");
        var filter = Read<RateLimit>((ref w, s) => PoliceMessages.Add(ref w, s, 5, limit), PoliceMessages.TryParse);
        Assert.True(limit.Matches(filter), $"{filter}");
        Assert.False(limit.Matches(new(rate * 2, burst)));
        Assert.False(limit.Matches(new(rate, burst * 2)));
    }

    private static T? Read<T>(Request request, Parse<T> parse)
    {
        var reader = new NetlinkReader(Convert.FromHexString(Hex.Encode(request)));
        Assert.True(reader.Next(out var message));
        Assert.True(parse(message, out var item));
        return item;
    }
}
