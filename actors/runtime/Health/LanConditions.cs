namespace IpvlanActors.Runtime.Health;

/// <summary>
/// Reports devices on the LAN that use an endpoint's address. This is a warning, because the host's other endpoints
/// work and any device on the LAN could otherwise make the host unready.
/// </summary>
internal static class LanConditions
{
    public static IEnumerable<HealthCondition> Evaluate(ReadModels models)
    {
        var view = models.View.Current;
        foreach (var (id, conflicts) in models.LanConflicts.Current)
        {
            if (view.Networks.GetValueOrDefault(id) is not { Spec.ProbesAddresses: true } network)
                continue;
            foreach (var conflict in conflicts.Where(c => !IsReportedAsDuplicate(c, models)))
            {
                var used = network.FindBlock(conflict.Address)?.Value.Used;
                if (used is null || !used.TryGetValue(conflict.Address, out var user))
                    continue;
                var name = network.Holders[user].Name;
                yield return HealthCondition.Warning(
                    HealthCodes.AddressConflict,
                    $"address {conflict.Address} of endpoint "
                        + $"{view.Endpoints.GetValueOrDefault(user)?.Names.GetDisplayName(name) ?? name} in network "
                        + $"{network.Spec.Name} is also used by {conflict.Device}",
                    "Change the address of the device or the container, and keep the network's --ip-range outside "
                        + "the DHCP pool."
                );
            }
        }
    }

    private static bool IsReportedAsDuplicate(ProbeReply conflict, ReadModels models) =>
        models.Duplicates.Current.Any(d => d.Address == conflict.Address);
}
