namespace IpvlanActors.Domain.Routes;

/// <summary>The result of validating a route to a peer's block.</summary>
/// <param name="Route">The route to install, or null if there is none.</param>
/// <param name="Rejection">The reason there is no route, or null if it was accepted.</param>
public readonly record struct RouteVerdict(NetworkId Network, Route? Route, RouteRejection? Rejection)
{
    /// <summary>The owner's own address if containers can reach it through the route's tunnel, or null.</summary>
    public Ip? HostAddress { get; init; }

    /// <inheritdoc cref="HopVerdict.HasTunnelFallback"/>
    public bool HasTunnelFallback { get; init; }

    public bool IsAccepted => Route is not null;

    /// <summary>Whether the owner has advertised a next hop.</summary>
    public bool IsAdvertised => !ReferenceEquals(Rejection, RouteRejection.NotAdvertised);

    /// <summary>Whether the router handles the destination, so no route is needed.</summary>
    public bool IsViaRouter => Rejection?.Code == RejectCodes.Routed;

    /// <summary>The next hop, or the remote endpoint of a tunnelled route.</summary>
    public Ip? NextHop => Route?.Tunnel ?? Route?.NextHop ?? Rejection?.NextHop;
}

/// <param name="Code">One of <see cref="RejectCodes"/>.</param>
/// <param name="Reason">A human-readable explanation.</param>
/// <param name="NextHop">The advertised next hop.</param>
public sealed record RouteRejection(string Code, string Reason, Ip? NextHop)
{
    /// <summary>Not an error: the host has no endpoint on the network or has not sent an update yet.</summary>
    public static RouteRejection NotAdvertised { get; } =
        new("untold", "the owner has not advertised a next hop", null);

    /// <summary>Whether it counts only if it persists, because the network may still be attaching.</summary>
    public bool HasGracePeriod { get; init; }
}

/// <summary>Codes by which rejected routes and route messages are counted.</summary>
public static class RejectCodes
{
    public const string NotAttached = "not-attached";
    public const string OwnBlock = "own-block";
    public const string Connected = "connected";
    public const string NextHop = "next-hop";
    public const string Unreadable = "unreadable";

    /// <summary>Not an error: the network or host is configured to send these packets to the router.</summary>
    public const string Routed = "routed";
}

/// <summary>The result of validating a peer's next hop, shared by all routes through it.</summary>
/// <param name="Device">The hop's link, or null if the hop was rejected.</param>
/// <param name="Connected">
/// This host's directly connected subnets that overlap the network. Routes that overlap them are rejected.
/// </param>
public sealed record HopVerdict(LinkName? Device, ImmutableArray<Prefix> Connected, RouteRejection? Rejection)
{
    /// <summary>The remote tunnel endpoint, or null if the hop is on-link.</summary>
    public Ip? Tunnel { get; init; }

    /// <summary>Whether <see cref="Tunnel"/> is in a subnet of <see cref="Device"/>.</summary>
    public bool IsTunnelOnLink { get; init; }

    /// <summary>Whether a tunnel replaces the hop if it does not respond, because it may be in another rack.</summary>
    public bool HasTunnelFallback { get; init; }
}

/// <summary>
/// Validates peer advertisements. The registry determines block ownership, and a peer supplies only its next hop. The
/// hop must be on-link on the network's parent or reachable by tunnel, and the route must not divert local traffic.
/// </summary>
public static class RouteVerifier
{
    /// <param name="offSegment">
    /// The link and tunnel endpoint of each host whose link-local next hop does not respond.
    /// </param>
    public static HopVerdict Validate(HopAdvertisement ad, RouteBasis basis, IReadOnlySet<(LinkName, Ip)> offSegment)
    {
        if (
            !basis.View.Networks.TryGetValue(ad.Network, out var network)
            || network is not { Spec: { IsRouted: true } spec, Parent: { } parent }
        )
        {
            return RejectForNow(ad, RejectCodes.NotAttached, "the network is not attached on this host");
        }

        if (basis.Kernel.Link(parent.Name) is not { Up: true } link)
            return RejectForNow(ad, RejectCodes.NextHop, $"the parent link {parent.Name} is missing or down");
        var mode = basis.Fabric.GetMode(spec);
        var canTunnel = mode == BetweenRacks.Tunnel && CanTunnel(ad, basis.Fabric);
        if (spec.AlwaysTunnels && !canTunnel)
        {
            var cause = DescribeMissingTunnel(ad, mode, basis.Fabric);
            return RejectForNow(ad, RejectCodes.NextHop, $"the network has within_rack=tunnel, but {cause}");
        }

        var isSilent = canTunnel && offSegment.Contains((link.Name, ad.Tunnel!.Value));
        var tunnel = canTunnel && (spec.AlwaysTunnels || NeedsTunnel(ad, link, basis, isSilent)) ? ad.Tunnel : null;
        if (
            tunnel is null
            && CheckOnLink(ad, link, basis.Kernel) is { IsElsewhere: var isOffSegment, Reason: var reason }
        )
        {
            // A link that has just come up gets its link-local address only after duplicate address detection.
            return ad.NextHop is { IsV6: true, IsLinkLocal: true } ? RejectForNow(ad, RejectCodes.NextHop, reason)
                : !isOffSegment ? Reject(ad, RejectCodes.NextHop, reason)
                : mode == BetweenRacks.Routed ? Reject(ad, RejectCodes.Routed, "traffic is sent via the router")
                : Reject(ad, RejectCodes.NextHop, $"{reason}, and {DescribeMissingTunnel(ad, mode, basis.Fabric)}");
        }

        return new(
            link.Name,
            [
                .. basis
                    .Kernel.Addresses.Select(a => a.Address.Prefix)
                    .Where(p => !p.IsSingle && spec.Subnets.Any(s => s.Prefix.Overlaps(p))),
            ],
            null
        )
        {
            Tunnel = tunnel,
            HasTunnelFallback = canTunnel && tunnel is null && NeedsTunnel(ad, link, basis, isSilent: true),
            IsTunnelOnLink =
                tunnel is { } host
                && basis.Kernel.Addresses.Any(a => a.LinkIndex == link.Index && a.Address.Prefix.Contains(host)),
        };
    }

    /// <param name="hop">
    /// The result of <see cref="Validate(HopAdvertisement, RouteBasis, IReadOnlySet{ValueTuple{LinkName, Ip}})"/> for
    /// <paramref name="ad"/>.
    /// </param>
    public static RouteVerdict Validate(Prefix block, HopAdvertisement ad, HopVerdict hop, RouteBasis basis)
    {
        if (hop.Device is not { } device)
            return new(ad.Network, null, hop.Rejection);
        foreach (var connected in hop.Connected)
        {
            if (connected.Overlaps(block))
            {
                return new(
                    ad.Network,
                    null,
                    new(RejectCodes.Connected, $"the block overlaps directly connected subnet {connected}", ad.NextHop)
                );
            }
        }

        return basis.FindConflictingBlock(ad.Network, block) is { } localBlock
            ? new(
                ad.Network,
                null,
                new(RejectCodes.OwnBlock, $"the block overlaps this host's block {localBlock}", ad.NextHop)
            )
            : new(
                ad.Network,
                hop.Tunnel is { } host
                    ? Route.ViaTunnel(block, host, device, hop.IsTunnelOnLink)
                    : Route.ToPeer(block, ad.NextHop, device),
                null
            )
            {
                HostAddress = GetHostAddress(ad, hop),
                HasTunnelFallback = hop.HasTunnelFallback,
            };
    }

    /// <summary>Returns the tunnelled route to the advertising host's own address, or null if it needs none.</summary>
    public static Route? GetHostRoute(HopAdvertisement ad, HopVerdict hop) =>
        GetHostAddress(ad, hop) is { } address && hop is { Tunnel: { } host, Device: { } device }
            ? Route.ViaTunnel(Prefix.Single(address), host, device, hop.IsTunnelOnLink)
            : null;

    private static Ip? GetHostAddress(HopAdvertisement ad, HopVerdict hop) =>
        hop.Tunnel is not null
        && ad is { AcceptsHostTraffic: true, NextHop.IsLinkLocal: false }
        && ad.NextHop.Family == ad.Family
            ? ad.NextHop
            : null;

    private static HopVerdict Reject(HopAdvertisement ad, string code, string reason) =>
        new(null, [], new(code, reason, ad.NextHop));

    private static HopVerdict RejectForNow(HopAdvertisement ad, string code, string reason) =>
        new(null, [], new(code, reason, ad.NextHop) { HasGracePeriod = true });

    private static bool CanTunnel(HopAdvertisement ad, Fabric fabric) =>
        fabric.LocalVtep is { Address: var self }
        && ad.Tunnel is { } host
        && host.Family == self.Family
        && host != self;

    /// <summary>Whether the advertising host, which accepts tunnels, is on another segment.</summary>
    /// <param name="isSilent">Whether its link-local next hop has failed to respond.</param>
    private static bool NeedsTunnel(HopAdvertisement ad, ObservedLink link, RouteBasis basis, bool isSilent)
    {
        var (self, host) = (basis.Fabric.LocalVtep!.Address, ad.Tunnel!.Value);
        var linkAddresses = basis
            .Kernel.Addresses.Where(a => a.LinkIndex == link.Index)
            .Select(a => a.Address)
            .ToList();
        if (ad.NextHop is not { IsV6: true, IsLinkLocal: true })
        {
            // A parent without an address may have just lost one on the peer's segment. It needs a tunnel only if this
            // host still has its tunnel endpoint, and the peer's endpoint is behind a router.
            var canTellSegment =
                linkAddresses.Exists(a => a.Address.Family == ad.NextHop.Family && !a.Address.IsLinkLocal)
                || (
                    basis.Kernel.Addresses.Any(a => a.Address.Address == self)
                    && !basis.Kernel.Addresses.Any(a => a.Address.Prefix.Contains(host))
                );
            return canTellSegment
                && !linkAddresses.Exists(a => a.Prefix.Contains(ad.NextHop))
                && !basis.Kernel.Addresses.Any(a => a.Address.Address == ad.NextHop);
        }

        // A link-local next hop does not identify a segment. The peer is local if its tunnel endpoint is in a connected
        // subnet. Otherwise, tunnel if the next hop does not respond or is also one of our own addresses.
        return !basis.Kernel.Addresses.Any(a => a.Address.Prefix.Contains(host))
            && (isSilent || linkAddresses.Exists(a => a.Address == ad.NextHop));
    }

    /// <returns>
    /// Null if the hop is on-link. Otherwise the reason, with IsElsewhere set if the hop is merely on another segment.
    /// </returns>
    private static (bool IsElsewhere, string Reason)? CheckOnLink(
        HopAdvertisement ad,
        ObservedLink link,
        ObservedKernel kernel
    )
    {
        var isLinkLocal = ad.NextHop is { IsV6: true, IsLinkLocal: true };
        if (ad.NextHop.Family != ad.Family && !isLinkLocal)
            return (false, $"the next hop {ad.NextHop} must be an {ad.Family.Name()} or link-local address");
        var onLink = false;
        foreach (var address in kernel.Addresses)
        {
            var isOnParent = address.LinkIndex == link.Index;
            if (address.Address.Address == ad.NextHop && (isOnParent || !isLinkLocal))
            {
                return (
                    false,
                    $"the next hop {ad.NextHop} is also assigned to this host. Remove the duplicate address from "
                        + "one of the two hosts"
                );
            }

            onLink |= isOnParent && address.Address.Prefix.Contains(ad.NextHop);
        }

        if (onLink)
            return null;
        return isLinkLocal
            ? (
                false,
                $"the next hop {ad.NextHop} is link-local, but {link.Name} has no link-local address on this host. "
                    + $"Enable IPv6 on the link (net.ipv6.conf.{link.Name}.disable_ipv6 = 0)"
            )
            : (true, $"the next hop {ad.NextHop} is not on-link on {link.Name}");
    }

    private static string DescribeMissingTunnel(HopAdvertisement ad, BetweenRacks mode, Fabric fabric) =>
        (fabric.LocalVtep, ad.Tunnel) switch
        {
            _ when mode == BetweenRacks.Off => "routing between segments is disabled (-o between_racks=off or "
                + "ipvland.fabric.between-racks)",
            (null, _) => "tunnels are unavailable because ipvland.cluster.bind is a loopback address",
            (_, null) => "the remote host has tunnels disabled (ipvland.fabric.between-racks)",
            ({ Address: var self }, { } host) when self.Family == host.Family && self != host =>
                $"that link has no {ad.NextHop.Family.Name()} address on this host. Assign it one",
            ({ Address: var self }, { } host) => $"a tunnel cannot be created from {self} to {host}",
        };
}
