using System.Runtime.InteropServices;

namespace IpvlanActors.Netlink.Uapi;

/// <summary>linux/if_ether.h, and the parts of linux/filter.h needed for a small BPF filter.</summary>
internal static class Packets
{
    public const int AF_PACKET = 17;
    public const int SO_ATTACH_FILTER = 26;
    public const byte PACKET_HOST = 0;
    public const byte PACKET_OUTGOING = 4;

    public const ushort ETH_P_IP = 0x0800;
    public const ushort ETH_P_ARP = 0x0806;
    public const ushort ETH_P_IPV6 = 0x86DD;
}

/// <summary>Builds the instructions of a classic BPF program (linux/bpf_common.h).</summary>
internal static class Bpf
{
    public static sock_filter LoadByte(uint offset) => new() { code = 0x30, k = offset };

    public static sock_filter LoadHalfWord(uint offset) => new() { code = 0x28, k = offset };

    /// <summary>Loads the length of the IPv4 header at this offset into the index register.</summary>
    public static sock_filter LoadHeaderLength(uint offset) => new() { code = 0xB1, k = offset };

    public static sock_filter LoadIndexedHalfWord(uint offset) => new() { code = 0x48, k = offset };

    /// <summary>Skips instructions unless the loaded value is the given one.</summary>
    public static sock_filter SkipUnless(uint value, byte count) =>
        new()
        {
            code = 0x15,
            jf = count,
            k = value,
        };

    /// <param name="length">The number of bytes to accept, or 0 to drop the packet.</param>
    public static sock_filter Return(uint length) => new() { code = 0x06, k = length };
}

[StructLayout(LayoutKind.Sequential)]
internal struct sock_filter
{
    public ushort code;
    public byte jt;
    public byte jf;
    public uint k;
}

[StructLayout(LayoutKind.Sequential)]
internal unsafe struct sock_fprog
{
    public ushort len;
    public sock_filter* filter;
}
