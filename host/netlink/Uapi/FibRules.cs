namespace IpvlanActors.Netlink.Uapi;

/// <summary>linux/fib_rules.h. Its header, fib_rule_hdr, has the layout of <see cref="rtmsg"/>.</summary>
internal static class FibRules
{
    public const ushort RTM_NEWRULE = 32;
    public const ushort RTM_DELRULE = 33;
    public const ushort RTM_GETRULE = 34;

    public const int RTNLGRP_IPV4_RULE = 8;
    public const int RTNLGRP_IPV6_RULE = 19;

    public const ushort FRA_SRC = 2;
    public const ushort FRA_IIFNAME = 3;
    public const ushort FRA_PRIORITY = 6;
    public const ushort FRA_FWMARK = 10;
    public const ushort FRA_TABLE = 15;
    public const ushort FRA_FWMASK = 16;
    public const ushort FRA_OIFNAME = 17;
    public const ushort FRA_PROTOCOL = 21;
    public const ushort FRA_DPORT_RANGE = 24;

    public const byte FR_ACT_TO_TBL = 1;
    public const byte FR_ACT_UNREACHABLE = 7;
}
