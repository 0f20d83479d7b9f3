using System.Runtime.InteropServices;

namespace IpvlanActors.Netlink.Uapi;

/// <summary>
/// Traffic control definitions from linux/pkt_sched.h, linux/pkt_cls.h, linux/tc_act, linux/rtnetlink.h and
/// linux/if_ether.h.
/// </summary>
internal static class TrafficControl
{
    public const ushort RTM_NEWQDISC = 36;
    public const ushort RTM_DELQDISC = 37;
    public const ushort RTM_GETQDISC = 38;
    public const ushort RTM_NEWTFILTER = 44;
    public const ushort RTM_DELTFILTER = 45;
    public const ushort RTM_GETTFILTER = 46;
    public const ushort RTM_DELCHAIN = 101;

    public const ushort TCA_KIND = 1;
    public const ushort TCA_OPTIONS = 2;
    public const ushort TCA_STATS = 3;
    public const ushort TCA_CHAIN = 11;

    public const uint TC_H_ROOT = 0xFFFFFFFF;
    public const uint TC_H_INGRESS = 0xFFFFFFF1;
    public const uint TC_H_MAJ_MASK = 0xFFFF0000;
    public const uint TC_H_MIN_INGRESS = 0xFFF2;
    public const uint TC_H_MIN_EGRESS = 0xFFF3;

    public const ushort ETH_P_ALL = 0x0003;
    public const ushort ETH_P_IP = 0x0800;
    public const ushort ETH_P_IPV6 = 0x86DD;

    public const byte TC_LINKLAYER_ETHERNET = 1;
    public const int TC_RTAB_SIZE = 1024;

    public const ushort TCA_TBF_PARMS = 1;
    public const ushort TCA_TBF_RATE64 = 4;
    public const ushort TCA_TBF_BURST = 6;

    public const ushort TCA_MATCHALL_ACT = 2;

    public const ushort TCA_FW_ACT = 4;

    public const ushort TCA_SKBEDIT_PARMS = 2;
    public const ushort TCA_SKBEDIT_PRIORITY = 3;
    public const ushort TCA_SKBEDIT_MARK = 5;

    public const ushort TCA_VLAN_PARMS = 2;
    public const ushort TCA_VLAN_PUSH_ETH_DST = 7;
    public const ushort TCA_VLAN_PUSH_ETH_SRC = 8;
    public const int TCA_VLAN_ACT_POP_ETH = 4;
    public const int TCA_VLAN_ACT_PUSH_ETH = 5;

    public const ushort TCA_BPF_ACT = 1;
    public const ushort TCA_BPF_OPS_LEN = 4;
    public const ushort TCA_BPF_OPS = 5;
    public const ushort TCA_BPF_FLAGS_GEN = 9;

    public const ushort TCA_ACT_KIND = 1;
    public const ushort TCA_ACT_OPTIONS = 2;
    public const int TC_ACT_UNSPEC = -1;
    public const int TC_ACT_OK = 0;
    public const int TC_ACT_SHOT = 2;
    public const int TC_ACT_PIPE = 3;
    public const int TC_ACT_STOLEN = 4;
    public const int TC_ACT_GOTO_CHAIN = 0x20000000;

    public const ushort TCA_POLICE_TBF = 1;
    public const ushort TCA_POLICE_RATE = 2;
    public const ushort TCA_POLICE_RESULT = 5;
    public const ushort TCA_POLICE_RATE64 = 8;

    public const ushort TCA_CT_PARMS = 1;
    public const ushort TCA_GACT_PARMS = 2;
    public const ushort TCA_MIRRED_PARMS = 2;
    public const int TCA_EGRESS_REDIR = 1;
    public const int TCA_INGRESS_REDIR = 3;

    public const ushort TCA_TUNNEL_KEY_PARMS = 2;
    public const ushort TCA_TUNNEL_KEY_ENC_IPV4_SRC = 3;
    public const ushort TCA_TUNNEL_KEY_ENC_IPV4_DST = 4;
    public const ushort TCA_TUNNEL_KEY_ENC_IPV6_SRC = 5;
    public const ushort TCA_TUNNEL_KEY_ENC_IPV6_DST = 6;
    public const ushort TCA_TUNNEL_KEY_ENC_KEY_ID = 7;
    public const ushort TCA_TUNNEL_KEY_ENC_DST_PORT = 9;
    public const ushort TCA_TUNNEL_KEY_NO_CSUM = 10;
    public const int TCA_TUNNEL_KEY_ACT_SET = 1;

    public const ushort TCA_FLOWER_INDEV = 2;
    public const ushort TCA_FLOWER_ACT = 3;
    public const ushort TCA_FLOWER_KEY_ETH_DST = 4;
    public const ushort TCA_FLOWER_KEY_ETH_DST_MASK = 5;
    public const ushort TCA_FLOWER_KEY_ETH_TYPE = 8;
    public const ushort TCA_FLOWER_KEY_IP_PROTO = 9;
    public const ushort TCA_FLOWER_KEY_IPV4_SRC = 10;
    public const ushort TCA_FLOWER_KEY_IPV4_SRC_MASK = 11;
    public const ushort TCA_FLOWER_KEY_IPV4_DST = 12;
    public const ushort TCA_FLOWER_KEY_IPV4_DST_MASK = 13;
    public const ushort TCA_FLOWER_KEY_IPV6_SRC = 14;
    public const ushort TCA_FLOWER_KEY_IPV6_SRC_MASK = 15;
    public const ushort TCA_FLOWER_KEY_IPV6_DST = 16;
    public const ushort TCA_FLOWER_KEY_IPV6_DST_MASK = 17;
    public const ushort TCA_FLOWER_FLAGS = 22;
    public const ushort TCA_FLOWER_KEY_ENC_IPV4_SRC = 27;
    public const ushort TCA_FLOWER_KEY_ENC_IPV4_SRC_MASK = 28;
    public const ushort TCA_FLOWER_KEY_ENC_IPV6_SRC = 31;
    public const ushort TCA_FLOWER_KEY_ENC_IPV6_SRC_MASK = 32;
    public const ushort TCA_FLOWER_KEY_FLAGS = 47;
    public const ushort TCA_FLOWER_KEY_FLAGS_MASK = 48;
    public const ushort TCA_FLOWER_KEY_ICMPV4_TYPE = 51;
    public const ushort TCA_FLOWER_KEY_ICMPV6_TYPE = 55;
    public const byte TCA_FLOWER_KEY_FLAGS_IS_FRAGMENT = 1;
    public const uint TCA_CLS_FLAGS_SKIP_HW = 1;
}

/// <summary>linux/rtnetlink.h.</summary>
[StructLayout(LayoutKind.Sequential)]
internal struct tcmsg
{
    public byte tcm_family;
    public byte tcm__pad1;
    public ushort tcm__pad2;
    public int tcm_ifindex;
    public uint tcm_handle;
    public uint tcm_parent;
    public uint tcm_info;
}

[StructLayout(LayoutKind.Sequential)]
internal struct tc_ratespec
{
    public byte cell_log;
    public byte linklayer;
    public ushort overhead;
    public short cell_align;
    public ushort mpu;
    public uint rate;
}

[StructLayout(LayoutKind.Sequential)]
internal struct tc_tbf_qopt
{
    public tc_ratespec rate;
    public tc_ratespec peakrate;
    public uint limit;
    public uint buffer;
    public uint mtu;
}

[StructLayout(LayoutKind.Sequential)]
internal struct tc_police
{
    public uint index;
    public int action;
    public uint limit;
    public uint burst;
    public uint mtu;
    public tc_ratespec rate;
    public tc_ratespec peakrate;
    public int refcnt;
    public int bindcnt;
    public uint capab;
}

/// <summary>Contains only the <c>tc_gen</c> fields, which all actions start with.</summary>
[StructLayout(LayoutKind.Sequential)]
internal struct tc_gact
{
    public uint index;
    public uint capab;
    public int action;
    public int refcnt;
    public int bindcnt;
}

[StructLayout(LayoutKind.Sequential)]
internal struct tc_mirred
{
    public uint index;
    public uint capab;
    public int action;
    public int refcnt;
    public int bindcnt;
    public int eaction;
    public uint ifindex;
}

[StructLayout(LayoutKind.Sequential)]
internal struct tc_tunnel_key
{
    public uint index;
    public uint capab;
    public int action;
    public int refcnt;
    public int bindcnt;
    public int t_action;
}

[StructLayout(LayoutKind.Sequential)]
internal struct tc_vlan
{
    public uint index;
    public uint capab;
    public int action;
    public int refcnt;
    public int bindcnt;
    public int v_action;
}
