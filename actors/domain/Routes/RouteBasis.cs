using IpvlanActors.Domain.Hosts;
using IpvlanActors.Domain.Registry;

namespace IpvlanActors.Domain.Routes;

/// <summary>The inputs for validating peer routes: the registry's state, local state and the kernel's links.</summary>
public sealed record RouteBasis(Catalogue Catalogue, HostView View, ObservedKernel Kernel)
{
    public Fabric Fabric { get; init; } = Fabric.None;

    /// <summary>
    /// Whether the list of block owners was cached by a previous run, so an unlisted block may still have an owner.
    /// </summary>
    public bool IsCatalogueCached { get; init; }

    /// <summary>
    /// Whether both the registry's state and the kernel state are available, as route validation requires.
    /// </summary>
    public bool IsReady => Catalogue.Version > 0 && Kernel != ObservedKernel.Empty;

    /// <summary>
    /// Returns the local address block whose traffic a peer route to the prefix would divert, or null. Single addresses
    /// lent to or borrowed from another host do not conflict. Does not scan all blocks.
    /// </summary>
    public Prefix? FindConflictingBlock(NetworkId network, Prefix prefix)
    {
        if (!View.Networks.TryGetValue(network, out var local) || local.Blocks.IsEmpty)
            return null;
        if (local.Blocks.FindLongestMatch(prefix) is { } enclosing)
        {
            return enclosing.Key != prefix && prefix.IsSingle && enclosing.Value.Lent.ContainsKey(prefix.First)
                ? null
                : enclosing.Key;
        }

        foreach (var (inside, _) in local.Blocks.GetContained(prefix))
        {
            if (!inside.IsSingle)
                return inside;
        }

        return null;
    }

    /// <summary>Returns the networks and blocks whose routes need revalidation, or null if all routes do.</summary>
    public IReadOnlyCollection<RouteInvalidation>? GetInvalidationsSince(RouteBasis old)
    {
        if (
            !old.IsReady
            || old.Fabric != Fabric
            || !HasSameLinks(old.Kernel)
            || old.Catalogue.Tombstones.Aliases != Catalogue.Tombstones.Aliases
        )
        {
            return null;
        }
        var invalidations = new List<RouteInvalidation>();
        foreach (var id in Catalogue.Networks.ChangedSince(old.Catalogue.Networks))
        {
            Compare(
                id,
                old.Catalogue.Networks.GetValueOrDefault(id),
                Catalogue.Networks.GetValueOrDefault(id),
                invalidations
            );
        }
        foreach (var id in View.Networks.ChangedSince(old.View.Networks))
            Compare(id, old, invalidations);
        return invalidations;
    }

    private bool HasSameLinks(ObservedKernel other) =>
        ReferenceEquals(Kernel, other)
        || (Kernel.Links.SequenceEqual(other.Links) && Kernel.Addresses.SequenceEqual(other.Addresses));

    private static void Compare(
        NetworkId id,
        CatalogueEntry? old,
        CatalogueEntry? current,
        List<RouteInvalidation> invalidations
    )
    {
        if (old is null || current is null || !old.Spec.Equals(current.Spec))
        {
            invalidations.Add(new(id, null));
            return;
        }

        invalidations.AddRange(current.Blocks.ChangedSince(old.Blocks).Select(b => new RouteInvalidation(id, b)));
    }

    private void Compare(NetworkId id, RouteBasis previous, List<RouteInvalidation> invalidations)
    {
        var (old, current) = (previous.View.Networks.GetValueOrDefault(id), View.Networks.GetValueOrDefault(id));
        if (ReferenceEquals(old, current))
            return;
        if (old is null || current is null || !old.Spec!.Equals(current.Spec) || old.Parent != current.Parent)
        {
            invalidations.Add(new(id, null));
            return;
        }

        // Ignore allocations within a block. They are frequent and do not affect peer routes.
        invalidations.AddRange(
            current
                .Blocks.ChangedSince(old.Blocks)
                .Where(b =>
                    !current.Blocks.TryGetValue(b, out var newBlock)
                    || !old.Blocks.TryGetValue(b, out var oldBlock)
                    || !ReferenceEquals(newBlock.Lent, oldBlock.Lent)
                )
                .Select(b => new RouteInvalidation(id, b))
        );
    }
}

/// <param name="Block">
/// The block to revalidate, including addresses lent from it, or null for the whole network.
/// </param>
public readonly record struct RouteInvalidation(NetworkId Network, Prefix? Block);
