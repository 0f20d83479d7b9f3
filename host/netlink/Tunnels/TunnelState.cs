using System.Collections.Immutable;
using System.Globalization;
using IpvlanActors.Netlink.Traffic;

namespace IpvlanActors.Netlink.Tunnels;

/// <summary>The tunnel components in the kernel. After a crash, any subset may exist.</summary>
/// <param name="Link">The index of our VXLAN link, or 0 if there is none.</param>
/// <param name="Bridge">The index of the VXLAN link's bridge, or 0 if there is none.</param>
/// <param name="Self">The local tunnel endpoint, or null if the link is incomplete or lacks the drop filters.</param>
/// <param name="Senders">The hosts whose packets are accepted.</param>
/// <param name="Receivers">The 32-bit identifiers of the remote hosts that have an egress tunnel filter.</param>
/// <param name="Subnets">Maps each subnet to the index of the parent that receives its packets.</param>
/// <param name="Parents">Maps the index of each link that has tunnel filters to those filters.</param>
internal sealed record TunnelState(
    int Link,
    int Bridge,
    TunnelEndpoint? Self,
    HashSet<Ip> Senders,
    HashSet<uint> Receivers,
    Dictionary<Prefix, int> Subnets,
    Dictionary<int, ParentFilters> Parents,
    HashSet<TunnelNeighbour> Neighbours
)
{
    /// <summary>The last word of the tunnel link's alias. A link without it is re-created.</summary>
    private const string Guarded = "guarded";

    /// <summary>The guards of the tunnel link and the fragmenter link, if these exist.</summary>
    public List<TunnelGuard> Guards { get; } = [];

    /// <summary>The link that refragments IPv4 packets, or null if there is none.</summary>
    public ObservedLink? Fragmenter { get; private init; }

    /// <summary>Maps each filter for "too big" errors to the index of the parent that receives them.</summary>
    public Dictionary<Filter, int> ErrorFilters { get; } = [];

    /// <summary>The links with an ingress qdisc, on which the kernel would attach egress filters to ingress.</summary>
    public HashSet<int> IngressOnly { get; } = [];

    /// <summary>Whether the bridge is up without the host's inner address.</summary>
    private bool LacksInnerAddress { get; init; }

    private bool SupportsBpf { get; init; }

    public static TunnelState Read(NetlinkSocket socket, bool supportsBpf)
    {
        var (link, bridge) = (Find(socket, Ownership.TunnelLink), Find(socket, Ownership.TunnelBridge));
        var ingress = link is null ? [] : FilterReply.Read(socket, link.Index, Filter.Ingress);
        var self =
            link?.MasterIndex == bridge?.Index && TunnelFilters.HasDefaultDrops(ingress.Select(f => f.Filter))
                ? ParseLocalEndpoint(link)
                : null;
        HashSet<TunnelNeighbour> neighbours = [.. TunnelNeighbour.ReadAll(socket)];
        var state = new TunnelState(link?.Index ?? 0, bridge?.Index ?? 0, self, [], [], [], [], neighbours)
        {
            Fragmenter = Find(socket, Ownership.TunnelFragmenter),
            SupportsBpf = supportsBpf,
            LacksInnerAddress =
                bridge is { Up: true }
                && !KernelTables.Addresses(socket, bridge.Index).Exists(a => a.Address.Address == self?.InnerAddress),
        };
        state.ReadEgressFilters(socket);
        foreach (var found in ingress)
        {
            if (found.Sender is { } sender)
                state.Senders.Add(sender);
            if (found.Destination is { } subnet)
                state.Subnets[subnet] = found.Target;
            if (TunnelFilters.IsForErrors(found.Filter))
                state.ErrorFilters[found.Filter] = found.Target;
        }

        return state;
    }

    /// <summary>Returns the filters that a parent needs for one remote host, and their target links.</summary>
    public IEnumerable<(Filter Filter, int Target)> GetRedirects(int parent, uint host)
    {
        yield return (ParentFilters.ToTunnel(parent, host), Link);
        if (Fragmenter is not null && parent != Bridge)
            yield return (ParentFilters.ToFragmenter(parent, host), Fragmenter.Index);
    }

    /// <summary>Returns the filters for large unfragmented packets that a parent needs for its remote hosts.</summary>
    public IEnumerable<UnfragmentedFilter> GetUnfragmented(int parent, IEnumerable<uint> hosts) =>
        SupportsBpf && Fragmenter is not null && parent != Bridge
            ? UnfragmentedFilter.Create(parent, hosts, Fragmenter.Index)
            : [];

    /// <summary>Returns the tunnels that carry traffic, and whether any other component needs repair.</summary>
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
                    .Where(n => !IngressOnly.Contains(n.Link))
                    .Where(n => Parents.GetValueOrDefault(n.Link)?.Steers(n.Link, n.Number, Link) == true)
                    .SelectMany(n => hosts[n.Number], (n, host) => (Name: getLinkName(n.Link), n.Gateway, Host: host))
                    .Where(h => h.Name is not null)
                    .Select(h => new TunnelHop(h.Name!.Value, h.Gateway, h.Host)),
            ],
            Subnets
                .Select(s => (Subnet: s.Key, Parent: getLinkName(s.Value)))
                .Where(s => s.Parent is not null)
                .ToImmutableDictionary(s => s.Subnet, s => s.Parent!.Value)
        )
        {
            Destinations = [.. Guards.SelectMany(g => g.Destinations)],
            NeedsRepair = NeedsRepair(),
        };
    }

    /// <summary>Returns the alias that marks the link as fully configured.</summary>
    public static string FormatAlias(TunnelEndpoint self) =>
        string.Create(CultureInfo.InvariantCulture, $"{Ownership.TunnelAlias} {self.Address} {self.Port} {Guarded}");

    private void ReadEgressFilters(NetlinkSocket socket)
    {
        var qdiscs = socket.Dump<QdiscReply>("tc qdisc show", TbfMessages.Dump, TbfMessages.TryParse);
        var guarded = new[] { Link, Fragmenter?.Index ?? 0 }
            .Where(index => index != 0)
            .ToDictionary(index => index, index => new TunnelGuard(index, HasQdisc: false, []));
        foreach (var qdisc in qdiscs.Where(q => q.IsIngress))
        {
            if (!qdisc.IsClsact)
                IngressOnly.Add(qdisc.LinkIndex);

            var egress = FilterReply.Read(socket, qdisc.LinkIndex, Filter.Egress);
            if (qdisc.LinkIndex == Link)
                Receivers.UnionWith(egress.Where(f => TunnelFilters.IsToHost(f.Filter)).Select(f => f.Filter.Handle));
            if (guarded.ContainsKey(qdisc.LinkIndex))
                guarded[qdisc.LinkIndex] = new(qdisc.LinkIndex, HasQdisc: true, egress);
            else if (ParentFilters.From(egress) is { IsEmpty: false } ours)
                Parents[qdisc.LinkIndex] = ours;
        }

        Guards.AddRange(guarded.Values);
    }

    private bool NeedsRepair()
    {
        var redirects = Parents.Values.SelectMany(p => p.Redirects).Select(r => (r.Key, r.Value)).ToHashSet();
        var errorFilters = ErrorFilters.Select(f => (f.Key, f.Value)).ToHashSet();
        var unfragmented = Parents.Values.SelectMany(p => p.Unfragmented).ToHashSet();
        var destinations = Guards.SelectMany(g => g.Destinations).ToHashSet();
        return LacksInnerAddress
            || !Guards.TrueForAll(g => g.PermitsOnly(destinations))
            || (Self is { Address.IsV6: true } && Fragmenter is not { Up: true })
            || Parents.Values.Any(p => p.Marker is null)
            || !redirects.SetEquals(Neighbours.SelectMany(n => GetRedirects(n.Link, n.Number)))
            || !unfragmented.SetEquals(
                Neighbours.GroupBy(n => n.Link, n => n.Number).SelectMany(hosts => GetUnfragmented(hosts.Key, hosts))
            )
            || !errorFilters.SetEquals(
                Subnets.Where(s => !s.Key.IsSingle).Select(s => (TunnelFilters.ErrorsAbout(Link, s.Key), s.Value))
            );
    }

    /// <returns>The link, or null if it does not exist or is not ours.</returns>
    private static ObservedLink? Find(NetlinkSocket socket, LinkName name) =>
        KernelTables.FindLink(socket, name)?.Link is { } link && Ownership.IsTunnelAlias(link.Alias) ? link : null;

    private static TunnelEndpoint? ParseLocalEndpoint(ObservedLink? link) =>
        link is { Kind: "vxlan", Up: true }
        && link.Alias.Split(' ') is [Ownership.TunnelAlias, var address, var port, Guarded]
        && Ip.TryParse(address, out var ip)
        && ushort.TryParse(port, CultureInfo.InvariantCulture, out var number)
            ? new(ip, number)
            : null;
}
