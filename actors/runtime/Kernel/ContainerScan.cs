namespace IpvlanActors.Runtime.Kernel;

/// <summary>
/// The result of reading all containers while joins and leaves continue. It may be outdated, so it only selects the
/// containers that the following <see cref="ReconcileRun"/> reads again, and no operation is derived from it.
/// </summary>
/// <param name="Links">The host's links before the containers were read, or null if none was read.</param>
/// <param name="Suspects">The inodes of the namespaces in which a run may have something to change or report.</param>
/// <param name="IntactRuntimeLinks">See <see cref="RuntimeLinkMonitor.IsIntact"/>. Null if they were not due.</param>
internal sealed record ContainerScan(
    ImmutableArray<ObservedLink>? Links,
    HashSet<ulong> Suspects,
    HashSet<EndpointId>? IntactRuntimeLinks
)
{
    /// <summary>The most containers that a request waits for. A run reads that many without a scan.</summary>
    public const int BatchSize = 16;

    /// <summary>Selects one container without reading any.</summary>
    public static ContainerScan Select(Sandbox sandbox) => new(null, [sandbox.Inode], null);

    /// <summary>Combines the scans of one run's callers. Null stands for all containers.</summary>
    public static ContainerScan? Merge(ContainerScan? earlier, ContainerScan? later) =>
        earlier is null || later is null
            ? null
            : new(
                later.Links ?? earlier.Links,
                [.. earlier.Suspects, .. later.Suspects],
                later.IntactRuntimeLinks ?? earlier.IntactRuntimeLinks
            );

    public static async Task<ContainerScan> Run(
        NodeContext node,
        NetlinkWorkerPool netlink,
        ReconcilerSteps steps,
        LinkRequests links
    )
    {
        var (view, last, monitor) = (node.View.Current, node.ReadModels.Kernel.Current, links.RuntimeLinks);
        var (configured, includesRuntimeLinks) = (links.Configured, monitor.IsScanDue);

        // The caller may want the outcome of these requests checked, and they can end after their container was read.
        var pending = links.Pending.Select(view.Endpoints.GetValueOrDefault).OfType<EndpointState>().ToList();
        var host = last.Observed with { Links = (await netlink.Read(kernel => kernel.ObserveLinks())).Links };
        var settled = new SettledLinks(view, host, configured, last.Differences, s =>
            steps.WithRouteMtu(s, view, host)
        );
        var suspects = await Filter(GetSandboxes(view, last.DestroyedSandboxes).Distinct(), (kernel, s) =>
            last.DestroyedSandboxes.Contains(s) || !settled.Contains(kernel.ObserveSandbox(s))
        );
        var intact = await Filter(
            includesRuntimeLinks ? view.Endpoints.Values.Where(e => e.IsHandedOver) : [],
            (kernel, endpoint) => monitor.IsIntact(endpoint, view, host, kernel)
        );
        return new(
            host.Links,
            [.. suspects.Concat(pending.Select(e => e.Sandbox).OfType<Sandbox>()).Select(s => s.Inode)],
            includesRuntimeLinks ? [.. intact.Select(e => e.Endpoint).Except(pending.Select(e => e.Endpoint))] : null
        );

        async Task<List<T>> Filter<T>(IEnumerable<T> items, Func<IKernel, T, bool> predicate)
        {
            var found = new List<T>();
            foreach (var batch in items.Chunk(BatchSize))
                found.AddRange(await netlink.Read(kernel => Array.FindAll(batch, item => predicate(kernel, item))));
            return found;
        }
    }

    /// <summary>
    /// Returns the namespace of each endpoint that may have a link there. Skips a disconnected endpoint's namespace
    /// once it is known to be destroyed: each search for it scans all of /proc, and the endpoint may exist for years.
    /// </summary>
    public static IEnumerable<Sandbox> GetSandboxes(HostView view, ImmutableHashSet<Sandbox> destroyed) =>
        view
            .Endpoints.Values.Where(e =>
                !e.IsHandedOver && e.Sandbox is { } sandbox && (e.IsJoined || !destroyed.Contains(sandbox))
            )
            .Select(e => e.Sandbox!);
}
