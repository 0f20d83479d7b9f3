using System.Buffers.Binary;
using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Netlink.Links;

/// <summary>A link parsed from RTM_NEWLINK.</summary>
/// <param name="Ipv6">False if disable_ipv6 is 1 or the link does not support IPv6.</param>
/// <param name="ParentNamespace">The nsid of the parent's namespace, or null if it is the link's own.</param>
internal sealed record LinkReply(ObservedLink Link, bool Ipv6, int? ParentNamespace = null);

internal static class LinkReplies
{
    public static bool TryParse(NetlinkMessage message, out LinkReply link)
    {
        link = null!;
        if (message.Type != Rtnetlink.RTM_NEWLINK || !message.TryReadHeader(out ifinfomsg header, out var attributes))
            return false;
        var parsed = default(LinkAttributes);
        while (attributes.Next(out var attribute))
            parsed.Read(attribute);
        if (!LinkName.TryParse(parsed.Name, out var name))
            return false;
        link = new(parsed.ToLink(header, name), parsed.Ipv6, parsed.ParentNamespace);
        return true;
    }

    private struct LinkAttributes
    {
        /// <summary>ETH_ALEN. Only Ethernet links can be ipvlan parents, so other lengths are ignored.</summary>
        private const int MacBytes = 6;

        private string? _alias;
        private string? _kind;
        private int _parent;
        private int _mtu;
        private VlanId? _vlan;
        private IpvlanMode? _mode;
        private IpvlanFlag? _flag;
        private string? _mac;
        private string? _altNames;
        private int _master;

        public string? Name { get; private set; }

        public bool Ipv6 { get; private set; }

        public int? ParentNamespace { get; private set; }

        public void Read(NetlinkAttribute attribute)
        {
            switch (attribute.Type)
            {
                case IfLink.IFLA_ADDRESS when attribute.Value.Length == MacBytes:
                    _mac = FormatMac(attribute.Value);
                    break;
                case IfLink.IFLA_IFNAME:
                    Name = attribute.Text;
                    break;
                case IfLink.IFLA_IFALIAS:
                    _alias = attribute.Text;
                    break;
                case IfLink.IFLA_LINK:
                    _parent = attribute.I32;
                    break;
                case IfLink.IFLA_LINK_NETNSID:
                    ParentNamespace = attribute.I32;
                    break;
                case IfLink.IFLA_MTU:
                    _mtu = attribute.I32;
                    break;
                case IfLink.IFLA_MASTER:
                    _master = attribute.I32;
                    break;
                case IfLink.IFLA_PROP_LIST:
                    _altNames = ReadAltNames(attribute.Nested);
                    break;
                case IfLink.IFLA_LINKINFO:
                    ReadLinkInfo(attribute.Nested);
                    break;
                case IfLink.IFLA_AF_SPEC:
                    Ipv6 = HasIpv6(attribute.Nested);
                    break;
            }
        }

        public readonly ObservedLink ToLink(in ifinfomsg header, LinkName name) =>
            new(
                header.ifi_index,
                name,
                _kind ?? "",
                _alias ?? "",
                _parent,
                _mtu,
                (header.ifi_flags & IfLink.IFF_UP) != 0,
                (header.ifi_flags & IfLink.IFF_LOWER_UP) != 0,
                _vlan,
                _mode,
                _flag
            )
            {
                IsLoopback = (header.ifi_flags & IfLink.IFF_LOOPBACK) != 0,
                IsEthernet = header.ifi_type == IfLink.ARPHRD_ETHER,
                Mac = _mac ?? "",
                AltNames = _altNames ?? "",
                MasterIndex = _master,
            };

        private static string ReadAltNames(AttributeReader properties)
        {
            var names = new List<string>();
            while (properties.Next(out var attribute))
            {
                if (attribute.Type == IfLink.IFLA_ALT_IFNAME)
                    names.Add(attribute.Text);
            }

            return string.Join(' ', names);
        }

        private static string FormatMac(ReadOnlySpan<byte> bytes) =>
            string.Create(3 * bytes.Length - 1, bytes, static (text, bytes) =>
            {
                text.Fill(':');
                for (var n = 0; n < bytes.Length; n++)
                    bytes[n].TryFormat(text[(3 * n)..], out _, "x2");
            });

        // The kernel sends IFLA_INFO_KIND before IFLA_INFO_DATA (rtnl_link_info_fill), so one pass is enough.
        private void ReadLinkInfo(AttributeReader info)
        {
            while (info.Next(out var attribute))
            {
                if (attribute.Type == IfLink.IFLA_INFO_KIND)
                    _kind = attribute.Text;
                else if (attribute.Type == IfLink.IFLA_INFO_DATA && _kind == "vlan")
                    ReadVlan(attribute.Nested);
                else if (attribute.Type == IfLink.IFLA_INFO_DATA && _kind is "ipvlan" or "ipvtap")
                    ReadIpvlan(attribute.Nested);
            }
        }

        private void ReadVlan(AttributeReader data)
        {
            while (data.Next(out var attribute))
            {
                if (attribute.Type == IfLink.IFLA_VLAN_ID && VlanId.TryCreate(attribute.U16, out var id))
                    _vlan = id;
            }
        }

        private void ReadIpvlan(AttributeReader data)
        {
            while (data.Next(out var attribute))
            {
                if (attribute.Type == IfLink.IFLA_IPVLAN_MODE)
                    _mode = DecodeMode(attribute.U16);
                else if (attribute.Type == IfLink.IFLA_IPVLAN_FLAGS)
                    _flag = DecodeFlag(attribute.U16);
            }
        }

        private static IpvlanMode? DecodeMode(ushort mode) =>
            mode switch
            {
                0 => IpvlanMode.L2,
                1 => IpvlanMode.L3,
                2 => IpvlanMode.L3S,
                _ => null,
            };

        private static IpvlanFlag DecodeFlag(ushort flags) =>
            (flags & IfLink.IPVLAN_F_PRIVATE) != 0 ? IpvlanFlag.Private
            : (flags & IfLink.IPVLAN_F_VEPA) != 0 ? IpvlanFlag.Vepa
            : IpvlanFlag.Bridge;

        /// <summary>
        /// Reads disable_ipv6 from IFLA_AF_SPEC / AF_INET6 / IFLA_INET6_CONF, an int array indexed by DEVCONF_* values.
        /// </summary>
        private static bool HasIpv6(AttributeReader families)
        {
            while (families.Next(out var family))
            {
                if (family.Type != Rtnetlink.AF_INET6)
                    continue;
                var nested = family.Nested;
                while (nested.Next(out var attribute))
                {
                    if (attribute.Type == IfLink.IFLA_INET6_CONF)
                        return ReadSetting(attribute.Value, IfLink.DEVCONF_DISABLE_IPV6) == 0;
                }
            }

            return false;
        }

        private static int ReadSetting(ReadOnlySpan<byte> settings, int number) =>
            settings.Length >= (number + 1) * 4
                ? BitConverter.IsLittleEndian
                    ? BinaryPrimitives.ReadInt32LittleEndian(settings[(number * 4)..])
                    : BinaryPrimitives.ReadInt32BigEndian(settings[(number * 4)..])
                : 1;
    }
}
