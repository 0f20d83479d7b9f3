using System.Buffers.Binary;
using IpvlanActors.Netlink.Links;
using static IpvlanActors.Netlink.Uapi.IfLink;

namespace IpvlanActors.Netlink.Tunnels;

/// <summary>Encodes requests for the VXLAN link and the bridge that it is attached to.</summary>
internal static class TunnelLink
{
    public static void CreateBridge(ref NetlinkWriter writer, uint sequence, int index)
    {
        LinkRequests.BeginCreate(ref writer, sequence, index, Ownership.TunnelBridge);
        var info = writer.Open(IFLA_LINKINFO);
        writer.Bytes(IFLA_INFO_KIND, "bridge"u8);
        writer.Close(info);
        writer.End();
    }

    /// <summary>
    /// Creates the VXLAN link in external mode. Destinations are set per packet, so one link serves all hosts.
    /// </summary>
    public static void Create(ref NetlinkWriter writer, uint sequence, int index, TunnelEndpoint self, int bridge)
    {
        LinkRequests.BeginCreate(ref writer, sequence, index, Ownership.TunnelLink);
        writer.Bytes(IFLA_ADDRESS, TunnelMac.ForHost(self.Address));
        writer.U32(IFLA_MASTER, (uint)bridge);
        var info = writer.Open(IFLA_LINKINFO);
        writer.Bytes(IFLA_INFO_KIND, "vxlan"u8);
        var data = writer.Open(IFLA_INFO_DATA);
        writer.Bytes(IFLA_VXLAN_LEARNING, [0]);
        writer.U16(IFLA_VXLAN_PORT, BinaryPrimitives.ReverseEndianness(self.Port));
        writer.Bytes(IFLA_VXLAN_UDP_ZERO_CSUM6_RX, [1]);
        writer.Bytes(IFLA_VXLAN_COLLECT_METADATA, [1]);
        writer.Close(data);
        writer.Close(info);
        writer.End();
    }

    public static void CreateFragmenter(ref NetlinkWriter writer, uint sequence, int index, int bridge)
    {
        LinkRequests.BeginCreate(ref writer, sequence, index, Ownership.TunnelFragmenter);
        writer.U32(IFLA_LINK, (uint)bridge);
        var info = writer.Open(IFLA_LINKINFO);
        writer.Bytes(IFLA_INFO_KIND, "ipvlan"u8); // the kernel's default mode is L3
        writer.Close(info);
        writer.End();
    }

    /// <summary>Disables IPv6 address generation, so that the link originates no traffic of its own.</summary>
    public static void DisableAddressGeneration(ref NetlinkWriter writer, uint sequence, int link)
    {
        writer.Begin(Rtnetlink.RTM_SETLINK, 0, sequence);
        writer.Header(new ifinfomsg { ifi_index = link });
        var families = writer.Open(IFLA_AF_SPEC);
        var inet6 = writer.Open(Rtnetlink.AF_INET6);
        writer.Bytes(IFLA_INET6_ADDR_GEN_MODE, [IN6_ADDR_GEN_MODE_NONE]);
        writer.Close(inet6);
        writer.Close(families);
        writer.End();
    }

    public static void Activate(ref NetlinkWriter writer, uint sequence, int link, TunnelEndpoint self) =>
        LinkRequests.Change(ref writer, sequence, link, new LinkChange(Alias: TunnelState.FormatAlias(self), Up: true));
}
