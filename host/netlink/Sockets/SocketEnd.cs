using System.Net;

namespace IpvlanActors.Netlink.Sockets;

/// <summary>An address and a port. Unlike <see cref="IPEndPoint"/>, it needs no allocation.</summary>
public readonly record struct SocketEnd(Ip Address, ushort Port)
{
    public static SocketEnd From(IPEndPoint end) =>
        new(Ip.FromNetworkBytes(end.Address.GetAddressBytes()), (ushort)end.Port);

    public IPEndPoint ToEndPoint() => new(Address.ToIPAddress(), Port);
}
