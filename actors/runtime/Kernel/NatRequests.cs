using IpvlanActors.Domain.Reconciling;

namespace IpvlanActors.Runtime.Kernel;

/// <summary>
/// Reads the nftables table. The reply is <see cref="NatObserved"/>. The first request also subscribes
/// <paramref name="Subscriber"/> to changes of the table.
/// </summary>
public sealed record ObserveNat(IActorRef Subscriber);

public sealed record NatObserved(NatRules? Rules);

/// <summary>Finds a port that a process on the host has bound. The reply is <see cref="BoundPortFound"/>.</summary>
public sealed record FindBoundPort(PortList Ports);

public sealed record BoundPortFound(PublishedPort? Port);

/// <summary>
/// Keeps the nftables table and conntrack in step with single endpoints. Runs inside <see cref="ReconcilerActor"/>.
/// Each method sends its table before its first await, so the netlink worker applies tables in the order in which they
/// were derived.
/// </summary>
internal sealed class NatRequests(NodeContext node, NetlinkWorkerPool netlink, IActorRef reconciler)
{
    /// <summary>
    /// Reads the table if one is desired or may remain. Other hosts never run nft or load its kernel modules.
    /// </summary>
    public async Task<NatRules?> Observe(DesiredKernel desired, ObservedKernel observed) =>
        desired.Nat is not null
        || node.ReadModels.Kernel.Current.HasNat
        || observed.Links.Any(l => l.Alias == CreateNatLink.Alias)
            ? await netlink.ReadNat(reconciler)
            : null;

    /// <summary>Publishes an endpoint's ports, if any, and creates its link unless that fails.</summary>
    public async Task<OpsApplied> Publish(
        EndpointId endpoint,
        IReadOnlySet<EndpointId> leaving,
        Func<Task<OpsApplied>> createLink
    ) => HasPorts(endpoint) && await SetTable(leaving) is { Faults: [not null] } failed ? failed : await createLink();

    /// <summary>
    /// Closes a leaving endpoint's ports and, once its link is deleted, deletes its conntrack entries. Only the link
    /// determines the result: the next reconciliation retries the table, and conntrack entries expire.
    /// </summary>
    public Task<OpsApplied> Withdraw(EndpointId endpoint, IReadOnlySet<EndpointId> leaving, Task<OpsApplied> deletion)
    {
        var view = node.View.Current;
        return
            view.Endpoints.GetValueOrDefault(endpoint) is { } state
            && view.Networks.GetValueOrDefault(state.Network) is { Spec.HasNat: true }
            ? Run([.. state.Addresses.Select(a => a.Address)])
            : deletion;

        async Task<OpsApplied> Run(ImmutableArray<Ip> addresses)
        {
            if (HasPorts(endpoint))
                await SetTable(leaving);
            var result = await deletion;
            await netlink.Unplug([new DeleteConnections(addresses)]);
            return result;
        }
    }

    private bool HasPorts(EndpointId endpoint) =>
        node.View.Current.Endpoints.GetValueOrDefault(endpoint) is { Spec.Published: not null };

    private Task<OpsApplied> SetTable(IReadOnlySet<EndpointId> leaving) =>
        netlink.Apply([new SetNat(DesiredNat.GetRules(node.View.Current, node.Fabric, leaving))]);
}
