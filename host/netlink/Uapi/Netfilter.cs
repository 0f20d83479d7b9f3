using System.Runtime.InteropServices;

namespace IpvlanActors.Netlink.Uapi;

/// <summary>Constants from linux/netfilter/nfnetlink.h, nfnetlink_conntrack.h and nf_tables.h.</summary>
internal static class Netfilter
{
    public const int NETLINK_NETFILTER = 12;
    public const int NFNLGRP_NFTABLES = 7;
    public const int NFNLGRP_NFTRACE = 9;

    /// <summary>Chains, rules, sets and set elements name their table in an attribute of the same number.</summary>
    public const ushort NFTA_TABLE_NAME = 1;

    /// <summary>The conntrack message types, with NFNL_SUBSYS_CTNETLINK in the high byte.</summary>
    public const ushort IPCTNL_MSG_CT_NEW = 0x100,
        IPCTNL_MSG_CT_GET = 0x101,
        IPCTNL_MSG_CT_DELETE = 0x102,
        IPCTNL_MSG_CT_GET_STATS = 0x105;

    public const ushort CTA_TUPLE_ORIG = 1;
    public const ushort CTA_TUPLE_REPLY = 2;
    public const ushort CTA_STATUS = 3;
    public const ushort CTA_PROTOINFO = 4;
    public const ushort CTA_TIMEOUT = 7;
    public const ushort CTA_MARK = 8;
    public const ushort CTA_COUNTERS_ORIG = 9;
    public const ushort CTA_COUNTERS_REPLY = 10;
    public const ushort CTA_ZONE = 18;
    public const ushort CTA_MARK_MASK = 21;
    public const ushort CTA_FILTER = 25;
    public const ushort CTA_FILTER_ORIG_FLAGS = 1;
    public const ushort CTA_FILTER_REPLY_FLAGS = 2;
    public const ushort CTA_TUPLE_IP = 1;
    public const ushort CTA_TUPLE_PROTO = 2;
    public const ushort CTA_IP_V4_SRC = 1;
    public const ushort CTA_IP_V4_DST = 2;
    public const ushort CTA_IP_V6_SRC = 3;
    public const ushort CTA_IP_V6_DST = 4;
    public const ushort CTA_PROTO_NUM = 1;
    public const ushort CTA_PROTO_SRC_PORT = 2;
    public const ushort CTA_PROTO_DST_PORT = 3;
    public const ushort CTA_PROTOINFO_TCP = 1;
    public const ushort CTA_PROTOINFO_TCP_STATE = 1;
    public const ushort CTA_PROTOINFO_TCP_FLAGS_ORIGINAL = 4;
    public const ushort CTA_PROTOINFO_TCP_FLAGS_REPLY = 5;
    public const ushort CTA_COUNTERS_BYTES = 2;
    public const ushort CTA_STATS_GLOBAL_ENTRIES = 1;

    public const uint IPS_SEEN_REPLY = 1 << 1;
    public const uint IPS_ASSURED = 1 << 2;
    public const uint IPS_CONFIRMED = 1 << 3;
    public const byte TCP_CONNTRACK_ESTABLISHED = 3;
    public const byte IP_CT_TCP_FLAG_BE_LIBERAL = 0x08;
}

[StructLayout(LayoutKind.Sequential)]
internal struct nfgenmsg
{
    public byte nfgen_family;
    public byte version;
    public ushort res_id;
}
