using System.Net;
using System.Net.Sockets;
using System.Text;
using IpvlanActors.Netlink.Namespaces;
using Tmds.Linux;

namespace IpvlanActors.Netlink.Dhcp;

/// <summary>
/// Delivers messages to the DHCP servers on a parent's own side of the wire: on the host, or behind a link in a
/// container. A frame that is sent on the parent reaches neither. The kernel does loop a UDP broadcast back to the
/// namespace that sends it, so each message is broadcast from the server's own namespace and link.
/// </summary>
internal sealed class LocalDhcpServers(NetlinkConnection connection, ObservedLink parent)
{
    private const int ServerPort = 67;

    /// <summary>Lets a batch of renewals share one search, while a retry finds a new server.</summary>
    private const int SearchLifetimeMilliseconds = 500;

    private static readonly string[] SocketTables = ["/proc/thread-self/net/udp", "/proc/thread-self/net/udp6"];

    private readonly Sandbox _host = connection.HostIdentity;
    private List<(Sandbox Sandbox, LinkName Link)> _servers = [];
    private long _searchExpiresAt;

    /// <returns>Whether a server was found.</returns>
    public bool Send(byte[] message)
    {
        if (Environment.TickCount64 >= _searchExpiresAt)
        {
            _servers =
            [
                .. from entry in NamespaceEnumerator.GetPaths()
                let sandbox = new Sandbox(entry.Value, entry.Key, NetworkNamespace.BootId)
                from link in TryWithNamespace(sandbox, FindServerLinks) ?? []
                select (sandbox, link),
            ];
            _searchExpiresAt = Environment.TickCount64 + SearchLifetimeMilliseconds;
        }

        foreach (var (sandbox, link) in _servers)
            TryWithNamespace(sandbox, netns => connection.RunIn(netns, () => Broadcast(link, message)));
        return _servers.Count > 0;
    }

    /// <summary>Returns the namespace's links on the parent, or none unless the server port is bound there.</summary>
    private List<LinkName> FindServerLinks(NetworkNamespace netns)
    {
        if (!connection.RunIn(netns, IsServerPortBound))
            return [];
        if (netns.Inode == _host.Inode)
            return [parent.Name];

        // Link indexes are unique only within a namespace, so the parent's namespace must match too.
        using var socket = connection.OpenIn(netns);
        var links = KernelTables.Links(socket);
        return connection.GetHostNsid(socket) is { } host
            ?
            [
                .. from link in links
                where link.Link is { Kind: "ipvlan" or "macvlan", Up: true } && link.Link.ParentIndex == parent.Index
                where link.ParentNamespace == host
                select link.Link.Name,
            ]
            : [];
    }

    /// <summary>A server that receives with a packet socket binds the port too, to prevent ICMP errors.</summary>
    private static bool IsServerPortBound() =>
        SocketTables
            .Where(File.Exists)
            .SelectMany(File.ReadLines)
            .Any(line =>
                line.Split(' ', 3, StringSplitOptions.RemoveEmptyEntries) is [_, var local, _]
                && local.EndsWith($":{ServerPort:X4}", StringComparison.Ordinal)
            );

    private static int Broadcast(LinkName link, byte[] message)
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
        (socket.EnableBroadcast, socket.Blocking) = (true, false);
        socket.SetRawSocketOption(LibC.SOL_SOCKET, LibC.SO_BINDTODEVICE, Encoding.UTF8.GetBytes(link.Value));
        return socket.SendTo(message, new IPEndPoint(IPAddress.Broadcast, ServerPort));
    }

    /// <summary>
    /// Returns the default value if the container is gone or cannot send, or if the daemon is stopping. The exchange
    /// continues, because another server may respond.
    /// </summary>
    private static T? TryWithNamespace<T>(Sandbox sandbox, Func<NetworkNamespace, T> work)
    {
        try
        {
            using var netns = NetworkNamespace.Open(sandbox, "find a DHCP server");
            return work(netns);
        }
        catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException)
        {
            return default;
        }
    }
}
