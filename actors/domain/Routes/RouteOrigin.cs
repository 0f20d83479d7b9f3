using IpvlanActors.Domain.Encryption;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Ipam;

namespace IpvlanActors.Domain.Routes;

/// <summary>Selects the next hops that this host advertises for routed networks in which it has endpoints.</summary>
public static class RouteOrigin
{
    /// <param name="advertised">The current advertisements for this network.</param>
    public static ImmutableArray<HopAdvertisement> GetAdvertisements(
        NetworkId id,
        HostNetworkState network,
        ObservedKernel kernel,
        ImmutableArray<HopAdvertisement> advertised,
        Fabric? fabric = null
    ) =>
        !ShouldAdvertise(network)
            ? []
            :
            [
                .. network
                    .Spec!.Subnets.Select(s => s.Prefix.Family)
                    .Distinct()
                    .Select(family =>
                        (
                            Family: family,
                            Hop: SelectNextHop(
                                network,
                                family,
                                kernel,
                                FindAdvertisedHop(advertised, family),
                                fabric?.LocalVtep?.Address
                            )
                        )
                    )
                    .Where(h => h.Hop is not null)
                    .Select(h => new HopAdvertisement(id, h.Family, h.Hop!.Value)
                    {
                        Tunnel = fabric?.GetVtep(network.Spec!)?.Address,
                        AcceptsHostTraffic = fabric?.GetVtep(network.Spec!) is not null,
                        Encryption = network.Spec!.IsEncrypted ? GetKey(kernel, fabric) : null,
                    }),
            ];

    private static PeerKey? GetKey(ObservedKernel kernel, Fabric? fabric) =>
        kernel.Encryption is { PublicKey.Length: > 0 } link && fabric?.LocalVtep is { } self
            ? new(link.PublicKey, self.Address, fabric.EncryptionPort)
            : null;

    private static Ip? FindAdvertisedHop(ImmutableArray<HopAdvertisement> advertised, IpFamily family) =>
        advertised.Where(ad => ad.Family == family).Select(ad => (Ip?)ad.NextHop).FirstOrDefault();

    /// <summary>
    /// Whether to advertise the network: it is routed, and has local endpoints or is always advertised.
    /// </summary>
    public static bool ShouldAdvertise(HostNetworkState network) =>
        network.Spec is { IsRouted: true } spec && (!network.Holders.IsEmpty || spec.IsAlwaysAdvertised);

    /// <summary>
    /// Whether an advertisement gives the hosts in other racks a tunnel to this one. That takes a route: to a container
    /// or a block, or with NAT to the host's own address on the parent.
    /// </summary>
    public static bool CreatesTunnel(HopAdvertisement ad, HostView view) =>
        ad.Tunnel is not null
        && view.Networks.GetValueOrDefault(ad.Network) is { } network
        && (
            !network.Holders.IsEmpty
            || network.Blocks.Keys.Any(block => block.Family == ad.Family)
            || (network.Spec is { HasNat: true } && !ad.NextHop.IsLinkLocal)
        );

    /// <summary>
    /// Returns the host's address on the network's parent link. Addresses on other links do not work, because ipvlan
    /// looks up IPv4 routes with the parent as the output device. If the parent has no address of the family, as with a
    /// newly created VLAN, its IPv6 link-local address serves both families (RFC 5549, <c>via inet6</c>).
    /// </summary>
    /// <param name="advertised">
    /// The previously advertised address. It is kept while it exists, because a newer one may be a floating address,
    /// such as keepalived's.
    /// </param>
    /// <param name="own">The host's cluster address. It replaces any other address of its subnet.</param>
    public static Ip? SelectNextHop(
        HostNetworkState network,
        IpFamily family,
        ObservedKernel kernel,
        Ip? advertised = null,
        Ip? own = null
    )
    {
        if (network.Parent is not { } parent || kernel.Link(parent.Name) is not { Up: true } link)
            return null;
        // Skip tentative addresses, which may be duplicates.
        var linkAddresses = kernel
            .Addresses.Where(a => a.LinkIndex == link.Index && !a.Tentative && !a.IsService)
            .ToList();
        var candidates = linkAddresses
            .Where(a => a.Address.Address.Family == family && !a.Address.Address.IsLinkLocal)
            .ToList();
        if (family == IpFamily.V6)
            candidates.Reverse(); // The kernel lists IPv6 addresses newest first, but IPv4 oldest first.
        if (candidates.Exists(a => !a.MayFloat))
            candidates.RemoveAll(a => a.MayFloat && a.Address.Address != own);
        var chosen = candidates.Find(a => a.Address.Address == advertised)
            ?? candidates.Find(IsStable)
            ?? candidates.FirstOrDefault()
            ?? linkAddresses.Find(IsLinkLocal6);
        return candidates.Exists(a => a.Address.Address == own && a.Address.Prefix.Contains(chosen!.Address.Address))
            ? own
            : chosen?.Address.Address;
    }

    /// <summary>
    /// Whether an address is likely to stay on this host. A /32 or /128 is usually a virtual IP shared between hosts,
    /// and temporary or deprecated addresses expire.
    /// </summary>
    private static bool IsStable(ObservedAddress address) =>
        !address.Secondary && address.Address.PrefixLength < address.Address.Address.BitWidth;

    private static bool IsLinkLocal6(ObservedAddress address) =>
        address.Address.Address is { IsV6: true, IsLinkLocal: true };
}
