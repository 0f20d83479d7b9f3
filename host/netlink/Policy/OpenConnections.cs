using IpvlanActors.Netlink.Namespaces;
using IpvlanActors.Netlink.Nftables;

namespace IpvlanActors.Netlink.Policy;

/// <summary>
/// Records a container's open connections in conntrack. Otherwise it takes the sender of the first packet that it sees
/// for the client, and the rules of the wrong direction apply.
/// </summary>
internal static class OpenConnections
{
    /// <summary>ESTABLISHED, FIN_WAIT1, FIN_WAIT2 and CLOSE_WAIT, in which a socket can still carry data.</summary>
    private static readonly string[] OpenStates = ["01", "04", "05", "08"];

    /// <summary>
    /// Returns whether the table is new or has been flushed since the last call for its namespace and endpoint. It adds
    /// an entry that no packet matches, and that therefore disappears only by a flush.
    /// </summary>
    /// <param name="endpoint">Null on the host.</param>
    public static bool WasFlushed(NetlinkSocket socket, EndpointId? endpoint)
    {
        var id = endpoint is { } own ? Convert.FromHexString(own.Value.AsSpan(0, 6)) : [0, 0, 2];
        var (client, server) = (Ip.Parse("127.0.0.1"), Ip.FromNetworkBytes([127, .. id]));
        var marker = new Connection(PortProtocol.Tcp, new(client, 0), new(server, 0));
        if (Conntrack.Create(socket, marker) is null)
            return true;
        Conntrack.Renew(socket, marker);
        return false;
    }

    /// <summary>
    /// Lists the connections of the calling thread's namespace that have one of these local addresses.
    /// </summary>
    /// <exception cref="IOException">The sockets cannot be read.</exception>
    public static List<Connection> Read(IReadOnlySet<Ip> addresses)
    {
        var found = new List<Connection>();
        foreach (var protocol in ProcSockets.Protocols)
        {
            var sockets = ProcSockets.ReadSockets(protocol).ToList();
            var listeners = sockets
                .Where(s => ProcSockets.IsListener(protocol, s.Remote, s.State))
                .ToLookup(s => s.Local.Port, s => s.Local.Address);
            foreach (var (local, remote, state) in sockets)
            {
                if (
                    !OpenStates.Contains(state)
                    || !addresses.Contains(local.Address)
                    || local.Address == remote.Address
                )
                {
                    continue;
                }

                var isServer = listeners[local.Port].Any(a => a.IsUnspecified || a == local.Address);
                found.Add(isServer ? new(protocol, remote, local) : new(protocol, local, remote));
            }
        }

        return found;
    }

    /// <summary>Adds the connections that conntrack lacks. What it has observed itself is more reliable.</summary>
    public static KernelFault? Track(NetlinkSocket socket, IEnumerable<Connection> connections)
    {
        foreach (var connection in connections)
        {
            if (Conntrack.Create(socket, connection) is { Errno: not Errno.EEXIST } failure)
                return failure.ToFault("conntrack -I (module nf_conntrack_netlink)");
        }

        return null;
    }
}
