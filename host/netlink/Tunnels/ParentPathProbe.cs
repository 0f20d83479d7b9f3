using System.Buffers.Binary;
using IpvlanActors.Netlink.Occupancy;

namespace IpvlanActors.Netlink.Tunnels;

/// <summary>
/// Tests the part of a tunnel that only containers use: the qdisc and filters of their parent link. It hands the parent
/// a frame for the remote host's synthetic MAC address, as ipvlan does, with a ping to that host's inner address.
/// </summary>
public static class ParentPathProbe
{
    private const int Rounds = 8;
    private const int FrameBytes = 128;

    /// <summary>The offset of the echo identifier, after the Ethernet, IPv6 and ICMPv6 headers.</summary>
    private const int IdentifierOffset = 14 + 40 + 4;

    private static readonly TimeSpan RoundTime = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// Returns the paths that get no reply although the same ping is answered when it bypasses the parent. A host that
    /// is down or ignores pings is therefore not listed.
    /// </summary>
    /// <param name="paths">The parent link and remote tunnel endpoint of each path to test.</param>
    /// <exception cref="IOException">A packet socket cannot be opened or used.</exception>
    public static async Task<IReadOnlyList<(ObservedLink Parent, Ip Host)>> FindBlocked(
        TunnelEndpoint self,
        ObservedLink bridge,
        IReadOnlyCollection<(ObservedLink Parent, Ip Host)> paths
    )
    {
        var firstId = Random.Shared.Next();
        var pending = paths
            .Union(paths.Select(p => (Parent: bridge, p.Host)))
            .Index()
            .ToDictionary(p => (ushort)(firstId + p.Index), p => p.Item);
        var sockets = new Dictionary<int, PacketSocket>();
        try
        {
            foreach (var link in paths.Select(p => p.Parent.Index).Append(bridge.Index).Distinct())
                sockets[link] = PacketSocket.Open(link, link == bridge.Index ? Packets.ETH_P_IPV6 : (ushort)0);
            for (var round = 0; round < Rounds && pending.Count > 0; round++)
            {
                foreach (var (id, (link, host)) in pending)
                    sockets[link.Index].Send(CreateFrame(self, link, host, id));
                await Task.Delay(RoundTime);
                foreach (var id in ReadReplies(sockets[bridge.Index]))
                    pending.Remove(id);
            }
        }
        finally
        {
            foreach (var socket in sockets.Values)
                socket.CloseInBackground();
        }

        return [.. pending.Values.Where(p => !pending.ContainsValue((bridge, p.Host)))];
    }

    private static byte[] CreateFrame(TunnelEndpoint self, ObservedLink link, Ip host, ushort id)
    {
        var target = TunnelHop.ToInnerAddress(host).Gateway;
        var frame = ProbeFrames.Echo(MacAddresses.ToBytes(link.Mac), self.InnerAddress, target, id);
        TunnelMac.ForHost(host).CopyTo(frame, 0);
        return frame;
    }

    private static IEnumerable<ushort> ReadReplies(PacketSocket socket)
    {
        var frame = new byte[FrameBytes];
        while (socket.Receive(frame) is > 0 and var length)
        {
            if (length >= IdentifierOffset + 2 && ProbeFrames.ParseReply(frame.AsSpan(0, length)) is not null)
                yield return BinaryPrimitives.ReadUInt16BigEndian(frame.AsSpan(IdentifierOffset));
        }
    }
}
