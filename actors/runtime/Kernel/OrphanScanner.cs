namespace IpvlanActors.Runtime.Kernel;

/// <summary>
/// Finds orphans: container links that are missing from the journal. They arise only if the journal was lost or
/// restored while the node was stopped. The first scan therefore covers all namespaces, and later scans cover only
/// those with orphans.
/// </summary>
internal static class OrphanScanner
{
    /// <param name="scanned">The sandboxes that this run has already scanned.</param>
    /// <param name="isFullScan">Whether this run scans all containers.</param>
    /// <returns>The additional sandboxes found.</returns>
    public static async Task<ImmutableArray<ObservedSandbox>> Scan(
        NetlinkWorkerPool netlink,
        NodeContext node,
        ImmutableArray<ObservedSandbox> scanned,
        bool isFullScan
    )
    {
        var last = node.ReadModels.Kernel.Current;
        if (!last.IsScanComplete)
        {
            var discovered = await netlink.ScanNamespaces(GetKnownInodes(node));
            return [.. discovered.ExceptBy(scanned.Select(s => s.Sandbox), s => s.Sandbox)];
        }

        if (!isFullScan || last.Orphans.All.IsEmpty)
            return [];
        var inodes = scanned.Select(s => s.Sandbox.Inode).ToHashSet();
        var others = last.Orphans.All.Select(s => s.Sandbox).Where(s => inodes.Add(s.Inode)).ToList();
        var found = ImmutableArray.CreateBuilder<ObservedSandbox>(others.Count);
        foreach (var sandbox in others)
            found.Add(await netlink.ReadSandbox(sandbox));
        return found.ToImmutable();
    }

    /// <summary>
    /// Filters out the links of known endpoints, because normal reconciliation already handles them. A link that was
    /// adopted during the scan stays, because it would otherwise seem to be missing from its namespace.
    /// </summary>
    public static IEnumerable<ObservedSandbox> ExcludeKnownLinks(
        ImmutableArray<ObservedSandbox> found,
        HostView view
    ) =>
        found.Select(sandbox =>
            sandbox with
            {
                Slaves = [.. sandbox.Slaves.Where(slave => IsUnexpected(slave, sandbox.Sandbox, view))],
            }
        );

    /// <summary>
    /// Finds container links whose endpoints the journal has never recorded. This excludes links that a crash left
    /// behind after their endpoints were removed.
    /// </summary>
    /// <param name="isFullScan">Whether all containers were scanned. If not, previous orphans are carried over.</param>
    public static async Task<OrphanedLinks> FindOrphans(
        ImmutableArray<ObservedSandbox> sandboxes,
        NodeContext node,
        HostView view,
        bool isFullScan
    )
    {
        var previous = isFullScan
            ? []
            : node.ReadModels.Kernel.Current.Orphans.All.Where(s => !view.Endpoints.ContainsKey(s.Endpoint));
        var unknown = OrphanedLinks.Find(view, sandboxes).Concat(previous).DistinctBy(s => s.Endpoint).ToList();
        if (unknown.Count == 0)
            return OrphanedLinks.None;
        var journaled = await Task.Run(() => node.FindJournaledEndpoints([.. unknown.Select(s => s.Endpoint)]));
        return OrphanedLinks.Create(unknown.Where(s => !journaled.Contains(s.Endpoint) || IsBeingAdopted(s, node)));
    }

    /// <summary>
    /// Returns whether a link was adopted after this run read the view. It then looks like that of a removed endpoint:
    /// journaled, but not in the view. Adoption publishes the link's addresses before it journals the endpoint.
    /// </summary>
    private static bool IsBeingAdopted(OrphanedLink link, NodeContext node) =>
        node.View.Current.Networks.GetValueOrDefault(link.Network)?.Holders.ContainsKey(link.Endpoint) == true
        && node.ReadModels.Kernel.Current.Orphans.All.Any(orphan => orphan.Endpoint == link.Endpoint);

    private static bool IsUnexpected(ObservedSlave slave, Sandbox sandbox, HostView view) =>
        Ownership.IsSlaveAlias(slave.Link.Alias, out _, out var endpoint)
        && (
            !view.Endpoints.TryGetValue(endpoint, out var known)
            || (known is { IsJoined: true, IsHandedOver: false } && known.Sandbox == sandbox)
        );

    /// <summary>Returns the inodes of the namespaces that periodic reconciliation already scans.</summary>
    private static ImmutableHashSet<ulong> GetKnownInodes(NodeContext node)
    {
        var joined = node.View.Current.Endpoints.Values.Where(e => e is { IsJoined: true, IsHandedOver: false });
        return [.. joined.Select(e => e.Sandbox!).Where(s => s.BootId == node.BootId).Select(s => s.Inode)];
    }
}
