using IpvlanActors.Runtime.Kernel;

namespace IpvlanActors.Runtime.Networks;

/// <summary>The services that a network needs on this host.</summary>
/// <param name="Registry">
/// Handles each <see cref="Clustering.Protocol.IRegistryRequest"/>, wherever the registry runs.
/// </param>
/// <param name="Routes">Notified when this host's own routes may have changed.</param>
/// <param name="DefaultLink">Looks up the link of the current default route.</param>
public sealed record NetworkServices(
    NetlinkWorkerPool Netlink,
    IActorRef Reconciler,
    IActorRef Registry,
    IActorRef Routes,
    Func<LinkName?> DefaultLink
)
{
    internal static readonly TimeSpan KernelTimeout = TimeSpan.FromSeconds(60);

    public ReconcilerSteps Steps { get; init; } = ReconcilerSteps.None;

    public ImmutableArray<NodeFeature> Features { get; init; } = [];

    /// <summary>The actor that journals this host's cluster state.</summary>
    public IActorRef Host { get; init; } = ActorRefs.Nobody;

    /// <summary>The actor that caches the catalogue on disk.</summary>
    public IActorRef Catalogue { get; init; } = ActorRefs.Nobody;

    /// <summary>
    /// Returns the link for <c>parent=auto</c>, or null if the network has another parent. The lookup of the default
    /// route is avoided where possible because it scans all routes, and every routed network adds some.
    /// </summary>
    public LinkName? GetAutoParent(NetworkSpec spec, string hostName, Fabric fabric, ObservedKernel kernel)
    {
        if (ParentSelector.Parse(spec.Parents.ForHost(hostName)) is not { Subnet: null })
            return null;
        var address = fabric.LocalVtep?.Address;
        var preferred = spec.Labels.ContainsKey(ClusterLink.Label) ? address : null;
        return ClusterLink.Find(preferred, kernel, spec.ParentLinkType)?.Name
            ?? (spec.HasNat ? ClusterLink.FindForNat(DefaultLink(), address, kernel) : DefaultLink());
    }

    /// <summary>Applies one network's journaled state to the kernel.</summary>
    /// <returns>The reconciler's report, which is empty if no full reconciliation was needed.</returns>
    internal async Task<KernelReport> SyncKernel(SyncNetwork network) =>
        await Reconciler.Ask<NetworkSynced>(network, KernelTimeout) is { IsDone: true }
            ? KernelReport.Empty
            : await Reconcile();

    internal Task<KernelReport> Reconcile(bool withSandboxes = false) =>
        Reconciler.Ask<KernelReport>(new Reconcile(withSandboxes), KernelTimeout);

    internal static Refusal KernelFailure(Exception e) =>
        new(RefusalCodes.KernelRefused, $"kernel request failed ({e.Message}). Check the ipvland log.");
}
