using IpvlanActors.Domain.Hosts;

namespace IpvlanActors.Domain.Reconciling;

/// <summary>
/// Replaces a VLAN parent that another program created and later deleted, as Docker does when its own network on that
/// VLAN is removed. The rule is the same as at network creation: a missing <c>LINK.ID</c> becomes a VLAN on LINK.
/// </summary>
public static class ReplacedVlans
{
    /// <summary>
    /// Returns the desired state with these VLANs among the parents that ipvland manages. The journal is unchanged,
    /// because the alias identifies a replacement.
    /// </summary>
    public static DesiredKernel AddTo(DesiredKernel desired, ObservedKernel observed)
    {
        foreach (var (name, networks) in desired.ExternalParents)
        {
            if (observed.Link(name) is { Alias: not Ownership.VlanAlias })
                continue;
            var managed = desired.Parents.GetValueOrDefault(name);
            var link = managed?.Link ?? ParentRules.ResolveByName(name.Value, observed, type: null).Link;
            if (link is not { Made: ParentKind.Vlan } || link.Name != name)
                continue;
            desired = desired with
            {
                Parents = desired.Parents.SetItem(
                    name,
                    new(link, Ownership.VlanAlias, [.. managed?.Networks ?? [], .. networks])
                ),
                ExternalParents = desired.ExternalParents.Remove(name),
            };
        }

        return desired;
    }
}
