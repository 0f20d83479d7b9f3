using System.Runtime.InteropServices;

namespace IpvlanActors.Netlink.Uapi;

/// <summary>linux/if_addr.h.</summary>
internal static class IfAddr
{
    public const ushort IFA_ADDRESS = 1;
    public const ushort IFA_LOCAL = 2;
    public const ushort IFA_BROADCAST = 4;
    public const ushort IFA_CACHEINFO = 6;
    public const ushort IFA_FLAGS = 8;
    public const ushort IFA_RT_PRIORITY = 9;
    public const ushort IFA_TARGET_NETNSID = 10;
    public const ushort IFA_PROTO = 11;
    public const byte RTPROT_KEEPALIVED = 18;

    /// <summary>A secondary IPv4 address or, as IFA_F_TEMPORARY, an IPv6 privacy address.</summary>
    public const byte IFA_F_SECONDARY = 0x1;

    /// <summary>The address's preferred lifetime has expired.</summary>
    public const byte IFA_F_DEPRECATED = 0x20;

    /// <summary>
    /// Skips duplicate address detection. The address is usable immediately, and we must ensure that it is unique.
    /// </summary>
    public const byte IFA_F_NODAD = 0x2;

    public const byte IFA_F_DADFAILED = 0x8;

    /// <summary>Duplicate address detection is still running or has failed.</summary>
    public const byte IFA_F_TENTATIVE = 0x40;

    /// <summary>The address has an unlimited lifetime.</summary>
    public const byte IFA_F_PERMANENT = 0x80;

    public const uint IFA_F_NOPREFIXROUTE = 0x200;
}

[StructLayout(LayoutKind.Sequential)]
internal struct ifaddrmsg
{
    public byte ifa_family;
    public byte ifa_prefixlen;
    public byte ifa_flags;
    public byte ifa_scope;
    public uint ifa_index;
}
