using static IpvlanActors.Netlink.Uapi.Netfilter;

namespace IpvlanActors.Netlink.Nftables;

/// <summary>
/// Has the kernel select the conntrack entries to delete. A dump locks every bucket of the hash table, even an empty
/// one, and so takes thirty times as long.
/// </summary>
internal static class ConntrackFilter
{
    /// <summary>CTA_FILTER_F_CTA_IP_SRC, which the kernel's public headers lack.</summary>
    private const uint SourceAddress = 1 << 0;

    /// <summary>Deletes the entries in which the address is the source of either direction.</summary>
    /// <returns>False if the caller must find the entries itself, as it must before Linux 6.12.</returns>
    public static bool TryDelete(NetlinkConnection connection, Ip address)
    {
        // Many kernels invert the comparison of IPv6 addresses, and would delete all other entries.
        return address.IsV4
            && connection.UseNetfilter(null, socket =>
                TryDelete(socket, address, CTA_TUPLE_ORIG, CTA_FILTER_ORIG_FLAGS)
                && TryDelete(socket, address, CTA_TUPLE_REPLY, CTA_FILTER_REPLY_FLAGS)
            );
    }

    /// <summary>Older kernels ignore the filter, and reject the incomplete tuple.</summary>
    private static bool TryDelete(NetlinkSocket socket, Ip source, ushort direction, ushort flags) =>
        socket.Execute(
            (ref writer, sequence) =>
            {
                writer.Begin(IPCTNL_MSG_CT_DELETE, 0, sequence);
                writer.Header(new nfgenmsg { nfgen_family = (byte)source.Family });
                var (tuple, addresses) = (writer.Open(direction), writer.Open(CTA_TUPLE_IP));
                writer.Address(CTA_IP_V4_SRC, source);
                writer.Close(addresses);
                writer.Close(tuple);
                var filter = writer.Open(CTA_FILTER);
                writer.U32(flags, SourceAddress);
                writer.Close(filter);
                writer.End();
            }
        )
            is null;
}
