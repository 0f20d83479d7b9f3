namespace IpvlanActors.Domain.Hosts;

/// <summary>
/// Checks that a network's parent link and subnets are usable on this host and free of conflicts. An attached network
/// keeps its link unless an update names another parent.
/// </summary>
public static class AttachRules
{
    /// <param name="defaultRouteLink">The link of the default route, for <c>parent=auto</c>.</param>
    public static (ParentLink? Link, Refusal? Refusal) Check(
        NetworkId network,
        NetworkSpec spec,
        string hostName,
        LinkName? defaultRouteLink,
        HostView view,
        ObservedKernel kernel
    )
    {
        var current = view.Networks.GetValueOrDefault(network);
        var (link, refusal) =
            current is { Spec: { } old } && !UpdateImpact.ChangesParent(old, spec, hostName)
                ? (current.Parent, null)
                : ParentRules.Resolve(network, spec, hostName, defaultRouteLink, kernel);
        if (link is null)
            return (null, refusal);
        if (link.Made == ParentKind.Container)
            return (link, null); // Uses no host link.
        if (view.FindParentConflict(link, network, spec) is { } other)
            return (null, new(RefusalCodes.ParentInUse, ParentUsageIndex.FormatConflict(spec, link.Name.Value, other)));
        return FindSubnetOverlap(spec, kernel) is { } overlap
            ? (null, new(RefusalCodes.SubnetTaken, overlap))
            : (link, null);
    }

    /// <summary>
    /// Checks a routed network against the host's connected subnets. Overlapping routes would make the host's
    /// neighbours unreachable.
    /// </summary>
    private static string? FindSubnetOverlap(NetworkSpec spec, ObservedKernel kernel)
    {
        if (!spec.IsRouted)
            return null;
        foreach (var subnet in spec.Subnets)
        {
            foreach (var (index, address) in kernel.Addresses)
            {
                if (
                    address.Prefix.Overlaps(subnet.Prefix)
                    && !Ownership.IsSlaveAlias(kernel.Link(index)?.Alias, out _, out _)
                ) // Ignores the host_access link.
                {
                    var kind = spec.HasNat ? "A NAT" : $"An {spec.Mode.ToString().ToLowerInvariant()}";
                    return $"subnet {subnet.Prefix} overlaps the host's subnet {address.Prefix} on "
                        + $"{kernel.Link(index)?.Name}. {kind} network is routed, so it must use a separate subnet.";
                }
            }
        }

        return null;
    }
}
