using System.Collections.Immutable;
using System.Net.Sockets;
using IpvlanActors.Netlink.Icmp;
using IpvlanActors.Netlink.Namespaces;
using IpvlanActors.Netlink.Serving;
using static Tmds.Linux.LibC;

namespace IpvlanActors.Netlink.Dns;

/// <param name="Endpoint">The link's endpoint, or null if it is not ipvland's.</param>
public sealed record ContainerLink(LinkName Name, EndpointId? Endpoint, bool HasDefaultRoute);

/// <summary>
/// Creates sockets in a container's network namespace, which it keeps alive until it is disposed. Thread-safe. Its
/// methods throw <see cref="IOException"/> or <see cref="SocketException"/> if the kernel refuses, and
/// <see cref="ObjectDisposedException"/> after disposal.
/// </summary>
public sealed class ContainerSockets : IDisposable
{
    /// <summary>The packet mark that exempts relayed queries from being captured again.</summary>
    internal const uint RelayMark = Ownership.RouteProtocol;

    private const short IFF_UP = 1;

    // struct ifreq: a 16-byte name, followed by a union that starts with the flags.
    private const int InterfaceRequestSize = 40;
    private const int FlagsOffset = 16;

    private readonly NetworkNamespace _container;
    private readonly NetworkNamespace _host;

    internal ContainerSockets(NetworkNamespace container, NetworkNamespace host) =>
        (_container, _host) = (container, host);

    /// <summary>Creates an unbound UDP socket and TCP socket.</summary>
    public (Socket Udp, Socket Tcp) CreateListeners(IpFamily family)
    {
        var udp = Create(family, SOCK_DGRAM);
        try
        {
            return (udp, Create(family, SOCK_STREAM));
        }
        catch
        {
            udp.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Brings lo up, which assigns 127.0.0.0/8. In a namespace without any address, the kernel accepts a bind but
    /// treats the address as a broadcast address, and replies from another one.
    /// </summary>
    public unsafe void SetLoopbackUp()
    {
        using var socket = Create(IpFamily.V4, SOCK_DGRAM);
        var request = stackalloc byte[InterfaceRequestSize];
        "lo\0"u8.CopyTo(new(request, InterfaceRequestSize));
        if (ioctl((int)socket.Handle, SIOCGIFFLAGS, request) != 0)
            throw NetlinkException.FromErrno("ip link show lo");
        *(short*)(request + FlagsOffset) |= IFF_UP;
        if (ioctl((int)socket.Handle, SIOCSIFFLAGS, request) != 0)
            throw NetlinkException.FromErrno("ip link set lo up");
    }

    /// <summary>Creates a TCP socket whose connection is not captured.</summary>
    public Socket CreateTcpRelay(IpFamily family) => Mark(Create(family, SOCK_STREAM));

    /// <summary>Creates a UDP socket whose queries are not captured. Call it on a dedicated thread only.</summary>
    public unsafe RelaySocket CreateUdpRelay(IpFamily family)
    {
        var (descriptor, mark) = (CreateOnThisThread(family, SOCK_DGRAM, 0), RelayMark);
        if (setsockopt(descriptor, SOL_SOCKET, SO_MARK, &mark, sizeof(uint)) == 0)
            return new(descriptor, family);
        var failure = NetlinkException.FromErrno("setsockopt(SO_MARK)");
        _ = close(descriptor);
        throw failure;
    }

    /// <summary>Tells a UDP client that a listener's port is closed. Call it on a dedicated thread only.</summary>
    public void SendPortUnreachable(SocketEnd listener, SocketEnd client)
    {
        var family = listener.Address.Family;
        using var raw = Wrap(
            CreateOnThisThread(family, SOCK_RAW, family == IpFamily.V4 ? IPPROTO_ICMP : IPPROTO_ICMPV6)
        );
        raw.Bind((listener with { Port = 0 }).ToEndPoint());
        raw.SendTo(PortUnreachable.Create(client, listener), (client with { Port = 0 }).ToEndPoint());
    }

    /// <summary>Lists the links that are up, except for lo.</summary>
    public ImmutableArray<ContainerLink> ReadLinks()
    {
        using var routing = OpenNetlink(Nl.NETLINK_ROUTE);
        var defaults = KernelTables.Routes(routing).Where(r => r.Route.IsDefault).Select(r => r.LinkIndex).ToList();
        return
        [
            .. from link in KernelTables.Links(routing).Select(l => l.Link)
            where link is { Up: true, IsLoopback: false }
            select new ContainerLink(link.Name, GetEndpoint(link), defaults.Contains(link.Index)),
        ];

        static EndpointId? GetEndpoint(ObservedLink link) =>
            Ownership.IsSlaveAlias(link.Alias, out _, out var endpoint) ? endpoint : null;
    }

    public void Dispose() => _container.Dispose();

    internal NetlinkSocket OpenNetlink(int protocol)
    {
        using var container = new HandleReference(_container);
        return NamespaceSwitch.Run(_container, () => NetlinkSocket.Open(protocol: protocol));
    }

    private static Socket Mark(Socket socket)
    {
        try
        {
            socket.SetRawSocketOption(SOL_SOCKET, SO_MARK, BitConverter.GetBytes(RelayMark));
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Wraps a descriptor outside the namespace, because the Socket class may start threads.</summary>
    private static Socket Wrap(int descriptor) => new(new SafeSocketHandle(descriptor, ownsHandle: true));

    private static int CheckCreated(int descriptor, int error) =>
        descriptor >= 0 ? descriptor : throw new NetlinkException(Errno.Fault(error, "socket"));

    private Socket Create(IpFamily family, int type)
    {
        using var container = new HandleReference(_container);
        var (descriptor, error) = NamespaceSwitch.Run(_container, () =>
            (socket((int)family, type | SOCK_CLOEXEC, 0), errno)
        );
        return Wrap(CheckCreated(descriptor, error));
    }

    /// <summary>
    /// Enters the namespace for one system call, without the checks of <see cref="NamespaceSwitch"/>. A pool thread
    /// must not do this, because it would run unrelated work in the container if it failed to switch back.
    /// </summary>
    private int CreateOnThisThread(IpFamily family, int type, int protocol)
    {
        using var container = new HandleReference(_container);
        using var host = new HandleReference(_host);
        if (setns(_container.Fd, CLONE_NEWNET) != 0)
            throw NetlinkException.FromErrno($"setns {_container.Path}");
        var (descriptor, error) = (socket((int)family, type | SOCK_CLOEXEC, protocol), errno);
        if (setns(_host.Fd, CLONE_NEWNET) == 0)
            return CheckCreated(descriptor, error);
        var failure = NetlinkException.FromErrno("setns to the host namespace");
        _ = close(descriptor);
        throw failure;
    }
}
