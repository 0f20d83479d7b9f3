using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Netlink.Links;

/// <summary>Changes to a link. Unspecified properties keep their values.</summary>
/// <param name="ArpNotify">Enables arp_notify, which sends gratuitous ARP when the link comes up.</param>
/// <param name="ArpFilter">
/// Together with <paramref name="ArpNotify"/>, limits the link's ARP to its own addresses and to the machines that are
/// routed through it. The LAN would otherwise learn a second MAC address for the host.
/// </param>
internal readonly record struct LinkChange(
    LinkName? Name = null,
    string? Alias = null,
    int? Mtu = null,
    uint? Group = null,
    bool? Up = null,
    bool ArpNotify = false,
    bool ArpFilter = false,
    string? Mac = null
);

/// <summary>
/// Encodes RTM_*LINK requests. Unlike Docker, we omit IFLA_TXQLEN: 0 has no effect on queueless links, and starves a
/// pfifo qdisc that is added later.
/// </summary>
internal static class LinkRequests
{
    /// <param name="index">The index to assign, so that later requests in the batch can refer to the link.</param>
    public static void CreateDummy(ref NetlinkWriter writer, uint sequence, int index, LinkName name) =>
        Create(ref writer, sequence, index, name, "dummy"u8);

    /// <summary>Creates a link with the default settings of its kind.</summary>
    public static void Create(
        ref NetlinkWriter writer,
        uint sequence,
        int index,
        LinkName name,
        scoped ReadOnlySpan<byte> kind
    )
    {
        BeginCreate(ref writer, sequence, index, name);
        var info = writer.Open(IfLink.IFLA_LINKINFO);
        writer.Bytes(IfLink.IFLA_INFO_KIND, kind);
        writer.Close(info);
        writer.End();
    }

    /// <param name="index">The index to assign, so that later requests in the batch can refer to the link.</param>
    public static void CreateVlan(
        ref NetlinkWriter writer,
        uint sequence,
        int index,
        int baseIndex,
        (LinkName Name, VlanId Id) vlan
    )
    {
        BeginCreate(ref writer, sequence, index, vlan.Name);
        writer.U32(IfLink.IFLA_LINK, (uint)baseIndex);
        var info = writer.Open(IfLink.IFLA_LINKINFO);
        writer.Bytes(IfLink.IFLA_INFO_KIND, "vlan"u8);
        var data = writer.Open(IfLink.IFLA_INFO_DATA);
        writer.U16(IfLink.IFLA_VLAN_ID, vlan.Id.Value);
        writer.Close(data);
        writer.Close(info);
        writer.End();
    }

    /// <summary>
    /// Creates a slave directly in the target namespace, because moving it costs an RCU grace period. It gets a
    /// temporary name, because Linux 6.1 rejects a name that also exists on the host.
    /// </summary>
    public static void CreateSlave(
        ref NetlinkWriter writer,
        uint sequence,
        int parentIndex,
        int namespaceFd,
        Slave slave
    )
    {
        BeginCreate(ref writer, sequence, 0, slave.TemporaryName);
        writer.U32(IfLink.IFLA_LINK, (uint)parentIndex);
        writer.U32(IfLink.IFLA_NET_NS_FD, (uint)namespaceFd);
        EndSlave(ref writer, slave.Type, slave.Spec.Mac);
    }

    /// <summary>Creates a slave in the host namespace and leaves it down.</summary>
    public static void CreateRuntimeLink(ref NetlinkWriter writer, uint sequence, int parentIndex, RuntimeLink slave)
    {
        BeginCreate(ref writer, sequence, 0, slave.Name);
        writer.U32(IfLink.IFLA_LINK, (uint)parentIndex);
        if (slave.Mtu is { } mtu)
            writer.U32(IfLink.IFLA_MTU, (uint)mtu);
        EndSlave(ref writer, slave.Type, slave.Spec.Mac);
    }

    /// <summary>Writes a link's alias, finding it by its name.</summary>
    public static void SetAlias(ref NetlinkWriter writer, uint sequence, LinkName name, string alias)
    {
        Begin(ref writer, Rtnetlink.RTM_SETLINK, 0, sequence, Header(0));
        writer.Text(IfLink.IFLA_IFNAME, name.Value);
        writer.Text(IfLink.IFLA_IFALIAS, alias);
        writer.End();
    }

    public static void Change(ref NetlinkWriter writer, uint sequence, int index, in LinkChange change)
    {
        Begin(ref writer, Rtnetlink.RTM_SETLINK, 0, sequence, Header(index, change.Up));
        if (change.Mtu is { } mtu)
            writer.U32(IfLink.IFLA_MTU, (uint)mtu);
        if (change.Group is { } group)
            writer.U32(IfLink.IFLA_GROUP, group);
        if (change.Name is { } name)
            writer.Text(IfLink.IFLA_IFNAME, name.Value);
        if (change.Alias is { } alias)
            writer.Text(IfLink.IFLA_IFALIAS, alias);
        if (change.Mac is { } mac)
            writer.Bytes(IfLink.IFLA_ADDRESS, MacAddresses.ToBytes(mac));
        if (change.ArpNotify)
            WriteArpNotify(ref writer, change.ArpFilter);
        writer.End();
    }

    public static void SetUp(ref NetlinkWriter writer, uint sequence, LinkName name)
    {
        Begin(ref writer, Rtnetlink.RTM_SETLINK, 0, sequence, Header(0, up: true));
        writer.Text(IfLink.IFLA_IFNAME, name.Value);
        writer.End();
    }

    public static void SetMtu(ref NetlinkWriter writer, uint sequence, LinkName name, int mtu)
    {
        Begin(ref writer, Rtnetlink.RTM_SETLINK, 0, sequence, Header(0));
        writer.U32(IfLink.IFLA_MTU, (uint)mtu);
        writer.Text(IfLink.IFLA_IFNAME, name.Value);
        writer.End();
    }

    public static void Delete(ref NetlinkWriter writer, uint sequence, int index)
    {
        Begin(ref writer, Rtnetlink.RTM_DELLINK, 0, sequence, Header(index));
        writer.End();
    }

    /// <summary>
    /// Deletes all links of a group in one RCU grace period. For 400 links this takes 79 ms instead of 7 s.
    /// </summary>
    public static void DeleteGroup(ref NetlinkWriter writer, uint sequence, uint group)
    {
        Begin(ref writer, Rtnetlink.RTM_DELLINK, 0, sequence, Header(0));
        writer.U32(IfLink.IFLA_GROUP, group);
        writer.End();
    }

    public static void Get(ref NetlinkWriter writer, uint sequence, LinkName name)
    {
        Begin(ref writer, Rtnetlink.RTM_GETLINK, 0, sequence, Header(0));
        writer.U32(IfLink.IFLA_EXT_MASK, IfLink.RTEXT_FILTER_SKIP_STATS);
        writer.Text(IfLink.IFLA_IFNAME, name.Value);
        writer.End();
    }

    /// <param name="nsid">The ID of the link's namespace, or null for that of the socket.</param>
    public static void Get(ref NetlinkWriter writer, uint sequence, int index, int? nsid)
    {
        Begin(ref writer, Rtnetlink.RTM_GETLINK, 0, sequence, Header(index));
        writer.U32(IfLink.IFLA_EXT_MASK, IfLink.RTEXT_FILTER_SKIP_STATS);
        if (nsid is { } target)
            writer.U32(IfLink.IFLA_TARGET_NETNSID, (uint)target);
        writer.End();
    }

    public static void Dump(ref NetlinkWriter writer, uint sequence)
    {
        Begin(ref writer, Rtnetlink.RTM_GETLINK, Nl.NLM_F_DUMP, sequence, Header(0));
        writer.U32(IfLink.IFLA_EXT_MASK, IfLink.RTEXT_FILTER_SKIP_STATS);
        writer.End();
    }

    public static void DumpWithCounters(ref NetlinkWriter writer, uint sequence)
    {
        Begin(ref writer, Rtnetlink.RTM_GETLINK, Nl.NLM_F_DUMP, sequence, Header(0));
        writer.End();
    }

    /// <summary>Sets arp_notify through netlink, which needs no access to /proc/sys.</summary>
    private static void WriteArpNotify(ref NetlinkWriter writer, bool withFilter)
    {
        var families = writer.Open(IfLink.IFLA_AF_SPEC);
        var inet = writer.Open(Rtnetlink.AF_INET);
        var settings = writer.Open(IfLink.IFLA_INET_CONF);
        writer.U32(IfLink.IPV4_DEVCONF_ARP_NOTIFY, 1);
        if (withFilter)
        {
            writer.U32(IfLink.IPV4_DEVCONF_ARPFILTER, 1);
            writer.U32(IfLink.IPV4_DEVCONF_ARP_ANNOUNCE, 2);
        }

        writer.Close(settings);
        writer.Close(inet);
        writer.Close(families);
    }

    /// <param name="mac">The link's own MAC address, or null.</param>
    public static void EndSlave(ref NetlinkWriter writer, LinkType type, string? mac)
    {
        if (mac is not null && !type.SharesParentMac)
            writer.Bytes(IfLink.IFLA_ADDRESS, MacAddresses.ToBytes(mac));
        var info = writer.Open(IfLink.IFLA_LINKINFO);
        writer.Bytes(IfLink.IFLA_INFO_KIND, type is LinkType.Macvlan ? "macvlan"u8 : "ipvlan"u8);
        var data = writer.Open(IfLink.IFLA_INFO_DATA);
        switch (type)
        {
            case LinkType.Ipvlan(var mode, var flag):
                writer.U16(IfLink.IFLA_IPVLAN_MODE, EncodeMode(mode));
                writer.U16(IfLink.IFLA_IPVLAN_FLAGS, EncodeFlag(flag));
                break;
            case LinkType.Macvlan(var mode):
                writer.U32(IfLink.IFLA_MACVLAN_MODE, EncodeMode(mode));
                break;
        }

        writer.Close(data);
        writer.Close(info);
        writer.End();
    }

    private static uint EncodeMode(MacvlanMode mode) =>
        mode switch
        {
            MacvlanMode.Private => IfLink.MACVLAN_MODE_PRIVATE,
            MacvlanMode.Vepa => IfLink.MACVLAN_MODE_VEPA,
            _ => IfLink.MACVLAN_MODE_BRIDGE,
        };

    private static ushort EncodeMode(IpvlanMode mode) =>
        mode switch
        {
            IpvlanMode.L2 => 0,
            IpvlanMode.L3 => 1,
            IpvlanMode.L3S => 2,
            _ => throw new ArgumentOutOfRangeException(nameof(mode), mode, "Invalid ipvlan mode."),
        };

    private static ushort EncodeFlag(IpvlanFlag flag) =>
        flag switch
        {
            IpvlanFlag.Bridge => 0,
            IpvlanFlag.Private => IfLink.IPVLAN_F_PRIVATE,
            IpvlanFlag.Vepa => IfLink.IPVLAN_F_VEPA,
            _ => throw new ArgumentOutOfRangeException(nameof(flag), flag, "Invalid ipvlan flag."),
        };

    /// <param name="index">The interface index, or 0 to let the kernel assign one.</param>
    public static void BeginCreate(ref NetlinkWriter writer, uint sequence, int index, LinkName name)
    {
        Begin(ref writer, Rtnetlink.RTM_NEWLINK, Nl.NLM_F_CREATE | Nl.NLM_F_EXCL, sequence, Header(index));
        writer.Text(IfLink.IFLA_IFNAME, name.Value);
    }

    private static void Begin(ref NetlinkWriter writer, ushort type, ushort flags, uint sequence, in ifinfomsg header)
    {
        writer.Begin(type, flags, sequence);
        writer.Header(header);
    }

    private static ifinfomsg Header(int index, bool? up = null) =>
        new()
        {
            ifi_index = index,
            ifi_flags = up == true ? IfLink.IFF_UP : 0,
            ifi_change = up is null ? 0 : IfLink.IFF_UP,
        };
}
