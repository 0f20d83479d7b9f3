using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace IpvlanActors.Ctl.Bgp;

/// <summary>Finds the source address that this host uses to reach a router.</summary>
internal static class BgpSourceResolver
{
    private const int BgpPort = 179;

    /// <summary>Connects a UDP socket, which selects a source address without sending anything.</summary>
    /// <returns>The session, or null if there is no route to the router.</returns>
    public static BgpSession? Resolve(IPAddress router)
    {
        try
        {
            using var socket = new Socket(router.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            socket.Connect(router, BgpPort);
            var local = ((IPEndPoint)socket.LocalEndPoint!).Address;
            return new(router, local, GetSubnet(local));
        }
        catch (SocketException)
        {
            return null;
        }
    }

    private static string GetSubnet(IPAddress address)
    {
        var length = NetworkInterface
            .GetAllNetworkInterfaces()
            .SelectMany(i => i.GetIPProperties().UnicastAddresses)
            .Where(a => a.Address.Equals(address))
            .Select(a => (int?)a.PrefixLength)
            .FirstOrDefault();
        var bytes = address.GetAddressBytes();
        var bits = length ?? bytes.Length * 8;
        for (var i = 0; i < bytes.Length; i++)
            bytes[i] &= (byte)(0xFF00 >> Math.Clamp(bits - (i * 8), 0, 8));
        return $"{new IPAddress(bytes)}/{bits}";
    }
}
