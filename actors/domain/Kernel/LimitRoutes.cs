namespace IpvlanActors.Domain.Kernel;

/// <summary>
/// Sets the MTU of the routes through an endpoint's link, except those that have one of their own. It limits only what
/// the container sends. With a lower MTU on the link, ipvlan would also drop larger packets from the same host.
/// </summary>
/// <param name="Mtu">The MTU, or 0 to remove it.</param>
public sealed record LimitRoutes(NetworkId Network, EndpointId Endpoint, Sandbox Sandbox, int Mtu) : KernelOp
{
    public string Alias => Ownership.SlaveAlias(Network, Endpoint);

    /// <summary>Returns what a link needs to reach this state, or null if it needs nothing.</summary>
    public LimitRoutes? For(ObservedSlave actual)
    {
        // The container may have given the link a lower MTU.
        var mtu = Mtu <= actual.Link.Mtu ? Mtu : 0;
        return actual.RouteMtus.All(limit => limit == mtu) ? null : this with { Mtu = mtu };
    }
}
