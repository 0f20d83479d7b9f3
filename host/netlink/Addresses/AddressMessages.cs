using System.Runtime.InteropServices;

namespace IpvlanActors.Netlink.Addresses;

/// <summary>Encodes and parses RTM_*ADDR messages.</summary>
internal static class AddressMessages
{
    public static void Add(ref NetlinkWriter writer, uint sequence, int index, InterfaceAddress address)
    {
        writer.Begin(Rtnetlink.RTM_NEWADDR, Nl.NLM_F_CREATE | Nl.NLM_F_EXCL, sequence);
        writer.Header(
            new ifaddrmsg
            {
                ifa_family = (byte)address.Address.Family,
                ifa_prefixlen = (byte)address.PrefixLength,
                ifa_flags = address.Address.IsV6 ? IfAddr.IFA_F_NODAD : (byte)0,
                ifa_index = (uint)index,
            }
        );
        writer.Address(IfAddr.IFA_LOCAL, address.Address);
        writer.Address(IfAddr.IFA_ADDRESS, address.Address);
        if (GetBroadcast(address) is { } broadcast)
            writer.Address(IfAddr.IFA_BROADCAST, broadcast);
        writer.End();
    }

    public static void AddService(ref NetlinkWriter writer, uint sequence, int index, Ip address) =>
        AddDeprecated(ref writer, sequence, index, address, Ownership.ServiceMetric);

    /// <summary>Adds a single address. It is deprecated from the start, so that IPv6 never selects it.</summary>
    /// <param name="metric">A metric that marks the address, or 0.</param>
    public static void AddDeprecated(ref NetlinkWriter writer, uint sequence, int index, Ip address, uint metric = 0)
    {
        writer.Begin(Rtnetlink.RTM_NEWADDR, Nl.NLM_F_CREATE | Nl.NLM_F_EXCL, sequence);
        writer.Header(
            new ifaddrmsg
            {
                ifa_family = (byte)address.Family,
                ifa_prefixlen = (byte)address.BitWidth,
                ifa_index = (uint)index,
            }
        );
        writer.Address(IfAddr.IFA_LOCAL, address);
        writer.Address(IfAddr.IFA_ADDRESS, address);
        writer.U32(IfAddr.IFA_FLAGS, IfAddr.IFA_F_NOPREFIXROUTE | (address.IsV6 ? IfAddr.IFA_F_NODAD : 0u));
        writer.U32(IfAddr.IFA_RT_PRIORITY, metric);
        // struct ifa_cacheinfo: the preferred and valid lifetimes, and two timestamps.
        ReadOnlySpan<uint> lifetimes = [0, uint.MaxValue, 0, 0];
        writer.Bytes(IfAddr.IFA_CACHEINFO, MemoryMarshal.AsBytes(lifetimes));
        writer.End();
    }

    public static void Delete(ref NetlinkWriter writer, uint sequence, int index, InterfaceAddress address)
    {
        writer.Begin(Rtnetlink.RTM_DELADDR, 0, sequence);
        writer.Header(
            new ifaddrmsg
            {
                ifa_family = (byte)address.Address.Family,
                ifa_prefixlen = (byte)address.PrefixLength,
                ifa_index = (uint)index,
            }
        );
        writer.Address(IfAddr.IFA_LOCAL, address.Address);
        writer.End();
    }

    /// <param name="index">The link to filter by (needs NETLINK_GET_STRICT_CHK), or 0 for all links.</param>
    public static void Dump(ref NetlinkWriter writer, uint sequence, int index)
    {
        writer.Begin(Rtnetlink.RTM_GETADDR, Nl.NLM_F_DUMP, sequence);
        writer.Header(new ifaddrmsg { ifa_index = (uint)index });
        writer.End();
    }

    public static bool TryParse(NetlinkMessage message, out ObservedAddress address)
    {
        address = null!;
        if (message.Type != Rtnetlink.RTM_NEWADDR || !message.TryReadHeader(out ifaddrmsg header, out var attributes))
            return false;
        Ip? local = null,
            peer = null;
        var (isService, isFromKeepalived) = (false, false);
        while (attributes.Next(out var attribute))
        {
            if (attribute.Type == IfAddr.IFA_LOCAL)
                local = attribute.Address;
            else if (attribute.Type == IfAddr.IFA_ADDRESS)
                peer = attribute.Address;
            else if (attribute.Type == IfAddr.IFA_RT_PRIORITY)
                isService = attribute.I32 == Ownership.ServiceMetric;
            else if (attribute.Type == IfAddr.IFA_PROTO)
                isFromKeepalived = attribute.Value is [IfAddr.RTPROT_KEEPALIVED];
        }

        // IFA_ADDRESS is the peer on a point-to-point link. An IPv6 address without a peer has no IFA_LOCAL.
        if ((local ?? peer) is not { } ip || header.ifa_prefixlen > ip.BitWidth)
            return false;
        address = new((int)header.ifa_index, new(ip, header.ifa_prefixlen))
        {
            Tentative = (header.ifa_flags & IfAddr.IFA_F_TENTATIVE) != 0,
            IsDuplicate = (header.ifa_flags & IfAddr.IFA_F_DADFAILED) != 0,
            Secondary = (header.ifa_flags & (IfAddr.IFA_F_SECONDARY | IfAddr.IFA_F_DEPRECATED)) != 0,
            IsService = isService && header.ifa_prefixlen == ip.BitWidth,
            IsDynamic = (header.ifa_flags & IfAddr.IFA_F_PERMANENT) == 0,
            IsFromKeepalived = isFromKeepalived,
        };
        return true;
    }

    /// <summary>
    /// Parses an address unless the kernel generated it from a router advertisement. Such an address has a limited
    /// lifetime and, unlike one from DHCPv6, a /64 prefix.
    /// </summary>
    public static bool TryParseConfigured(NetlinkMessage message, out ObservedAddress address) =>
        TryParse(message, out address)
        && message.TryReadHeader(out ifaddrmsg header, out _)
        && (header.ifa_prefixlen != 64 || (header.ifa_flags & IfAddr.IFA_F_PERMANENT) != 0);

    /// <summary>A /31 has two hosts and no broadcast address (RFC 3021), a /32 has one host.</summary>
    private static Ip? GetBroadcast(InterfaceAddress address) =>
        address.Address.IsV4 && address.PrefixLength < 31 ? address.Prefix.Last : null;
}
