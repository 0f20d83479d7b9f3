using IpvlanActors.Domain.Networks;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Netlink.Addresses;
using IpvlanActors.Netlink.Namespaces;
using IpvlanActors.Netlink.Nftables;
using IpvlanActors.Netlink.Routes;
using IpvlanActors.Netlink.Traffic;
using static IpvlanActors.Netlink.Uapi.NfFilters;
using static IpvlanActors.Netlink.Uapi.NfTables;

namespace IpvlanActors.Netlink.Upgrade;

/// <summary>The configuration of a container's ipvlan link, which the kernel discards together with the link.</summary>
/// <param name="Master">The index of the link's VRF, or 0.</param>
/// <param name="Sysctls">The settings that differ from the namespace's defaults, by their path below net.</param>
/// <param name="Addresses">The bodies of RTM_NEWADDR messages, which keep every attribute.</param>
/// <param name="Routes">The routes that depend on the link or its addresses.</param>
/// <param name="SourceRules">The expressions of network policy's rules for the link's source addresses.</param>
public sealed record SavedLink(
    Sandbox Sandbox,
    int Index,
    string Name,
    string Alias,
    int Mtu,
    bool IsUp,
    bool IsL3S,
    int Master,
    Bandwidth? Bandwidth,
    IReadOnlyDictionary<string, string> Sysctls,
    IReadOnlyList<byte[]> Addresses,
    IReadOnlyList<SavedRoute> Routes,
    IReadOnlyList<byte[]> SourceRules
)
{
    private static readonly string[] Families = ["ipv4", "ipv6"];

    /// <summary>The kernel derives these settings from the link itself.</summary>
    private static readonly string[] DerivedSysctls = ["mtu", "accept_dad", "use_tempaddr", "mc_forwarding"];

    public IEnumerable<InterfaceAddress> GetAddresses() => Addresses.Select(ParseAddress);

    internal static string GetPolicyTable(EndpointId endpoint) => $"{HostFilter.Table}_{endpoint.Value}";

    internal static NetlinkMessage ToMessage(ushort type, ReadOnlySpan<byte> body) =>
        new(new() { nlmsg_type = type }, body);

    internal static SavedLink Read(NetlinkConnection connection, NetworkNamespace netns, ObservedLink link)
    {
        using var socket = connection.OpenIn(netns);
        var addresses = socket.Dump(
            "ip addr show",
            (ref writer, sequence) => AddressMessages.Dump(ref writer, sequence, link.Index),
            (NetlinkMessage message, out byte[] body) =>
            {
                body = message.Body.ToArray();
                return AddressMessages.TryParse(message, out var address) && address.LinkIndex == link.Index;
            }
        );
        _ = Ownership.IsSlaveAlias(link.Alias, out _, out var endpoint);
        return new(
            netns.Identity,
            link.Index,
            link.Name.Value,
            link.Alias,
            link.Mtu,
            link.Up,
            link.Mode == IpvlanMode.L3S,
            link.MasterIndex,
            new LinkLimits(socket).GetBandwidth(link.Index),
            connection.RunIn(netns, () => ReadSysctls(link.Name)),
            addresses,
            ReadRoutes(socket, link.Index, [.. addresses.Select(a => ParseAddress(a).Address)]),
            connection.UseNetfilter(netns, netfilter => ReadSourceRules(netfilter, GetPolicyTable(endpoint)))
        );
    }

    private static InterfaceAddress ParseAddress(byte[] body) =>
        AddressMessages.TryParse(ToMessage(Rtnetlink.RTM_NEWADDR, body), out var parsed) ? parsed.Address : default;

    private static Dictionary<string, string> ReadSysctls(LinkName link)
    {
        using var sysctls = new Sysctls();
        return (
            from family in Families
            let defaults = $"/proc/sys/net/{family}/conf/default"
            where Directory.Exists(defaults)
            from name in Directory.GetFiles(defaults).Select(Path.GetFileName).Except(DerivedSysctls)
            let setting = $"{family}/conf/{link}/{name}"
            let value = sysctls.Read(setting)
            where value.Length > 0 && value != sysctls.Read($"{family}/conf/default/{name}")
            select (setting, value)
        ).ToDictionary();
    }

    /// <summary>Omits the routes that the kernel adds with an address. A CNI plugin may have moved them.</summary>
    private static List<SavedRoute> ReadRoutes(NetlinkSocket socket, int index, HashSet<Ip> addresses)
    {
        var keys = new HashSet<(Prefix, uint, uint)>();
        return socket.Dump(
            "ip route show table all",
            (ref writer, sequence) =>
            {
                keys.Clear();
                RouteMessages.Dump(ref writer, sequence, default, (0, 0, AnyTable: true));
            },
            (NetlinkMessage message, out SavedRoute saved) =>
            {
                saved = null!;
                if (!RouteMessages.TryParse(message, out var route) || !message.TryReadHeader(out rtmsg _, out var all))
                    return false;
                saved = new(message.Body.ToArray(), IsFirst: keys.Add(route.Route.Key));
                return route.Route is not { Protocol: Rtnetlink.RTPROT_KERNEL, Table: 0 }
                    && (
                        route.LinkIndex == index
                        || !NftReader.Find(all, Rtnetlink.RTA_MULTIPATH).Value.IsEmpty
                        || (NftReader.Find(all, Rtnetlink.RTA_PREFSRC).Address is { } own && addresses.Contains(own))
                    );
            }
        );
    }

    private static List<byte[]> ReadSourceRules(NetlinkSocket socket, string table) =>
        socket.Dump(
            $"nft list table netdev {table}",
            (ref writer, sequence) =>
            {
                writer.BeginChange(NFT_MSG_GETRULE, Nl.NLM_F_DUMP, sequence, table, NFPROTO_NETDEV);
                writer.End();
            },
            (NetlinkMessage message, out byte[] expressions) =>
            {
                var isValid = message.TryReadHeader(out nfgenmsg _, out var attributes);
                expressions = NftReader.Find(attributes, NFTA_RULE_EXPRESSIONS).Value.ToArray();
                return isValid;
            }
        );
}

/// <param name="Body">The body of its RTM_NEWROUTE message.</param>
/// <param name="IsFirst">Whether it precedes the other routes with its destination, metric and table.</param>
public sealed record SavedRoute(ReadOnlyMemory<byte> Body, bool IsFirst);
