using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;

namespace IpvlanActors.Domain.Kernel;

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
