using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Domain.Routes;

/// <summary>The result of validating a route to a peer's block.</summary>
/// <param name="Route">The route to install, or null if there is none.</param>
/// <param name="Why">The reason there is no route, or null if it was accepted.</param>
public readonly record struct RouteVerdict(NetworkId Network, Route? Route, RouteRejection? Why)
{
    public bool IsAccepted => Route is not null;

    /// <summary>Whether the owner has advertised a next hop.</summary>
    public bool IsTold => !ReferenceEquals(Why, RouteRejection.Untold);

    /// <summary>Whether the router handles the destination, so no route is needed.</summary>
    public bool IsRouters => Why?.Code == RejectCodes.Routed;

    /// <summary>The next hop, or the remote endpoint of a tunnelled route.</summary>
    public Ip? NextHop => Route?.Tunnel ?? Route?.NextHop ?? Why?.NextHop;
}

/// <param name="Code">One of <see cref="RejectCodes"/>.</param>
/// <param name="Reason">A human-readable explanation.</param>
/// <param name="NextHop">The advertised next hop.</param>
public sealed record RouteRejection(string Code, string Reason, Ip? NextHop)
{
    /// <summary>Not an error: the host has no endpoint on the network or has not sent an update yet.</summary>
    public static RouteRejection Untold { get; } = new("untold", "the owner has not advertised a next hop", null);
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

    /// <summary>
    /// Whether the rejection gets a grace period, because this host may still be attaching the network.
    /// </summary>
    public static bool MayCome(string code) => code is NotAttached;
}

/// <summary>The result of validating an advertised next hop, independent of any block.</summary>
/// <param name="Device">The hop's link, or null if the hop was rejected.</param>
/// <param name="Connected">
/// Locally connected prefixes that overlap the network. Blocks that overlap them are rejected.
/// </param>
public sealed record HopVerdict(LinkName? Device, ImmutableArray<Prefix> Connected, RouteRejection? Why)
{
    /// <summary>The remote tunnel endpoint, or null if the hop is on-link.</summary>
    public Ip? Tunnel { get; init; }
}

/// <summary>
/// Validates peer advertisements. The registry determines block ownership, and a peer supplies only its next hop. The
/// hop must be on-link on the network's parent or reachable by tunnel, and the route must not divert local traffic.
/// </summary>
public static class RouteVerifier
{
    /// <param name="beyond">
    /// The link and tunnel endpoint of each host whose link-local next hop does not respond.
    /// </param>
    public static HopVerdict Judge(HopAd ad, RouteBasis basis, IReadOnlySet<(LinkName, Ip)> beyond)
    {
        if (
            !basis.View.Networks.TryGetValue(ad.Network, out var network)
            || network is not { Spec: { IsRouted: true } spec, Parent: { } parent }
        )
        {
            return Rejected(ad, RejectCodes.NotAttached, "the network is not attached on this host");
        }

        if (basis.Kernel.Link(parent.Name) is not { Up: true } link)
            return Rejected(ad, RejectCodes.NextHop, $"the parent link {parent.Name} is missing or down");
        var how = basis.Fabric.Of(spec);
        var tunnel = how == BetweenRacks.Tunnel && IsBeyond(ad, link, basis, beyond) ? ad.Tunnel : null;
        if (
            tunnel is null
            && WhyNotOnLink(ad, link, basis.Kernel) is { IsElsewhere: var isElsewhere, Reason: var reason }
        )
        {
            return !isElsewhere ? Rejected(ad, RejectCodes.NextHop, reason)
                : how == BetweenRacks.Routed ? Rejected(ad, RejectCodes.Routed, "traffic is sent via the router")
                : Rejected(ad, RejectCodes.NextHop, $"{reason}, and {WhyNoTunnel(ad, how, basis.Fabric)}");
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
        };
    }

    /// <param name="hop">
    /// The result of <see cref="Judge(HopAd, RouteBasis, IReadOnlySet{ValueTuple{LinkName, Ip}})"/> for
    /// <paramref name="ad"/>.
    /// </param>
    public static RouteVerdict Judge(Prefix block, HopAd ad, HopVerdict hop, RouteBasis basis)
    {
        if (hop.Device is not { } device)
            return new(ad.Network, null, hop.Why);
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

        return basis.TakenFrom(ad.Network, block) is { } own
            ? new(
                ad.Network,
                null,
                new(RejectCodes.OwnBlock, $"the block overlaps this host's block {own}", ad.NextHop)
            )
            : new(
                ad.Network,
                hop.Tunnel is { } host ? Route.ByTunnel(block, host, device) : Route.ToPeer(block, ad.NextHop, device),
                null
            );
    }

    private static HopVerdict Rejected(HopAd ad, string code, string reason) =>
        new(null, [], new(code, reason, ad.NextHop));

    /// <summary>Whether the advertising host is on another segment and accepts tunnels.</summary>
    private static bool IsBeyond(HopAd ad, ObservedLink link, RouteBasis basis, IReadOnlySet<(LinkName, Ip)> beyond)
    {
        if (basis.Fabric.End is not { Address: var self } || ad.Tunnel is not { } host)
            return false;
        if (host.Family != self.Family || host == self)
            return false;
        var here = basis.Kernel.Addresses.Where(a => a.LinkIndex == link.Index).Select(a => a.Address).ToList();
        if (ad.NextHop is not { IsV6: true, IsLinkLocal: true })
        {
            // A parent without an address may have just lost it and still be on the peer's segment.
            return here.Exists(a => a.Address.Family == ad.NextHop.Family && !a.Address.IsLinkLocal)
                && !here.Exists(a => a.Prefix.Contains(ad.NextHop))
                && !basis.Kernel.Addresses.Any(a => a.Address.Address == ad.NextHop);
        }

        // A link-local address does not identify a segment. Assume another segment if it does not respond or duplicates
        // a local address, unless the peer's tunnel endpoint is in a connected subnet.
        return !basis.Kernel.Addresses.Any(a => a.Address.Prefix.Contains(host))
            && (beyond.Contains((link.Name, host)) || here.Exists(a => a.Address == ad.NextHop));
    }

    /// <returns>
    /// Null if the hop is on-link. Otherwise the reason, with IsElsewhere set if the hop is merely on another segment.
    /// </returns>
    private static (bool IsElsewhere, string Reason)? WhyNotOnLink(HopAd ad, ObservedLink link, ObservedKernel kernel)
    {
        var scoped = ad.NextHop is { IsV6: true, IsLinkLocal: true };
        if (ad.NextHop.Family != ad.Family && !scoped)
            return (false, $"the next hop {ad.NextHop} must be an {ad.Family.Name()} or link-local address");
        var onLink = false;
        foreach (var address in kernel.Addresses)
        {
            var here = address.LinkIndex == link.Index;
            if (address.Address.Address == ad.NextHop && (here || !scoped))
            {
                return (
                    false,
                    $"the next hop {ad.NextHop} is also assigned to this host. Remove the duplicate address from "
                        + "one of the two hosts"
                );
            }

            onLink |= here && address.Address.Prefix.Contains(ad.NextHop);
        }

        if (onLink)
            return null;
        return scoped
            ? (
                false,
                $"the next hop {ad.NextHop} is link-local, but {link.Name} has no link-local address on this host. "
                    + $"Enable IPv6 on the link (net.ipv6.conf.{link.Name}.disable_ipv6 = 0)"
            )
            : (true, $"the next hop {ad.NextHop} is not on-link on {link.Name}");
    }

    private static string WhyNoTunnel(HopAd ad, BetweenRacks how, Fabric fabric) =>
        (fabric.End, ad.Tunnel) switch
        {
            _ when how == BetweenRacks.Off => "routing between segments is disabled (-o between_racks=off or "
                + "ipvland.fabric.between-racks)",
            (null, _) => "tunnels are unavailable because ipvland.cluster.bind is a loopback address",
            (_, null) => "the remote host does not accept tunnels: it runs an older version or has them disabled "
                + "(ipvland.fabric.between-racks)",
            ({ Address: var self }, { } host) => $"a tunnel cannot be created from {self} to {host}",
        };
}
