using IpvlanActors.Domain.Nat;
using IpvlanActors.Netlink.Neighbours;
using IpvlanActors.Netlink.Occupancy;

namespace IpvlanActors.Netlink.Nat;

/// <summary>Reads and writes the permanent neighbour entries of gateway links.</summary>
internal sealed class GatewayNeighbours(NetlinkConnection connection) : IDisposable
{
    /// <summary>The socket of the last announcement. Closing one waits for RCU, so it is reused.</summary>
    private (int Link, PacketSocket Socket)? _announcer;

    public IEnumerable<GatewayNeighbour> Read(List<ObservedLink> links)
    {
        var networks = links
            .Where(PrivateLink.IsGateway)
            .ToDictionary(l => l.Index, l => PrivateLink.GetNetwork(l)!.Value);
        return networks.Count == 0
            ? []
            : from entry in Dump(NeighbourMessages.Dump)
                .Where(e => e.Nud == Neigh.NUD_PERMANENT)
                .Concat(Dump(NeighbourMessages.DumpProxies))
            where networks.ContainsKey(entry.LinkIndex)
            select new GatewayNeighbour(
                networks[entry.LinkIndex],
                entry.Address,
                entry.Mac == 0 ? null : Format(entry.Mac)
            );

        List<NeighbourReply> Dump(Request request) =>
            connection.Host.Dump<NeighbourReply>("ip neigh show", request, NeighbourMessages.TryParse);
    }

    public KernelFault? Set(SetGatewayNeighbour op)
    {
        var (index, (_, address, mac)) = (connection.IndexOf(op.Neighbour.Link), op.Neighbour);
        if (index == 0)
            return Errno.Fault(Errno.ENODEV, op.ToString(), $"link {op.Neighbour.Link} not found");
        if (mac is null)
        {
            return Execute(op, (ref writer, sequence) =>
                NeighbourMessages.AddProxy(ref writer, sequence, index, address)
            );
        }
        if (address.IsV6) // There usually is no proxy entry, so the result does not matter.
            Execute(op, (ref writer, sequence) => NeighbourMessages.DeleteProxy(ref writer, sequence, index, address));
        Announce(index, address, mac);
        var bytes = MacAddresses.ToBytes(mac);
        return Execute(op, (ref writer, sequence) =>
            NeighbourMessages.SetPermanent(ref writer, sequence, index, address, bytes)
        );
    }

    public KernelFault? Delete(DeleteGatewayNeighbour op)
    {
        var (index, (network, address, mac)) = (connection.IndexOf(op.Neighbour.Link), op.Neighbour);
        if (index == 0)
            return null;
        if (mac is null)
        {
            return Execute(op, (ref writer, sequence) =>
                NeighbourMessages.DeleteProxy(ref writer, sequence, index, address)
            );
        }
        Announce(index, address, PrivateLink.GetGatewayMac(network));
        return Execute(op, (ref writer, sequence) => NeighbourMessages.Delete(ref writer, sequence, index, address));
    }

    public void Dispose()
    {
        _announcer?.Socket.CloseInBackground();
        _announcer = null;
    }

    private static string Format(ulong mac) =>
        MacAddresses.Format(Enumerable.Range(0, MacAddresses.Length).Reverse().Select(n => (byte)(mac >> (8 * n))));

    private KernelFault? Execute(KernelOp op, Request request) =>
        connection.Host.Execute(request)?.ToFault(op.ToString());

    /// <summary>Updates the entries that the containers already have for the address.</summary>
    private void Announce(int index, Ip address, string mac)
    {
        try
        {
            if (_announcer?.Link != index)
            {
                Dispose();
                _announcer = (index, connection.RunInHost(() => PacketSocket.Open(index, etherType: 0)));
            }

            _announcer!.Value.Socket.Send(ProbeFrames.Claim(MacAddresses.ToBytes(mac), address));
        }
        catch (NetlinkException)
        {
            // The link is down, or the daemon lacks CAP_NET_RAW. Outdated entries then expire within a minute.
            Dispose();
        }
    }
}
