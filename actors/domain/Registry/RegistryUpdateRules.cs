using IpvlanActors.Domain.ServiceAddresses;

namespace IpvlanActors.Domain.Registry;

/// <summary>Checks a network update against the other networks.</summary>
internal static class RegistryUpdateRules
{
    /// <summary>
    /// Reserves the subnets that an update adds. Those that it removes stay reserved until the network has journaled
    /// the update, because it can still be refused.
    /// </summary>
    public static Decision<RegistryEvent> Reserve(ReserveUpdate c, RegistryState state)
    {
        if (!state.Networks.TryGetValue(c.Network, out var current))
            return Outcome.Refuse<RegistryEvent>(RefusalCodes.NetworkUnknown, "the network has been removed.");
        var refusal = CheckOtherNetworks(c.Network, c.Spec, state)
            ?? ServiceAddressOption.CheckUnique(c.Spec, current, state.Networks.Values.Concat(c.Updating));
        if (refusal is not null)
            return new Decision<RegistryEvent>.Refused(refusal);
        var added = c.Spec.Subnets.RemoveAll(s => current.Subnets.Any(old => old.Prefix.Contains(s.Prefix)));
        if (added.IsEmpty || c.IsDryRun)
            return Outcome.Accept<RegistryEvent>([]);
        var kept = current.Subnets.RemoveAll(old => added.Any(s => s.Prefix.Contains(old.Prefix)));
        return Outcome.Accept<RegistryEvent>([
            new NetworkRedefined(c.Stamp, c.Network, current with { Subnets = kept.AddRange(added) }),
        ]);
    }

    public static Decision<RegistryEvent> Redefine(RedefineNetwork c, RegistryState state)
    {
        if (!state.Networks.TryGetValue(c.Network, out var current) || current.Equals(c.Spec))
            return Outcome.Accept<RegistryEvent>([]);
        var others = state.Without(c.Network);
        return c.Spec.Name == current.Name && c.Spec.Subnets.All(s => others.FindOverlappingSubnet(s.Prefix) is null)
            ? Outcome.Accept<RegistryEvent>([new NetworkRedefined(c.Stamp, c.Network, c.Spec)])
            : Outcome.Refuse<RegistryEvent>(
                RefusalCodes.SubnetTaken,
                $"the journal of network {current.Name} conflicts with the registry's. Run 'ipvland journal verify'."
            );
    }

    private static Refusal? CheckOtherNetworks(NetworkId network, NetworkSpec spec, RegistryState state)
    {
        var others = state.Without(network);
        var known = state.Networks[network].Subnets.Select(s => s.Prefix);
        foreach (var subnet in spec.Subnets.Select(s => s.Prefix).Except(known))
        {
            if (others.FindOverlappingSubnet(subnet) is { } taken)
            {
                return new(
                    RefusalCodes.SubnetTaken,
                    $"subnet {subnet} overlaps {taken.Subnet} of network {taken.Network.Name}. Addresses must be "
                        + "unique in the cluster. Use a different subnet."
                );
            }

            if (state.Conflicts.FirstOrDefault(c => c.Prefixes.Any(subnet.Overlaps)) is { } conflict)
                return new(RefusalCodes.SubnetTaken, conflict.ToRefusal().Text);
        }

        return state.FindParentConflict(network, spec) is { } other
            ? new(RefusalCodes.ParentInUse, ParentUsageIndex.FormatConflict(spec, spec.Parents.Name, other))
            : null;
    }
}
