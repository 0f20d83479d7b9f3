using IpvlanActors.Netlink.Namespaces;

namespace IpvlanActors.Netlink.Occupancy;

/// <summary>
/// Sends gratuitous ARP and unsolicited neighbour advertisements for links that a container runtime configures. Moving
/// a link resets <c>arp_notify</c> and <c>ndisc_notify</c>, so the kernel does not announce them. Not thread-safe.
/// </summary>
public sealed class AddressAnnouncer : IDisposable
{
    private readonly NetlinkConnection _connection = new();

    /// <summary>
    /// Announces from the parent, which has the same MAC address. This reaches the LAN before the container exists, but
    /// not the other ipvlan links on that parent.
    /// </summary>
    /// <exception cref="IOException">The frames cannot be sent.</exception>
    public void AnnounceFromParent(LinkName parent, IEnumerable<Ip> addresses)
    {
        if (KernelTables.FindLink(_connection.Host, parent)?.Link is { Running: true, Mac.Length: > 0 } link)
            Send(_connection.RunInHost(() => PacketSocket.Open(link.Index, etherType: 0)), link.Mac, addresses);
    }

    /// <summary>Announces those of the addresses that the container's link has.</summary>
    /// <returns>False if the link is not in the namespace, is down, or lacks an address.</returns>
    /// <exception cref="IOException">The namespace cannot be entered, or the frames cannot be sent.</exception>
    public bool AnnounceFromContainer(Sandbox sandbox, string alias, IReadOnlyCollection<Ip> addresses)
    {
        using var netns = NetworkNamespace.Open(sandbox, "announce");
        using var socket = _connection.OpenIn(netns);
        if (KernelTables.Links(socket).Find(l => l.Link.Alias == alias)?.Link is not { Up: true, Running: true } link)
            return false;
        var present = addresses.Intersect(KernelTables.Addresses(socket, link.Index).Select(a => a.Address.Address));
        var announced = present.ToList();
        Send(_connection.RunIn(netns, () => PacketSocket.Open(link.Index, etherType: 0)), link.Mac, announced);
        return announced.Count == addresses.Count;
    }

    public void Dispose() => _connection.Dispose();

    private static void Send(PacketSocket socket, string mac, IEnumerable<Ip> addresses)
    {
        try
        {
            foreach (var address in addresses)
                socket.Send(ProbeFrames.Claim(MacAddresses.ToBytes(mac), address));
        }
        finally
        {
            socket.CloseInBackground();
        }
    }
}
