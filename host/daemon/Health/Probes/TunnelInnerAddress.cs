using System.Net;
using System.Net.Sockets;

namespace IpvlanActors.Daemon.Health.Probes;

/// <summary>The address that each host has inside the VXLAN overlay, used to probe whether a tunnel works.</summary>
internal static class TunnelInnerAddress
{
    /// <returns>The host's IP address and port inside the tunnels, or null if there are no tunnels.</returns>
    public static IPEndPoint? GetEndpoint(TunnelEndpoint host) =>
        IPAddress.TryParse($"{host.InnerAddress}%{Ownership.TunnelBridge}", out var address) && address.ScopeId > 0
            ? new(address, host.Port)
            : null;

    /// <summary>Returns whether this host has its inner tunnel address, which requires IPv6.</summary>
    public static bool IsAssigned(TunnelEndpoint self)
    {
        if (GetEndpoint(self) is not { } inside)
            return false;
        try
        {
            using var socket = new Socket(AddressFamily.InterNetworkV6, SocketType.Dgram, ProtocolType.Udp);
            socket.Bind(new IPEndPoint(inside.Address, 0));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
