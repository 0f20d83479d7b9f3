namespace IpvlanActors.Domain.Kernel;

/// <summary>
/// The VXLAN tunnels to hosts on other segments, which share one device. L3 ipvlan uses only routes through the parent
/// link, so packets are sent there to a synthetic MAC address for the remote host. A filter on the parent redirects
/// them to the VXLAN device.
/// </summary>
/// <param name="Self">The local tunnel endpoint, which peers accept as a source.</param>
/// <param name="Hops">One next hop per remote host, parent link and address family.</param>
/// <param name="Subnets">The parent link that receives inbound traffic for each subnet and host address.</param>
public sealed record HostTunnels(
    TunnelEndpoint Self,
    ImmutableHashSet<TunnelHop> Hops,
    ImmutableDictionary<Prefix, LinkName> Subnets
)
{
    /// <summary>
    /// Whether the observed tunnels have a missing, surplus or outdated component that the other properties omit.
    /// </summary>
    public bool NeedsRepair { get; init; }

    /// <summary>
    /// The destinations that each link may send into the tunnels. The receiver selects the parent by destination, so a
    /// parent that sends only to its own networks reaches only their parent on the other host, whatever its name.
    /// </summary>
    public ImmutableHashSet<TunnelDestination> Destinations { get; init; } = [];

    /// <summary>Whether IPv4 fragments pass through <see cref="Ownership.TunnelFragmenter"/>.</summary>
    public bool HasFragmenter => Self.Address.IsV6;

    /// <summary>The remote tunnel endpoints. Packets from other sources are not accepted.</summary>
    public IEnumerable<Ip> Hosts => Hops.Select(h => h.Host).Distinct();

    /// <summary>The egress links of tunnelled routes.</summary>
    public IEnumerable<LinkName> Links => Hops.Select(h => h.Link).Distinct();

    /// <param name="hasInnerAddresses">Whether hosts have an IPv6 address inside the tunnels for probing.</param>
    /// <returns>Null if no route needs a tunnel.</returns>
    public static HostTunnels? Create(
        TunnelEndpoint self,
        IEnumerable<Route> routes,
        IEnumerable<(Prefix Subnet, LinkName Parent)> subnets,
        bool hasInnerAddresses = false
    )
    {
        ImmutableHashSet<TunnelHop> hops = [.. routes.Select(TunnelHop.FromRoute).OfType<TunnelHop>()];
        if (hops.IsEmpty)
            return null;
        var parents = hops.Select(h => h.Link).ToHashSet();
        List<TunnelDestination> destinations =
        [
            .. subnets.Where(s => parents.Contains(s.Parent)).Select(s => new TunnelDestination(s.Parent, s.Subnet)),
        ];
        if (hasInnerAddresses)
        {
            destinations.AddRange(
                parents.Append(Ownership.TunnelBridge).Select(l => new TunnelDestination(l, TunnelHop.InnerAddresses))
            );

            // Packets from the fragmenter link return through the bridge. They were checked on their way there.
            if (self.Address.IsV6)
                destinations.Add(new(Ownership.TunnelBridge, PolicyRule.AnySource(IpFamily.V4)));
            hops = hops.Union(hops.Select(h => TunnelHop.ToInnerAddress(h.Host)));
            subnets = subnets.Append(
                (Prefix.Create(self.InnerAddress, self.InnerAddress.BitWidth), Ownership.TunnelBridge)
            );
        }

        // Two IPv6 hosts can hash to the same gateway address. Keep the host with the lower address.
        hops = [.. hops.OrderBy(h => h.Host).DistinctBy(h => (h.Link, h.Gateway))];
        return new(self, hops, subnets.DistinctBy(s => s.Subnet).ToImmutableDictionary(s => s.Subnet, s => s.Parent))
        {
            Destinations = [.. destinations],
        };
    }

    /// <summary>Also lets the link of each route send to the route's destination.</summary>
    public HostTunnels WithDestinations(IEnumerable<Route> routes) =>
        this with
        {
            Destinations = Destinations.Union(
                routes.Select(r => new TunnelDestination(r.Device!.Value, r.Destination))
            ),
        };

    /// <summary>Also delivers packets for the host's own addresses on the parents that tunnelled routes use.</summary>
    public HostTunnels WithHostAddresses(ObservedKernel kernel)
    {
        var parents = Links.Where(l => l != Ownership.TunnelBridge).Select(kernel.Link).OfType<ObservedLink>();
        var addresses = parents
            .OrderBy(p => p.Index)
            .Join(kernel.Addresses, p => p.Index, a => a.LinkIndex, (p, a) => (a.Address.Address, Parent: p.Name))
            .Where(a => !a.Address.IsLinkLocal && !Subnets.Keys.Any(s => s.Contains(a.Address)))
            .DistinctBy(a => a.Address)
            .Select(a => KeyValuePair.Create(Prefix.Single(a.Address), a.Parent));
        return this with { Subnets = Subnets.AddRange(addresses) };
    }

    public bool Equals(HostTunnels? other) =>
        other is not null
        && Self == other.Self
        && NeedsRepair == other.NeedsRepair
        && Hops.SetEquals(other.Hops)
        && Destinations.SetEquals(other.Destinations)
        && Subnets.Count == other.Subnets.Count
        && Subnets.All(s => other.Subnets.TryGetValue(s.Key, out var parent) && parent == s.Value);

    public override int GetHashCode() => HashCode.Combine(Self, Hops.Count, Subnets.Count);
}

/// <summary>Permits packets from a link to enter the tunnels if their destination is in the prefix.</summary>
public readonly record struct TunnelDestination(LinkName Link, Prefix Prefix)
{
    /// <summary>Whether only ICMPv6 is permitted. Parents use the hosts' inner addresses only for probes.</summary>
    public bool IsProbeOnly => Prefix == TunnelHop.InnerAddresses && Link != Ownership.TunnelBridge;
}

/// <summary>A host's VXLAN tunnel endpoint (VTEP).</summary>
/// <param name="Port">The UDP port, the same on all hosts. Also the TCP probe port inside the tunnel.</param>
public sealed record TunnelEndpoint(Ip Address, ushort Port)
{
    /// <summary>The host's address inside the tunnels, assigned to the tunnel bridge.</summary>
    public Ip InnerAddress => TunnelHop.ToInnerAddress(Address).Gateway;
}

/// <summary>A synthetic next hop on a parent link that represents a host on another segment.</summary>
/// <param name="Gateway">The gateway address used in routes.</param>
/// <param name="Host">The remote tunnel endpoint.</param>
public readonly record struct TunnelHop(LinkName Link, Ip Gateway, Ip Host)
{
    /// <summary>Gateways use the ISATAP format fe80::5efe:A.B.C.D (RFC 5214).</summary>
    private const ulong LinkLocalPrefix = 0xFE80_0000_0000_0000;

    private const ulong IsatapMarker = 0x0000_5EFE_0000_0000;

    /// <summary>The prefix of all hosts' addresses inside the tunnels.</summary>
    public static Prefix InnerAddresses { get; } =
        Prefix.Create(Ip.FromBits(LinkLocalPrefix, IsatapMarker, IpFamily.V6), 96);

    /// <summary>Returns the hop to a host's own address inside the tunnel.</summary>
    public static TunnelHop ToInnerAddress(Ip host) => new(Ownership.TunnelBridge, GetGateway(host, IpFamily.V6), host);

    /// <summary>Returns a route's tunnel hop, or null if it is not tunnelled.</summary>
    public static TunnelHop? FromRoute(Route route) =>
        route is { Tunnel: { } host, NextHop: { } gateway, Device: { } link } ? new(link, gateway, host) : null;

    /// <summary>
    /// Returns the gateway for a tunnelled route to a remote host. An IPv4 route to an IPv4 host uses the host's
    /// address. Other routes use a synthetic link-local address, because the kernel rejects gateways that are reached
    /// through another link.
    /// </summary>
    public static Ip GetGateway(Ip host, IpFamily family) =>
        host.IsV4 && family == IpFamily.V4
            ? host
            : Ip.FromBits(LinkLocalPrefix, IsatapMarker | GetHostNumber(host), IpFamily.V6);

    /// <summary>
    /// Returns the IPv4 gateway for a host on the same segment: its address, moved into the reserved 240.0.0.0/4. A
    /// neighbour entry for the real address would also divert the tunnel's outer packets.
    /// </summary>
    public static Ip GetNeighbourGateway(uint hostNumber) => Ip.FromBits(0, hostNumber | 0xF000_0000, IpFamily.V4);

    /// <summary>
    /// Returns the last four bytes of a host's synthetic MAC address: its IPv4 address, or the FNV-1a hash of its IPv6
    /// address. Hashing is needed because addresses in different racks often differ only in the middle.
    /// </summary>
    public static uint GetHostNumber(Ip host)
    {
        if (host.IsV4)
            return (uint)host.Low;
        Span<byte> bytes = stackalloc byte[16];
        host.WriteNetworkBytes(bytes);
        var hash = 2166136261u;
        foreach (var part in bytes)
            hash = (hash ^ part) * 16777619u;
        return hash;
    }
}
