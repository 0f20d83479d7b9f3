using System.Buffers.Binary;
using IpvlanActors.Netlink.Occupancy;

namespace IpvlanActors.Netlink.Tunnels;

/// <summary>
/// Complements <see cref="ParentPathProbe"/> for filters that match only IPv4. Hosts have no IPv4 address inside the
/// tunnels, so this probe expects no reply. It checks that a frame sent on the parent appears on the tunnel link.
/// </summary>
public static class ParentIpv4Probe
{
    private const int Rounds = 5;
    private const int DestinationOffset = 14 + 16;
    private const int IdentifierOffset = 14 + 20 + 4;

    private static readonly TimeSpan RoundTime = TimeSpan.FromMilliseconds(100);

    /// <summary>Tests one IPv4 route per parent and host, and returns those whose frames miss the tunnel.</summary>
    /// <param name="hosts">The remote tunnel endpoints to test.</param>
    /// <exception cref="IOException">A packet socket cannot be opened or used.</exception>
    public static async Task<IReadOnlyList<(ObservedLink Parent, Ip Host)>> FindBlocked(
        ObservedKernel kernel,
        IReadOnlyCollection<Ip> hosts
    )
    {
        var pending = GetPaths(kernel, hosts).ToList();
        if (pending.Count == 0 || kernel.Link(Ownership.TunnelLink) is not { Up: true } tunnel)
            return [];
        var id = (ushort)Random.Shared.Next();
        var sockets = new Dictionary<int, PacketSocket>();
        try
        {
            // Only a socket for all protocols receives outgoing frames. Its filter excludes most other traffic.
            sockets[tunnel.Index] = PacketSocket.Open(
                tunnel.Index,
                TrafficControl.ETH_P_ALL,
                (IdentifierOffset + 1, (byte)id)
            );
            foreach (var parent in pending.Select(p => p.Parent.Index).Distinct())
                sockets[parent] = PacketSocket.Open(parent, etherType: 0);
            for (var round = 0; round < Rounds && pending.Count > 0; round++)
            {
                foreach (var path in pending)
                    sockets[path.Parent.Index].Send(CreateFrame(path, id));
                await Task.Delay(RoundTime);
                var seen = ReadDestinations(sockets[tunnel.Index], id).ToHashSet();
                pending.RemoveAll(p => seen.Contains(p.Destination));
            }
        }
        finally
        {
            foreach (var socket in sockets.Values)
                socket.CloseInBackground();
        }

        return [.. pending.Select(p => (p.Parent, p.Host))];
    }

    /// <summary>
    /// Uses the network address as the source, so that no container receives a reply. Such a frame would go to
    /// WireGuard in an encrypted network, so those are skipped.
    /// </summary>
    private static IEnumerable<ProbePath> GetPaths(ObservedKernel kernel, IReadOnlyCollection<Ip> hosts) =>
        from route in kernel
            .Routes.Where(r => r is { Table: 0, Destination.Family: IpFamily.V4, Tunnel: { } h } && hosts.Contains(h))
            .Where(r => kernel.Encryption?.FindSubnet(r.Destination.First) is null)
            .DistinctBy(r => (r.Device, r.Tunnel))
        let parent = kernel.Link(route.Device!.Value)
        where parent is { Up: true }
        from subnet in kernel.Tunnels!.Subnets.Keys.Where(s => s.Contains(route.Destination)).Take(1)
        select new ProbePath(parent, route.Tunnel!.Value, subnet.First, route.Destination.First);

    private static byte[] CreateFrame(ProbePath path, ushort id)
    {
        var frame = ProbeFrames.Echo(MacAddresses.ToBytes(path.Parent.Mac), path.Source, path.Destination, id);
        TunnelMac.ForHost(path.Host).CopyTo(frame, 0);
        return frame;
    }

    private static IEnumerable<Ip> ReadDestinations(PacketSocket socket, ushort id)
    {
        var frame = new byte[IdentifierOffset + 2];
        while (socket.Receive(frame) > 0)
        {
            if (BinaryPrimitives.ReadUInt16BigEndian(frame.AsSpan(IdentifierOffset)) == id)
                yield return Ip.FromNetworkBytes(frame.AsSpan(DestinationOffset, 4));
        }
    }

    private sealed record ProbePath(ObservedLink Parent, Ip Host, Ip Source, Ip Destination);
}
