using IpvlanActors.Domain.Encryption;

namespace IpvlanActors.Domain.Routes;

/// <summary>
/// Advertises a host's next hop for one network and address family. Block ownership comes from the registry, so one
/// advertisement covers all of a host's blocks and cannot claim another host's.
/// </summary>
/// <param name="NextHop">
/// An address on the network's parent link. An IPv6 link-local address serves both families.
/// </param>
public readonly record struct HopAdvertisement(NetworkId Network, IpFamily Family, Ip NextHop)
{
    /// <summary>The tunnel endpoint for peers on other segments, or null if the host does not accept tunnels.</summary>
    public Ip? Tunnel { get; init; }

    /// <summary>
    /// Whether the host accepts tunnelled packets for <see cref="NextHop"/> itself, rather than dropping them.
    /// </summary>
    public bool AcceptsHostTraffic { get; init; }

    /// <summary>The host's WireGuard key if the network is encrypted, or null.</summary>
    public PeerKey? Encryption { get; init; }

    public HopKey Key => new(Network, Family);
}

/// <summary>Identifies an advertisement. A host has at most one next hop per key.</summary>
public readonly record struct HopKey(NetworkId Network, IpFamily Family);
