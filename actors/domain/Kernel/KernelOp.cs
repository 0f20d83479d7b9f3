using System.Diagnostics;

namespace IpvlanActors.Domain.Kernel;

/// <summary>
/// An all-or-nothing kernel change. An operation with several requests rolls back if one fails. Operations in a batch
/// succeed or fail independently, and must follow their dependencies (a slave follows its parent).
/// </summary>
public abstract record KernelOp
{
    private protected KernelOp() { }

    /// <summary>Returns when a reconciliation applies a feature's operation.</summary>
    public virtual KernelStage GetStage() => KernelStage.Change;

    /// <summary>Returns whether it has succeeded if its object is not found.</summary>
    public virtual bool IsRemoval() => false;

    /// <summary>Returns whether a network on this parent does not work if the operation fails.</summary>
    public virtual bool IsNeededBy(NetworkSpec? spec, LinkName? parent) => false;

    /// <summary>Returns whether it creates this host link, so that routes can use the link.</summary>
    public virtual bool Creates(LinkName link) => false;
}

public enum KernelStage
{
    /// <summary>The kernel is read again after it, because the links of containers depend on its result.</summary>
    Setup,
    Change,

    /// <summary>It follows the deletion of containers' links, and precedes that of their parents.</summary>
    Teardown,
}

/// <summary>Creates a dummy link in the host namespace, sets its alias and brings it up.</summary>
public sealed record CreateDummy(LinkName Name, string Alias) : KernelOp;

/// <summary>Creates an 802.1Q sub-interface in the host namespace, sets its alias and brings it up.</summary>
public sealed record CreateVlan(LinkName Name, LinkName Base, VlanId Id, string Alias) : KernelOp
{
    /// <summary>Whether the host takes no address or route from router advertisements on the link.</summary>
    public bool IgnoresRouters { get; init; }
}

/// <summary>Brings up a host link. Used only on links that ipvland created.</summary>
public sealed record SetLinkUp(LinkName Name) : KernelOp;

/// <summary>Sets a host link's MTU. Used only on links that ipvland created.</summary>
public sealed record SetLinkMtu(LinkName Name, int Mtu) : KernelOp;

/// <summary>
/// Deletes a host link if it has this alias. Otherwise the fault reports whether the link is missing or has another
/// alias.
/// </summary>
public sealed record DeleteLink(LinkName Name, string Alias) : KernelOp;

/// <summary>Creates a slave directly in its namespace and configures its addresses and routes.</summary>
public sealed record PlugSlave(Slave Slave) : KernelOp
{
    /// <summary>The tracing context of the join, or default if a reconciliation creates the link.</summary>
    public ActivityContext Trace { get; init; }
}

/// <summary>
/// Restores the name, alias, MTU, addresses, up state and routes of a slave, found by alias or temporary name. Existing
/// configuration is kept, including third-party additions, unless it is a route that replaced one of the slave's.
/// </summary>
public sealed record RepairSlave(Slave Slave) : KernelOp;

/// <summary>
/// Deletes the slave of an endpoint from a namespace, found by its alias or its temporary name. A namespace or a link
/// that is gone already is a <see cref="FaultClass.NotFound"/>.
/// </summary>
public sealed record UnplugSlave(NetworkId Network, EndpointId Endpoint, Sandbox Sandbox) : KernelOp
{
    /// <summary>The <see cref="DiscardRoutes"/> to delete together with the link, or null if there are none.</summary>
    public GivenRoutes? Discards { get; init; }

    public string Alias => Ownership.SlaveAlias(Network, Endpoint);

    public LinkName TemporaryName => Ownership.TemporaryName(Endpoint);
}

/// <summary>
/// Creates a slave in the host namespace for a container runtime to move and configure. It has an alias, is down and
/// has no addresses. Remove it with <see cref="DeleteLink"/>, or with <see cref="UnplugSlave"/> once it has been moved.
/// </summary>
public sealed record CreateRuntimeLink(RuntimeLink Slave) : KernelOp;

/// <summary>
/// Replaces the tunnel configuration, or removes it if null. Third-party filters and qdiscs are preserved.
/// </summary>
public sealed record SetTunnels(HostTunnels? Tunnels) : KernelOp;

/// <summary>
/// Adds an ipvland route on the host. Fails with <see cref="FaultClass.Exists"/> if one has the same prefix and metric.
/// </summary>
public sealed record AddRoute(Route Route) : KernelOp;

/// <summary>
/// Deletes an ipvland route. Matches on destination, metric, protocol and kind, so it cannot delete a third-party
/// route.
/// </summary>
public sealed record DeleteRoute(Route Route) : KernelOp;

/// <summary>
/// Changes the MTU and addresses of a configured slave, found by alias, and adds routes to it. Nothing else is changed,
/// and a failed step does not undo the others.
/// </summary>
/// <param name="Mtu">The new MTU, or null to keep the current one.</param>
public sealed record UpdateSlave(Slave Slave, int? Mtu, ImmutableArray<Route> Routes) : KernelOp
{
    public ImmutableArray<InterfaceAddress> RemovedAddresses { get; init; } = [];

    public ImmutableArray<InterfaceAddress> AddedAddresses { get; init; } = [];
}
