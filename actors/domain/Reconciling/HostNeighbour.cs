namespace IpvlanActors.Domain.Reconciling;

/// <summary>An IPv6 address of the parent link that containers of a <c>host_access</c> network may resolve.</summary>
/// <remarks>
/// In L2 mode a container's solicitation reaches the host's ipvlan link, but never the parent. Linux answers ARP there
/// for all of the host's addresses, but NDP only for those of that link. Copying the address to that link would divert
/// the LAN's traffic for it past the parent's firewall rules, and the kernel's NDP proxy requires forwarding.
/// </remarks>
/// <param name="LinkIndex">The host's ipvlan link.</param>
public sealed record HostNeighbour(NetworkId Network, int LinkIndex, Ip Address, string Mac)
{
    public const byte SolicitationType = 135;

    private const byte AdvertisementType = 136;
    private const byte SolicitedAndOverride = 0x60;
    private const byte TargetLinkLayerOption = 2;
    private const int TargetOffset = 8;
    private const int OptionsOffset = 24;

    /// <summary>The solicited-node multicast group of the address (RFC 4291).</summary>
    public Ip Group => Ip.FromBits(0xFF02UL << 48, 0x1_FF00_0000UL | (Address.Low & 0xFF_FFFF), IpFamily.V6);

    public static IEnumerable<HostNeighbour> FindAll(ObservedKernel kernel)
    {
        foreach (var link in kernel.Links.Where(l => l.Mode == IpvlanMode.L2))
        {
            if (
                !Ownership.IsSlaveAlias(link.Alias, out var network, out _)
                || link.Name != Ownership.HostSlaveName(network)
            )
            {
                continue;
            }

            foreach (var own in kernel.Addresses.Where(a => a.LinkIndex == link.ParentIndex && !a.Tentative))
            {
                if (own.Address.Address is { IsV6: true, IsLinkLocal: false } address)
                    yield return new(network, link.Index, address, link.Mac);
            }
        }
    }

    /// <summary>Returns the advertisement for an ICMPv6 message, or null unless it solicits this address.</summary>
    /// <remarks>The kernel fills in the checksum.</remarks>
    public byte[]? CreateAdvertisement(ReadOnlySpan<byte> message)
    {
        if (message.Length < OptionsOffset || message is not [SolicitationType, 0, ..])
            return null;
        var target = message[TargetOffset..OptionsOffset];
        if (Ip.FromNetworkBytes(target) != Address)
            return null;
        var mac = MacAddresses.ToBytes(Mac);
        return [AdvertisementType, 0, 0, 0, SolicitedAndOverride, 0, 0, 0, .. target, TargetLinkLayerOption, 1, .. mac];
    }
}
