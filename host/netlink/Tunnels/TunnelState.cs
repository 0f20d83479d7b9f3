using System.Collections.Immutable;
using System.Globalization;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Netlink.Sockets;
using IpvlanActors.Netlink.Traffic;

namespace IpvlanActors.Netlink.Tunnels;

/// <summary>The tunnel components in the kernel. After a crash, any subset may exist.</summary>
/// <param name="Link">The index of our VXLAN link, or 0 if there is none.</param>
/// <param name="Bridge">The index of the VXLAN link's bridge, or 0 if there is none.</param>
/// <param name="Self">The local tunnel endpoint, or null if the link is incomplete or lacks the drop filters.</param>
/// <param name="Senders">The hosts whose packets are accepted.</param>
/// <param name="Receivers">The 32-bit identifiers of the remote hosts that have an egress tunnel filter.</param>
/// <param name="Subnets">Maps each subnet to the index of the parent that receives its packets.</param>
/// <param name="Parents">Maps each parent link's index to its tc redirect filter and the target link's index.</param>
internal sealed record TunnelState(
    int Link,
    int Bridge,
    TunnelEndpoint? Self,
    HashSet<Ip> Senders,
    HashSet<uint> Receivers,
    Dictionary<Prefix, int> Subnets,
    Dictionary<int, (Filter Filter, int Target)> Parents,
    HashSet<TunnelNeighbour> Neighbours
)
{
    public static TunnelState Read(NetlinkSocket socket)
    {
        var link = Find(socket, Ownership.TunnelLink);
        var qdiscs = socket.Dump<QdiscReply>("tc qdisc show", TbfMessages.Dump, TbfMessages.TryParse);
        var ingress = link is null ? [] : FilterReply.Read(socket, link.Index, Filter.Ingress);
        var state = new TunnelState(
            link?.Index ?? 0,
            Find(socket, Ownership.TunnelBridge)?.Index ?? 0,
            TunnelFilters.HasDefaultDrops(ingress.Select(f => f.Filter)) ? ParseLocalEndpoint(link) : null,
            [],
            [],
            [],
            [],
            [.. TunnelNeighbour.ReadAll(socket)]
        );
        foreach (var index in qdiscs.Where(q => q.IsClsact).Select(q => q.LinkIndex))
        {
            var egress = FilterReply.Read(socket, index, Filter.Egress);
            if (index == state.Link)
                state.Receivers.UnionWith(egress.Select(f => f.Filter.Handle));
            else if (egress.Find(f => TunnelFilters.IsToTunnel(f.Filter)) is { } ours)
                state.Parents[index] = (ours.Filter, ours.Target);
        }

        foreach (var found in ingress)
        {
            if (found.Sender is { } sender)
                state.Senders.Add(sender);
            if (found.Destination is { } subnet)
                state.Subnets[subnet] = found.Target;
        }

        return state;
    }

    /// <summary>Returns the tunnels whose components are all present.</summary>
    /// <param name="getLinkName">Resolves a link index to its name, or null if the link no longer exists.</param>
    public HostTunnels ToTunnels(Func<int, LinkName?> getLinkName)
    {
        var hosts = Senders
            .Where(h => Receivers.Contains(TunnelHop.GetHostNumber(h)))
            .ToLookup(TunnelHop.GetHostNumber);
        return new(
            Self ?? new TunnelEndpoint(default, 0),
            [
                .. Neighbours
                    .Where(n => Parents.TryGetValue(n.Link, out var parent) && parent.Target == Link)
                    .SelectMany(n => hosts[n.Number], (n, host) => (Name: getLinkName(n.Link), n.Gateway, Host: host))
                    .Where(h => h.Name is not null)
                    .Select(h => new TunnelHop(h.Name!.Value, h.Gateway, h.Host)),
            ],
            Subnets
                .Select(s => (Subnet: s.Key, Parent: getLinkName(s.Value)))
                .Where(s => s.Parent is not null)
                .ToImmutableDictionary(s => s.Subnet, s => s.Parent!.Value)
        );
    }

    /// <summary>Returns the alias that marks the link as fully configured.</summary>
    public static string FormatAlias(TunnelEndpoint self) =>
        string.Create(CultureInfo.InvariantCulture, $"{Ownership.TunnelAlias} {self.Address} {self.Port}");

    /// <returns>The link, or null if it does not exist or is not ours.</returns>
    private static ObservedLink? Find(NetlinkSocket socket, LinkName name) =>
        KernelTables.FindLink(socket, name)?.Link is { } link && Ownership.IsTunnelAlias(link.Alias) ? link : null;

    private static TunnelEndpoint? ParseLocalEndpoint(ObservedLink? link) =>
        link is { Kind: "vxlan", Up: true }
        && link.Alias.Split(' ') is [Ownership.TunnelAlias, var address, var port]
        && Ip.TryParse(address, out var ip)
        && ushort.TryParse(port, CultureInfo.InvariantCulture, out var number)
            ? new(ip, number)
            : null;
}
