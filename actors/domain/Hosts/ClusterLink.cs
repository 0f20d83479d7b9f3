namespace IpvlanActors.Domain.Hosts;

/// <summary>Finds the link that has a host's cluster address.</summary>
public static class ClusterLink
{
    /// <summary>The label of a network whose <c>parent=auto</c> prefers that link to the default route's.</summary>
    public const string Label = "ipvland.prefer-cluster-link";

    /// <param name="type">See <see cref="NetworkSpec.ParentLinkType"/>.</param>
    /// <returns>
    /// The link and the address's subnet. Null if the address is on a link that cannot carry the containers' traffic,
    /// such as a loopback, dummy or WireGuard link.
    /// </returns>
    public static (LinkName Name, Prefix Subnet)? Find(Ip? address, ObservedKernel kernel, LinkType? type = null)
    {
        foreach (var assigned in kernel.Addresses.Where(a => a.Address.Address == address))
        {
            if (
                kernel.Link(assigned.LinkIndex) is { IsEthernet: true, Kind: not ("dummy" or "ipvlan") } link
                && ParentObstacle.Find(link, kernel, type) is null
            )
            {
                return (link.Name, assigned.Address.Prefix);
            }
        }

        return null;
    }

    /// <summary>
    /// Returns the link for <c>parent=auto</c> with NAT, or null. It is that of the default route, unless there is none
    /// or it leads into a VPN. The link of the cluster address is then preferred, and next the only plausible uplink.
    /// </summary>
    public static LinkName? FindForNat(LinkName? defaultLink, Ip? address, ObservedKernel kernel)
    {
        if (defaultLink is { } name && kernel.Link(name) is not { IsEthernet: false })
            return name;
        if (Find(address, kernel) is { } cluster)
            return cluster.Name;
        var links = kernel
            .Addresses.Where(a => !a.Address.Address.IsLinkLocal)
            .Select(a => kernel.Link(a.LinkIndex))
            .OfType<ObservedLink>()
            .Where(l => l is { IsLoopback: false, IsEthernet: true, Kind: not ("bridge" or "dummy") })
            .Where(l => !Ownership.IsOurAlias(l.Alias))
            .Select(l => l.Name);
        return links.Distinct().ToList() is [var only] ? only : defaultLink;
    }
}
