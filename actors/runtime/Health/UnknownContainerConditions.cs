namespace IpvlanActors.Runtime.Health;

/// <summary>Reports running containers that are or were missing from the journal, with recovery advice.</summary>
internal static class UnknownContainerConditions
{
    private const int MaxListed = 10;

    public static IEnumerable<HealthCondition> Evaluate(ReadModels models) =>
        CheckOrphans(models).Concat(CheckAdopted(models));

    /// <summary>Warns where traffic depends on what an adoption loses: ports need NAT, and rules match names.</summary>
    private static IEnumerable<HealthCondition> CheckAdopted(ReadModels models)
    {
        var names = models
            .Adopted.GetIncomplete(models.View.Current)
            .Where(e => models.Policy.IsActive || models.GetSpec(e.Network) is { HasNat: true })
            .Select(e => e.Names.GetDisplayName(e.Name) + (e.Addresses is [var a, ..] ? $" ({a.Address})" : ""))
            .Order(StringComparer.Ordinal)
            .ToList();
        if (names.Count == 0)
            yield break;
        var more = names.Count > MaxListed ? $" and {names.Count - MaxListed} more" : "";
        yield return HealthCondition.Warning(
            HealthCodes.ContainerAdopted,
            "containers that were missing from the journal have been recovered, but may lack their names, labels and "
                + $"published ports: {string.Join(", ", names.Take(MaxListed))}{more}",
            "Restart them, or remove their endpoints and join again."
        );
    }

    private static IEnumerable<HealthCondition> CheckOrphans(ReadModels models)
    {
        var orphans = models.Kernel.Current.Orphans.All;
        foreach (var orphan in orphans.Take(MaxListed))
        {
            var link = $"link {orphan.Slave.Link.Name} with {string.Join(", ", orphan.Slave.Addresses)}";
            yield return HealthCondition.Error(
                HealthCodes.ContainerUnknown,
                $"the container at {orphan.Sandbox.Path} has {link}, which is missing from this node's journal. The "
                    + "data directory was lost or restored from an older backup. The container keeps running, and this "
                    + "host will not allocate its address",
                GetAdvice(orphan, models)
            );
        }

        if (orphans.Length > MaxListed)
        {
            yield return HealthCondition.Error(
                HealthCodes.ContainerUnknown,
                $"{orphans.Length - MaxListed} more running containers are missing from this node's journal."
            );
        }
    }

    private static string GetAdvice(OrphanedLink orphan, ReadModels models)
    {
        if (models.Adoptions.Current.GetValueOrDefault(orphan.Endpoint) is { } refusal)
            return $"Its endpoint will be recovered automatically once this problem is resolved: {refusal.Text}";
        if (models.View.Current.Networks.ContainsKey(orphan.Network))
            return "Its endpoint is being recovered.";
        if (models.Catalogue.Current.Networks.ContainsKey(orphan.Network))
            return "Its endpoint will be recovered automatically once its network is set up on this host.";
        if (models.Catalogue.Current.GetKey(orphan.Network) != orphan.Network)
        {
            return "Its endpoint cannot be recovered because its link is marked with a different ID of a merged "
                + "network. Re-create the container.";
        }
        if (models.Catalogue.Current.Tombstones.IsRemoved(orphan.Network))
            return $"Its network was removed. Restore it with 'ipvlanctl network recover {orphan.Network.Short}'.";
        var missingNetworkAdvice =
            $"Its network {orphan.Network.Short} is unknown. If this host lost its data directory, rejoin its cluster "
            + "or restore its journal. Otherwise, connect the container to another network, then run "
            + $"'nsenter --net={orphan.Sandbox.Path} ip link del {orphan.Slave.Link.Name}'.";
        return models.Compared.Current.Version > 0
            ? missingNetworkAdvice
            : "Its endpoint will be recovered automatically once this host receives its network from the registry.";
    }
}
