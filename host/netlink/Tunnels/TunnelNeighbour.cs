using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Netlink.Neighbours;
using IpvlanActors.Netlink.Sockets;
using IpvlanActors.Netlink.Uapi;

namespace IpvlanActors.Netlink.Tunnels;

/// <summary>A neighbour table entry for a host behind a router.</summary>
/// <param name="Number">The remote host's 32-bit identifier, from <see cref="TunnelHop.GetHostNumber"/>.</param>
internal readonly record struct TunnelNeighbour(int Link, Ip Gateway, uint Number)
{
    public static IEnumerable<TunnelNeighbour> ReadAll(NetlinkSocket socket) =>
        from entry in socket.Dump<NeighbourReply>("ip neigh show", NeighbourMessages.Dump, NeighbourMessages.TryParse)
        where entry.Nud == Neigh.NUD_PERMANENT
        let number = TunnelMac.GetHostNumber(entry.Mac)
        where number is not null
        select new TunnelNeighbour(entry.LinkIndex, entry.Address, number.Value);
}
