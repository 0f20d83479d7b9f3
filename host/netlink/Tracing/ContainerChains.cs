using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Text;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Netlink.Namespaces;
using static IpvlanActors.Netlink.Uapi.NfTables;
using static Tmds.Linux.LibC;

namespace IpvlanActors.Netlink.Tracing;

/// <summary>Lists the netfilter chains of a namespace that are in use, without starting a process.</summary>
internal static class ContainerChains
{
    /// <summary>IPT_SO_GET_INFO and IP6T_SO_GET_INFO.</summary>
    private const int GetTableInfo = 64;

    // struct ipt_getinfo: the table's name, a mask of its hooks, and per hook the offsets of its first rule and policy.
    private const int InfoSize = 84;
    private const int NameSize = 32;
    private const int HookCount = 5;

    /// <param name="isOutput">Whether to list the output filters instead of the prerouting and input chains.</param>
    public static List<string> Read(NetlinkConnection connection, NetworkNamespace netns, bool isOutput)
    {
        uint[] hooks = isOutput ? [NF_INET_LOCAL_OUT] : [NF_INET_PRE_ROUTING, NF_INET_LOCAL_IN];
        using var socket = connection.RunIn(netns, NetlinkSocket.OpenNetfilter);
        return
        [
            .. socket.Dump<string>("nft list chains", Dump, (NetlinkMessage message, out string chain) =>
                TryParse(message, hooks, out chain)
            ),
            .. connection.RunIn(netns, () => ReadLegacy(IpFamily.V4, hooks)),
            .. connection.RunIn(netns, () => ReadLegacy(IpFamily.V6, hooks)),
        ];
    }

    private static void Dump(ref NetlinkWriter writer, uint sequence)
    {
        writer.Begin((NFNL_SUBSYS_NFTABLES << 8) | NFT_MSG_GETCHAIN, Nl.NLM_F_DUMP, sequence);
        writer.Header(default(nfgenmsg));
        writer.End();
    }

    /// <summary>Accepts a base chain of these hooks that has rules or drops by default.</summary>
    private static bool TryParse(NetlinkMessage message, uint[] hooks, out string chain)
    {
        chain = "";
        if (!message.TryReadHeader(out nfgenmsg header, out var attributes))
            return false;
        var (table, name, isAtHook, isInUse, isNat) = ("", "", false, false, false);
        while (attributes.Next(out var attribute))
        {
            table = attribute.Type == NFTA_CHAIN_TABLE ? attribute.Text : table;
            name = attribute.Type == NFTA_CHAIN_NAME ? attribute.Text : name;
            isInUse |= attribute is { Type: NFTA_CHAIN_POLICY, U32: NF_DROP } or { Type: NFTA_CHAIN_USE, U32: > 0 };
            isNat |= attribute is { Type: NFTA_CHAIN_TYPE, Text: "nat" };
            var hook = attribute.Nested;
            while (attribute.Type == NFTA_CHAIN_HOOK && hook.Next(out var part))
            {
                isAtHook |=
                    part.Type == NFTA_HOOK_HOOKNUM && hooks.Contains(BinaryPrimitives.ReverseEndianness(part.U32));
            }
        }

        chain = $"{table} {name}";
        isInUse &= !table.StartsWith(NatRules.Table, StringComparison.Ordinal); // ipvland's own tables.
        isInUse &= !IsResolverRedirect(hooks, isNat);
        return isAtHook && isInUse && header.nfgen_family is NFPROTO_INET or NFPROTO_IPV4 or NFPROTO_IPV6;
    }

    /// <summary>Docker's DNS server has a NAT rule at the output of every container.</summary>
    private static bool IsResolverRedirect(uint[] hooks, bool isNat) => isNat && hooks is [NF_INET_LOCAL_OUT];

    /// <summary>Reads the chains of iptables-legacy that have rules, in the calling thread's namespace.</summary>
    private static List<string> ReadLegacy(IpFamily family, uint[] hooks)
    {
        var program = family == IpFamily.V4 ? "ip" : "ip6";
        var names = $"/proc/thread-self/net/{program}_tables_names";
        return
        [
            .. from table in File.Exists(names) ? File.ReadAllLines(names) : []
            where !IsResolverRedirect(hooks, table == "nat")
            let info = ReadTableInfo(family, table)
            from hook in hooks
            where (info[0] & (1u << (int)hook)) != 0 && info[1 + hook] != info[1 + HookCount + hook]
            let chain = hook switch
            {
                NF_INET_LOCAL_IN => "INPUT",
                NF_INET_LOCAL_OUT => "OUTPUT",
                _ => "PREROUTING",
            }
            select $"{program}tables-legacy {table} {chain}",
        ];
    }

    /// <returns>The numbers that follow the name in struct ipt_getinfo.</returns>
    private static unsafe uint[] ReadTableInfo(IpFamily family, string table)
    {
        var descriptor = socket((int)family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        if (descriptor < 0)
            throw NetlinkException.FromErrno("socket");
        var info = new byte[InfoSize];
        Encoding.ASCII.GetBytes(table, info.AsSpan(0, NameSize));
        Tmds.Linux.socklen_t length = (uint)InfoSize;
        try
        {
            fixed (byte* value = info)
            {
                if (
                    getsockopt(
                        descriptor,
                        family == IpFamily.V4 ? IPPROTO_IP : IPPROTO_IPV6,
                        GetTableInfo,
                        value,
                        &length
                    ) != 0
                )
                {
                    throw NetlinkException.FromErrno($"iptables-legacy -t {table} -L");
                }
            }
        }
        finally
        {
            _ = close(descriptor);
        }

        return MemoryMarshal.Cast<byte, uint>(info.AsSpan(NameSize)).ToArray();
    }
}
