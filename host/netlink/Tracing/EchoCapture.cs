using IpvlanActors.Domain.Tracing;
using IpvlanActors.Netlink.Occupancy;

namespace IpvlanActors.Netlink.Tracing;

/// <summary>
/// Captures the headers of one probe's echo packets on the links of a namespace. A packet socket sees incoming packets
/// before any filter and outgoing packets after all filters, which separates a host's firewall from the network.
/// </summary>
internal sealed class EchoCapture(PacketSocket socket, bool isV6, DropTracer? tracer) : IProbeCapture
{
    /// <summary>SKF_AD_OFF + SKF_AD_PROTOCOL in linux/filter.h.</summary>
    private const uint EtherTypeOffset = 0xFFFF_F000;

    /// <summary>SKF_AD_OFF + SKF_AD_IFINDEX. A load of any size returns the whole index.</summary>
    private const uint LinkOffset = 0xFFFF_F008;
    private const int SnapLength = 48;

    /// <summary>Ends a read even if matching packets keep arriving.</summary>
    private const int MaxPackets = 1000;

    /// <summary>Starts a capture in the calling thread's namespace, or returns null if that is not permitted.</summary>
    /// <param name="ignoredLinks">The indexes of the links that do not lead to other machines.</param>
    /// <param name="tracer">The tracer of the same probe, which this method takes over, or null.</param>
    public static EchoCapture? TryStart(IpFamily family, ushort echoId, int[] ignoredLinks, DropTracer? tracer)
    {
        // Accepts only ICMP packets of the capture's family that carry the echo identifier.
        var isV6 = family == IpFamily.V6;
        sock_filter[] filter =
        [
            Bpf.LoadHalfWord(LinkOffset),
            .. ignoredLinks.SelectMany(index => new[] { Bpf.SkipUnless((uint)index, 1), Bpf.Return(0) }),
            Bpf.LoadHalfWord(EtherTypeOffset),
            Bpf.SkipUnless(isV6 ? Packets.ETH_P_IPV6 : Packets.ETH_P_IP, 5),
            Bpf.LoadByte(isV6 ? 6u : 9u), // next header, protocol
            Bpf.SkipUnless(isV6 ? 58u : 1u, 3),
            Bpf.LoadHalfWord((uint)GetIcmpOffset(isV6) + 4),
            Bpf.SkipUnless(echoId, 1),
            Bpf.Return(SnapLength),
            Bpf.Return(0),
        ];
        try
        {
            var socket = PacketSocket.OpenFiltered(0, TrafficControl.ETH_P_ALL, filter, hasLinkHeader: false);
            return new(socket, isV6, tracer);
        }
        catch (NetlinkException)
        {
            tracer?.Dispose();
            return null;
        }
    }

    public Sightings Read()
    {
        var (seen, packet, icmp) = (Sightings.None, new byte[SnapLength], GetIcmpOffset(isV6));
        for (var count = 0; count < MaxPackets && socket.Receive(packet, out var isOutgoing) > icmp; count++)
        {
            seen |= (isV6, packet[icmp]) switch
            {
                (false, 8) or (true, 128) => isOutgoing ? Sightings.RequestOut : Sightings.RequestIn,
                (false, 0) or (true, 129) => isOutgoing ? Sightings.ReplyOut : Sightings.ReplyIn,
                _ => Sightings.None,
            };
        }

        return seen;
    }

    public string FindDrop() => tracer?.FindDrop() ?? "";

    public void Dispose()
    {
        tracer?.Dispose();
        socket.Dispose();
    }

    /// <summary>Returns the offset of the ICMP header. Probes have no IP options or extension headers.</summary>
    private static int GetIcmpOffset(bool isV6) => isV6 ? 40 : 20;
}
