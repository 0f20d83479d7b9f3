using IpvlanActors.Netlink.Neighbours;

namespace IpvlanActors.Netlink.Tunnels;

/// <summary>A neighbour table entry for a host behind a router.</summary>
/// <param name="Number">The remote host's 32-bit identifier, from <see cref="TunnelHop.GetHostNumber"/>.</param>
internal readonly record struct TunnelNeighbour(int Link, Ip Gateway, uint Number)
{
    public static IEnumerable<TunnelNeighbour> ReadAll(NetlinkSocket socket) =>
        socket
            .Dump<NeighbourReply>("ip neigh show", NeighbourMessages.Dump, NeighbourMessages.TryParse)
            .Select(From)
            .OfType<TunnelNeighbour>();

    /// <summary>
    /// Returns the entry if it is ours, or null. Our MAC addresses repeat the last four bytes of the gateway address,
    /// or are the host that it stands for, which tells them from static entries for real machines with the same prefix.
    /// </summary>
    public static TunnelNeighbour? From(NeighbourReply entry) =>
        entry.Nud == Neigh.NUD_PERMANENT
        && entry.Mac == TunnelMac.ForNumber((uint)entry.Mac)
        && (
            (uint)entry.Mac == (uint)entry.Address.Low
            || entry.Address == TunnelHop.GetNeighbourGateway((uint)entry.Mac)
        )
            ? new(entry.LinkIndex, entry.Address, (uint)entry.Mac)
            : null;
}
