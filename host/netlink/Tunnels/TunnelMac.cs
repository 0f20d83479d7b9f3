using System.Buffers.Binary;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;

namespace IpvlanActors.Netlink.Tunnels;

/// <summary>
/// The synthetic MAC address of a host behind a router: 4a:76 (locally administered) and four bytes that identify the
/// host. That host's VXLAN link uses the same address, or its kernel would treat the frames as addressed to another
/// host.
/// </summary>
internal static class TunnelMac
{
    public static ReadOnlySpan<byte> Prefix => [0x4A, 0x76, 0, 0, 0, 0];

    public static ReadOnlySpan<byte> PrefixMask => [0xFF, 0xFF, 0, 0, 0, 0];

    public static byte[] ForHost(Ip host)
    {
        var mac = Prefix.ToArray();
        BinaryPrimitives.WriteUInt32BigEndian(mac.AsSpan(2), TunnelHop.GetHostNumber(host));
        return mac;
    }

    /// <param name="mac">The MAC address as a 48-bit number.</param>
    /// <returns>The last four bytes, which identify the host, or null if this is not a tunnel MAC address.</returns>
    public static uint? GetHostNumber(ulong mac) => mac >> 32 == 0x4A76 ? (uint)mac : null;
}
