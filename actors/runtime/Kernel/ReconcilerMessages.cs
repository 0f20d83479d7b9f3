namespace IpvlanActors.Runtime.Kernel;

/// <summary>
/// Published when a joined container's namespace is found to be gone, which the kernel does not report.
/// </summary>
public sealed record NamespaceDeleted;

/// <summary>
/// A request for one link, network or route. It waits while a full reconciliation is running. The reconciler treats
/// <see cref="PlugSlave"/> as one too: it creates the link of a journaled join and replies <see cref="SlaveHandled"/>.
/// </summary>
public interface IKernelRequest;

/// <summary>Creates or repairs the link of a repeated join. The reply is <see cref="SlaveHandled"/>.</summary>
public sealed record RestoreLink(PlugSlave Plug) : IKernelRequest;

/// <summary>
/// Deletes an endpoint's ipvlan link. The reconciler does not re-create it while the disconnect is being persisted. The
/// reply is <see cref="SlaveHandled"/>.
/// </summary>
/// <param name="IsHandedOver">Whether the link may be in either the host namespace or the sandbox.</param>
public sealed record UnplugEndpoint(NetworkId Network, EndpointId Endpoint, Sandbox Sandbox, bool IsHandedOver = false)
    : IKernelRequest
{
    /// <summary>Whether the link is known to be gone, so that only the features' objects are removed.</summary>
    public bool IsLinkGone { get; init; }
}

/// <summary>Undoes <see cref="UnplugEndpoint"/> by restoring the endpoint's link. There is no reply.</summary>
public sealed record CancelUnplug(EndpointId Endpoint) : IKernelRequest;

/// <summary>
/// Creates an ipvlan link for a container runtime to move into a container. Sent after the request is journaled. The
/// reply is <see cref="SlaveHandled"/>.
/// </summary>
/// <param name="Fresh">True if the link cannot exist yet. Otherwise both namespaces are checked first.</param>
public sealed record PrepareRuntimeLink(RuntimeLink Slave, Sandbox Sandbox, bool Fresh) : IKernelRequest
{
    /// <summary>Whether only the published ports have changed, so that the link is left alone.</summary>
    public bool OnlyPorts { get; init; }
}

/// <summary>
/// Runs a feature's change of a joined endpoint's link between two reconciliations. The reply is
/// <see cref="SlaveHandled"/>.
/// </summary>
public sealed record ChangeLink(EndpointId Endpoint, Func<NetlinkWorkerPool, Task<OpsApplied>> Apply) : IKernelRequest;

public sealed record SlaveHandled(EndpointId Endpoint, KernelFault? Fault);

/// <summary>
/// Requests a reconciliation after the desired state changed. The reply is the <see cref="KernelReport"/> of a
/// reconciliation that includes the change.
/// </summary>
/// <param name="WithSandboxes">Whether to scan all containers in addition to the host namespace.</param>
public sealed record Reconcile(bool WithSandboxes)
{
    /// <summary>Endpoints whose link must be restored even if it was changed inside the container.</summary>
    public ImmutableArray<EndpointId> Repairs { get; init; } = [];

    /// <summary>The one container that the caller cares about, so that it need not wait for a scan, or null.</summary>
    public Sandbox? Only { get; init; }
}

/// <summary>
/// Updates the host namespace after a network is attached or detached. The reply is <see cref="NetworkSynced"/>.
/// </summary>
/// <param name="DetachedState">The last state of a detached network, or null if the network was attached.</param>
public sealed record SyncNetwork(NetworkId Network, HostNetworkState? DetachedState = null) : IKernelRequest;

/// <param name="IsDone">False if the caller must request a full reconciliation, which reports any problem.</param>
public sealed record NetworkSynced(bool IsDone);

/// <summary>
/// The desired routes to peers. A full table triggers a reconciliation, while a delta is applied directly.
/// </summary>
public sealed record PeerRoutes(bool IsFullTable, ImmutableArray<Route> Adds, ImmutableArray<Route> Removes)
    : IKernelRequest;

/// <summary>
/// Requests the full peer route table. A restarted reconciler publishes this on start, and sends it in reply to deltas
/// until it has the table.
/// </summary>
public sealed record ResendPeerRoutes;

/// <summary>Adds or removes one local route after a journal event, without scanning the routing table.</summary>
public sealed record OwnRoute(Route Route, bool IsDesired = true) : IKernelRequest;

/// <summary>
/// Published when this host suspends or resumes address allocation, so that the routes it exports to BGP are updated.
/// </summary>
public sealed record FenceChanged;

/// <summary>Signals that netlink change notifications were received.</summary>
public sealed record KernelChanged(KernelChanges Changes);

/// <summary>Published when the health of peers or next hops changes, after the read model is updated.</summary>
public sealed record PeersChanged(PeerReadModel Peers);

internal static class KernelReports
{
    /// <summary>
    /// Subscribes the actor to reconciler reports and sends it the latest one. Actors start concurrently, and one that
    /// missed a report could wait a minute for the next.
    /// </summary>
    public static void SubscribeToReports(this IActorContext context, NodeContext node)
    {
        context.System.EventStream.Subscribe(context.Self, typeof(KernelReport));
        if (node.ReadModels.Kernel.Current is var newest && newest != KernelReport.Empty)
            context.Self.Tell(newest);
    }
}
