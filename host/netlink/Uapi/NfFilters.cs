namespace IpvlanActors.Netlink.Uapi;

/// <summary>The further constants of linux/netfilter/nf_tables.h for policy and encryption.</summary>
internal static class NfFilters
{
    public const byte NFPROTO_NETDEV = 5;
    public const uint NF_INET_FORWARD = 2;
    public const uint NF_INET_POST_ROUTING = 4;
    public const uint NF_NETDEV_INGRESS = 0;
    public const uint NF_NETDEV_EGRESS = 1;
    public const int NF_ACCEPT = 1;
    public const int NFT_JUMP = -3;
    public const int NFT_GOTO = -4;
    public const int NFT_RETURN = -5;

    public const ushort NFT_MSG_GETTABLE = 1;
    public const ushort NFT_MSG_DELCHAIN = 5;
    public const ushort NFT_MSG_GETRULE = 7;
    public const ushort NFT_MSG_DELRULE = 8;
    public const ushort NFT_MSG_GETSET = 10;
    public const ushort NFT_MSG_DELSET = 11;
    public const ushort NFT_MSG_GETSETELEM = 13;
    public const ushort NFT_MSG_GETGEN = 16;
    public const ushort NFTA_GEN_ID = 1;

    public const ushort NFTA_MATCH_NAME = 1;
    public const ushort NFTA_MATCH_REV = 2;
    public const ushort NFTA_MATCH_INFO = 3;

    public const uint NFT_TABLE_F_DORMANT = 1;
    public const ushort NFTA_HOOK_DEV = 3;
    public const ushort NFTA_RULE_USERDATA = 7;

    public const ushort NFTA_SET_DATA_TYPE = 6;
    public const ushort NFTA_SET_DESC = 9;
    public const ushort NFTA_SET_TIMEOUT = 11;
    public const ushort NFTA_SET_GC_INTERVAL = 12;
    public const ushort NFTA_SET_DESC_SIZE = 1;
    public const ushort NFTA_SET_DESC_CONCAT = 2;
    public const ushort NFTA_SET_FIELD_LEN = 1;
    public const uint NFT_SET_INTERVAL = 0x4;
    public const uint NFT_SET_MAP = 0x8;
    public const uint NFT_SET_EVAL = 0x20;
    public const uint NFT_SET_CONCAT = 0x80;
    public const uint NFT_DATA_VERDICT = 0xffffff00;

    public const ushort NFTA_SET_ELEM_DATA = 2;
    public const ushort NFTA_SET_ELEM_FLAGS = 3;
    public const uint NFT_SET_ELEM_INTERVAL_END = 1;
    public const ushort NFTA_SET_ELEM_EXPIRATION = 5;
    public const ushort NFTA_SET_ELEM_EXPR = 7;
    public const ushort NFTA_SET_ELEM_KEY_END = 10;
    public const ushort NFTA_COUNTER_PACKETS = 2;

    public const ushort NFTA_DATA_VERDICT = 2;
    public const ushort NFTA_VERDICT_CODE = 1;
    public const ushort NFTA_VERDICT_CHAIN = 2;
    public const uint NFT_REG_VERDICT = 0;
    public const uint NFT_REG32_00 = 8;

    public const uint NFT_META_PROTOCOL = 1;
    public const uint NFT_META_PRIORITY = 2;
    public const uint NFT_META_IIF = 4;
    public const uint NFT_META_OIF = 5;
    public const uint NFT_META_IIFNAME = 6;
    public const uint NFT_META_OIFNAME = 7;
    public const uint NFT_META_RTCLASSID = 13;
    public const uint NFT_PAYLOAD_LL_HEADER = 0;

    public const ushort NFTA_CT_DREG = 1;
    public const uint NFT_CT_STATE = 0;
    public const uint NFT_CT_DIRECTION = 1;
    public const uint NFT_CT_STATUS = 2;
    public const uint NFT_CT_MARK = 3;
    public const uint NFT_CT_BYTES = 15;
    public const uint NFT_CT_SRC_IP = 19;
    public const uint NFT_CT_SRC_IP6 = 21;
    public const byte IP_CT_DIR_REPLY = 1;
    public const uint NF_CT_STATE_UNTRACKED_BIT = 1 << 6;
    public const uint IPS_SRC_NAT = 1 << 4;
    public const uint IPS_DST_NAT = 1 << 5;

    public const ushort NFTA_RANGE_SREG = 1;
    public const ushort NFTA_RANGE_OP = 2;
    public const ushort NFTA_RANGE_FROM_DATA = 3;
    public const ushort NFTA_RANGE_TO_DATA = 4;

    public const ushort NFTA_NG_DREG = 1;
    public const ushort NFTA_NG_MODULUS = 2;
    public const ushort NFTA_NG_TYPE = 3;
    public const ushort NFTA_NG_OFFSET = 4;
    public const uint NFT_NG_RANDOM = 1;

    public const ushort NFTA_FWD_SREG_DEV = 1;

    public const ushort NFTA_LOOKUP_DREG = 3;
    public const ushort NFTA_LOOKUP_FLAGS = 5;
    public const uint NFT_LOOKUP_F_INV = 1;

    public const ushort NFTA_DYNSET_SET_NAME = 1;
    public const ushort NFTA_DYNSET_OP = 3;
    public const ushort NFTA_DYNSET_SREG_KEY = 4;
    public const ushort NFTA_DYNSET_EXPR = 7;
    public const uint NFT_DYNSET_OP_UPDATE = 1;

    public const uint NFT_META_NFTRACE = 12;
    public const ushort NFTA_TRACE_TABLE = 1;
    public const ushort NFTA_TRACE_CHAIN = 2;
    public const ushort NFTA_TRACE_RULE_HANDLE = 3;
    public const ushort NFTA_TRACE_VERDICT = 5;
    public const ushort NFTA_TRACE_ID = 6;
    public const ushort NFTA_TRACE_POLICY = 16;
}
