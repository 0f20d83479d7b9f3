using System.Collections.Immutable;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Reconciling;

namespace IpvlanActors.Runtime.Kernel;

/// <summary>
/// Finds the links of containers that the journal does not know. The first run looks through all namespaces of the
/// machine, since only a journal that was lost or restored while no node ran can lack any; later ones look where there
/// were some.
/// </summary>
internal static class StraySearch
{
    /// <param name="seen">Where this run has looked already.</param>
    /// <param name="isWhole">It looks into every container.</param>
    /// <returns>What there is beyond that.</returns>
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

    /// <summary>Links of endpoints that there are now are looked after where the journal says that these are.</summary>
    public static IEnumerable<ObservedSandbox> Unexpected(ImmutableArray<ObservedSandbox> found, HostView view) =>
        found.Select(sandbox =>
            sandbox with
            {
                Slaves = [.. sandbox.Slaves.Where(slave => IsUnexpected(slave, view))],
            }
        );

    /// <summary>What the journal knows was removed, and a crash left its link: that is no stray.</summary>
    /// <param name="isWhole">Every container was looked into; otherwise what was a stray link before is one
    /// still.</param>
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

    /// <summary>Runs look there anyway.</summary>
    private static ImmutableHashSet<ulong> Known(NodeContext node)
    {
        var joined = node.View.Current.Endpoints.Values.Where(e => e is { IsJoined: true, IsHandedOver: false });
        return [.. joined.Select(e => e.Sandbox!).Where(s => s.BootId == node.BootId).Select(s => s.Inode)];
    }
}
