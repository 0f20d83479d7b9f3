using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Routes;

/// <summary>The inputs for validating peer routes: the catalogue, the local state and the kernel's links.</summary>
public sealed record RouteBasis(Catalogue Catalogue, HostView View, ObservedKernel Kernel)
{
    public Fabric Fabric { get; init; } = Fabric.None;

    /// <summary>
    /// Whether the catalogue was cached by a previous run, so a block missing from it may still have an owner.
    /// </summary>
    public bool IsKept { get; init; }

    /// <summary>Whether both the catalogue and the kernel state are available, as validation requires.</summary>
    public bool IsKnown => Catalogue.Version > 0 && Kernel != ObservedKernel.Empty;

    /// <summary>
    /// Returns the local block whose traffic a route to the prefix would divert, or null. Lent addresses do not
    /// conflict, and borrowed ones win as the longer prefix. Does not scan all blocks.
    /// </summary>
    public Prefix? TakenFrom(NetworkId network, Prefix prefix)
    {
        if (!View.Networks.TryGetValue(network, out var here) || here.Blocks.IsEmpty)
            return null;
        if (here.Blocks.Around(prefix) is { } around)
        {
            return around.Key != prefix && prefix.IsSingle && around.Value.Lent.ContainsKey(prefix.First)
                ? null
                : around.Key;
        }

        foreach (var (inside, _) in here.Blocks.Inside(prefix))
        {
            if (!inside.IsSingle)
                return inside;
        }

        return null;
    }

    /// <summary>Returns the networks and blocks whose routes need revalidation, or null if all routes do.</summary>
    public IReadOnlyCollection<RouteDoubt>? DoubtsSince(RouteBasis old)
    {
        if (!old.IsKnown || !SameLinks(old.Kernel) || old.Catalogue.Tombstones.Aliases != Catalogue.Tombstones.Aliases)
            return null;
        var doubts = new List<RouteDoubt>();
        foreach (var id in Catalogue.Networks.ChangedSince(old.Catalogue.Networks))
            Compare(id, old.Catalogue.Networks.GetValueOrDefault(id), Catalogue.Networks.GetValueOrDefault(id), doubts);
        foreach (var id in View.Networks.ChangedSince(old.View.Networks))
            Compare(id, old, doubts);
        return doubts;
    }

    private bool SameLinks(ObservedKernel other) =>
        ReferenceEquals(Kernel, other)
        || (Kernel.Links.SequenceEqual(other.Links) && Kernel.Addresses.SequenceEqual(other.Addresses));

    private static void Compare(NetworkId id, CatalogueEntry? old, CatalogueEntry? now, List<RouteDoubt> doubts)
    {
        if (old is null || now is null)
        {
            doubts.Add(new(id, null));
            return;
        }

        doubts.AddRange(now.Blocks.ChangedSince(old.Blocks).Select(b => new RouteDoubt(id, b)));
    }

    private void Compare(NetworkId id, RouteBasis from, List<RouteDoubt> doubts)
    {
        var (old, now) = (from.View.Networks.GetValueOrDefault(id), View.Networks.GetValueOrDefault(id));
        if (ReferenceEquals(old, now))
            return;
        if (old is null || now is null || old.Spec!.IsRouted != now.Spec!.IsRouted || old.Parent != now.Parent)
        {
            doubts.Add(new(id, null));
            return;
        }

        // Ignore allocations within a block. They are frequent and do not affect peer routes.
        doubts.AddRange(
            now.Blocks.ChangedSince(old.Blocks)
                .Where(b =>
                    !now.Blocks.TryGetValue(b, out var is_)
                    || !old.Blocks.TryGetValue(b, out var was)
                    || !ReferenceEquals(is_.Lent, was.Lent)
                )
                .Select(b => new RouteDoubt(id, b))
        );
    }
}

/// <param name="Block">The block to revalidate along with its loans, or null for the whole network.</param>
public readonly record struct RouteDoubt(NetworkId Network, Prefix? Block);
