using System.Buffers.Binary;

namespace IpvlanActors.Netlink.Tunnels;

/// <summary>
/// The synthetic MAC address of a host behind a router: 4a:76 (locally administered) and four bytes that identify the
/// host. That host's VXLAN link uses the same address, or its kernel would treat the frames as addressed to another
/// host.
/// </summary>
internal static class TunnelMac
{
    private const ulong Prefix = 0x4A76_0000_0000;

    public static byte[] ForHost(Ip host) => ToBytes(ForNumber(TunnelHop.GetHostNumber(host)));

    /// <summary>Returns a host's MAC address as a 48-bit number.</summary>
    public static ulong ForNumber(uint host) => Prefix | host;

    public static byte[] ToBytes(ulong mac)
    {
        var bytes = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(bytes, mac);
        return bytes[2..];
    }
}
