using System.Collections.Immutable;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Reconciling;

namespace IpvlanActors.Runtime.Kernel;

/// <summary>
/// Finds orphaned container links, which the journal does not record. They arise only if the journal was lost or
/// restored while the node was stopped, so the first run scans all namespaces and later runs only those with orphans.
/// </summary>
internal static class StraySearch
{
    /// <param name="seen">The sandboxes that this run has already scanned.</param>
    /// <param name="isWhole">Whether this run scans all containers.</param>
    /// <returns>The additional sandboxes found.</returns>
    public static async Task<ImmutableArray<ObservedSandbox>> Look(
        KernelLanes lanes,
        NodeContext node,
        ImmutableArray<ObservedSandbox> seen,
        bool isWhole
    )
    {
        var last = node.ReadModels.Kernel.Current;
        if (!last.IsSurveyed)
        {
            var surveyed = await lanes.Survey(Known(node));
            return [.. surveyed.Sandboxes.ExceptBy(seen.Select(s => s.Sandbox), s => s.Sandbox)];
        }

        if (!isWhole || last.Strays.All.IsEmpty)
            return [];
        var inodes = seen.Select(s => s.Sandbox.Inode).ToHashSet();
        var others = last.Strays.All.Select(s => s.Sandbox).Where(s => inodes.Add(s.Inode)).ToList();
        var found = ImmutableArray.CreateBuilder<ObservedSandbox>(others.Count);
        foreach (var sandbox in others)
            found.Add(await lanes.Look(sandbox));
        return found.ToImmutable();
    }

    /// <summary>Filters out the links of existing endpoints, which are reconciled in their recorded sandbox.</summary>
    public static IEnumerable<ObservedSandbox> Unexpected(ImmutableArray<ObservedSandbox> found, HostView view) =>
        found.Select(sandbox =>
            sandbox with
            {
                Slaves = [.. sandbox.Slaves.Where(slave => IsUnexpected(slave, view))],
            }
        );

    /// <summary>Selects the orphans. Links that a crash left behind after a recorded removal are excluded.</summary>
    /// <param name="isWhole">Whether all containers were scanned. If not, previous orphans are carried over.</param>
    public static async Task<StrayLinks> Among(
        ImmutableArray<ObservedSandbox> sandboxes,
        NodeContext node,
        HostView view,
        bool isWhole
    )
    {
        var before = isWhole
            ? []
            : node.ReadModels.Kernel.Current.Strays.All.Where(s => !view.Endpoints.ContainsKey(s.Endpoint));
        var unknown = StrayLinks.Unknown(view, sandboxes).Concat(before).DistinctBy(s => s.Endpoint).ToList();
        if (unknown.Count == 0)
            return StrayLinks.None;
        var remembered = await Task.Run(() => node.Remembered([.. unknown.Select(s => s.Endpoint)]));
        return StrayLinks.Of(unknown.Where(s => !remembered.Contains(s.Endpoint)));
    }

    private static bool IsUnexpected(ObservedSlave slave, HostView view) =>
        Ownership.IsSlaveAlias(slave.Link.Alias, out _, out var endpoint) && !view.Endpoints.ContainsKey(endpoint);

    /// <summary>Returns the inodes of the namespaces that regular runs already scan.</summary>
    private static ImmutableHashSet<ulong> Known(NodeContext node)
    {
        var joined = node.View.Current.Endpoints.Values.Where(e => e is { IsJoined: true, IsHandedOver: false });
        return [.. joined.Select(e => e.Sandbox!).Where(s => s.BootId == node.BootId).Select(s => s.Inode)];
    }
}
