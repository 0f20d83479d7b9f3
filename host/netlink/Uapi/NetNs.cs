using System.Runtime.InteropServices;

namespace IpvlanActors.Netlink.Uapi;

/// <summary>linux/net_namespace.h, and its messages in linux/rtnetlink.h.</summary>
internal static class NetNs
{
    public const ushort RTM_NEWNSID = 88;
    public const ushort RTM_DELNSID = 89;
    public const ushort RTM_GETNSID = 90;

    public const ushort NETNSA_NSID = 1;
    public const ushort NETNSA_FD = 3;
}

[StructLayout(LayoutKind.Sequential)]
internal struct rtgenmsg
{
    public byte rtgen_family;
}
