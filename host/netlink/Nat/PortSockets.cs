using System.Net;
using System.Net.Sockets;
using IpvlanActors.Domain.Nat;
using static Tmds.Linux.LibC;

namespace IpvlanActors.Netlink.Nat;

/// <summary>
/// Keeps the daemon's sockets on published ports: a <see cref="PortRelay"/> for each of <see cref="NatRules.Relays"/>,
/// and a bound socket for each of <see cref="NatRules.Reserved"/>.
/// </summary>
internal sealed class PortSockets(NetlinkConnection connection)
{
    private readonly Dictionary<PortForward, IDisposable> _relays = [];
    private readonly Dictionary<PublishedPort, IDisposable> _reserved = [];

    /// <param name="rules">The rules, or null to close all sockets.</param>
    public void Set(NatRules? rules)
    {
        var (relays, reserved) = (rules?.Relays ?? [], rules?.Reserved ?? []);

        // A port can change from one kind to the other.
        Close(_relays, relays);
        Close(_reserved, reserved);
        Open(_relays, relays, forward => PortRelay.Start(Bind(forward.Port, PortRelay.Prepare), forward));
        Open(_reserved, reserved, port => Bind(port, Reserve));
    }

    private static void Close<T>(Dictionary<T, IDisposable> open, ValueList<T> desired)
        where T : notnull
    {
        foreach (var surplus in open.Keys.Except(desired).ToList())
        {
            open[surplus].Dispose();
            open.Remove(surplus);
        }
    }

    private static void Open<T>(Dictionary<T, IDisposable> open, ValueList<T> desired, Func<T, IDisposable> create)
        where T : notnull
    {
        foreach (var missing in desired.Where(key => !open.ContainsKey(key)))
        {
            try
            {
                open.Add(missing, create(missing));
            }
            catch (SocketException)
            {
                // The host lacks IPv6, or another program has the port. The next call retries.
            }
        }
    }

    /// <summary>
    /// Keeps other sockets from the port. This one does not listen, so a connection that the kernel does not translate
    /// is still refused. .NET binds with SO_REUSEADDR, which would let a server listen beside it.
    /// </summary>
    private static void Reserve(Socket socket)
    {
        socket.SetRawSocketOption(SOL_SOCKET, SO_REUSEADDR, BitConverter.GetBytes(0));
        socket.ReceiveBufferSize = 0;
    }

    /// <summary>Binds a socket on the host. The address may appear later.</summary>
    private Socket Bind(PublishedPort port, Action<Socket> prepare)
    {
        var address = port.HostAddress!.Value.ToIPAddress();
        var type = port.Protocol == PortProtocol.Tcp ? SocketType.Stream : SocketType.Dgram;
        var socket = connection.RunInHost(() => new Socket(address.AddressFamily, type, (ProtocolType)port.Protocol));
        try
        {
            socket.SetRawSocketOption(IPPROTO_IP, IP_FREEBIND, BitConverter.GetBytes(1)); // also applies to IPv6
            socket.Bind(new IPEndPoint(address, port.HostPort));
            prepare(socket);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
