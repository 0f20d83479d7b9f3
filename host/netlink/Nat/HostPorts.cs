using System.Net;
using System.Net.Sockets;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Netlink.Namespaces;

namespace IpvlanActors.Netlink.Nat;

/// <summary>Detects sockets in the calling thread's namespace whose traffic a published port would divert.</summary>
internal static class HostPorts
{
    public static PublishedPort? FindBound(PortList ports)
    {
        // Of a range, only the ports that have a listener are tested.
        var merged = PublishedPort.Merge(ports.All);
        var listeners = merged.Exists(p => p.Following > 0) ? ProcSockets.ReadListeners() : [];
        return merged
            .SelectMany(p =>
                p.Following == 0
                    ? [p]
                    : listeners
                        .Where(l => l.Protocol == p.Protocol && p.Contains(l.Local.Port))
                        .Select(l => p.At(l.Local.Port))
            )
            .Where(p => GetAddresses(p).Any(a => IsBound(p, a)))
            .Cast<PublishedPort?>()
            .FirstOrDefault();
    }

    private static IPAddress[] GetAddresses(PublishedPort port) =>
        port.HostAddress is Ip address ? [IPAddress.Parse(address.ToString())] : [IPAddress.Any, IPAddress.IPv6Any];

    private static bool IsBound(PublishedPort port, IPAddress address)
    {
        try
        {
            var type = port.Protocol == PortProtocol.Tcp ? SocketType.Stream : SocketType.Dgram;
            using var socket = new Socket(address.AddressFamily, type, (ProtocolType)port.Protocol);
            socket.Bind(new IPEndPoint(address, port.HostPort));
            return false;
        }
        catch (SocketException e)
        {
            // Other errors mean that the host lacks IPv6, or does not have the address yet.
            return e.SocketErrorCode == SocketError.AddressAlreadyInUse;
        }
    }
}
