namespace IpvlanActors.Domain.Hosts;

/// <summary>Finds the link that has a host's cluster address.</summary>
public static class ClusterLink
{
    /// <summary>The label of a network whose <c>parent=auto</c> prefers that link to the default route's.</summary>
    public const string Label = "ipvland.prefer-cluster-link";

    /// <returns>
    /// The link and the address's subnet. Null if the address is on a link that cannot carry the containers' traffic,
    /// such as a loopback, dummy or WireGuard link.
    /// </returns>
    public static (LinkName Name, Prefix Subnet)? Find(Ip? address, ObservedKernel kernel)
    {
        foreach (var assigned in kernel.Addresses.Where(a => a.Address.Address == address))
        {
            if (
                kernel.Link(assigned.LinkIndex) is { Kind: not ("dummy" or "ipvlan") } link
                && ParentObstacle.Find(link, kernel, LinkType.Default) is null
            )
            {
                return (link.Name, assigned.Address.Prefix);
            }
        }

        return null;
    }
}
