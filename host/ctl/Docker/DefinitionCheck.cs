namespace IpvlanActors.Ctl.Docker;

/// <summary>
/// Checks that dockerd will create a migration's networks, before the existing one is removed. That a network exists
/// proves nothing, because dockerd does not validate stored networks again after an upgrade.
/// </summary>
/// <remarks>
/// dockerd has no dry run, so each definition is created under another name and removed again. A configuration-only
/// network passes the API's validation, but reaches neither the IPAM driver nor the network driver. Docker's ipvlan
/// driver gets a real network instead, unless the original still holds its parent and subnets.
/// <see cref="MigrationTarget"/> checks ipvland's own rules.
/// </remarks>
internal sealed class DefinitionCheck(MigrationApi docker, MigrationPlan plan)
{
    private const string Label = "ipvland.migration.check";

    private readonly string _network = plan.BuiltIn.Name;

    private string TrialName => $"{_network}-ipvland-check";

    /// <summary>Checks the target, and the way back if a network has to be removed.</summary>
    /// <exception cref="MigrationException">dockerd would reject one of them.</exception>
    public async Task Run(DockerNetwork target)
    {
        await RemoveTrial(); // An interrupted run can leave one behind.
        var networks = await docker.ListNetworks();
        var current = networks.Find(n => n.Name == _network);
        if (current?.Driver == target.Driver)
            return;
        var problems = new List<string>();
        foreach (var definition in current is null ? [target] : new[] { plan.Ipvland, plan.BuiltIn })
        {
            var isBuiltIn = definition.Driver == plan.BuiltIn.Driver;
            var isReal = isBuiltIn && current?.Driver != definition.Driver;
            var cause = await Try(isReal ? definition : ToConfigOnly(definition))
                ?? (isBuiltIn ? FindOverlap(definition, networks) : null);
            if (cause is not null)
            {
                problems.Add(
                    $"Docker could not {(definition.Driver == target.Driver ? "create" : "restore")} network "
                        + $"{_network} with driver {definition.Driver}: {cause.TrimEnd('.')}. Remove the cause, or "
                        + "re-create the network manually."
                );
            }
        }

        if (problems.Count > 0)
            throw MigrationException.Refuse(problems);
    }

    /// <summary>Omits the drivers, because dockerd would count the network as a user of a plugin forever.</summary>
    private static DockerNetwork ToConfigOnly(DockerNetwork definition) =>
        definition with
        {
            Driver = "null",
            IPAM = definition.IPAM! with { Driver = NetworkTranslator.BuiltInIpamDriver },
            ConfigOnly = true,
            Internal = false,
            Attachable = false,
        };

    /// <summary>
    /// Describes an overlap that Docker's IPAM driver rejects, or returns null. It lets a later network with an IP
    /// range overlap an earlier one, which then cannot be created again.
    /// </summary>
    private string? FindOverlap(DockerNetwork definition, List<DockerNetwork> networks) =>
        (
            from pool in definition.Pools
            from other in networks
            where other.Name != _network && other is { ConfigOnly: false, Scope: not "swarm" }
            where other.IPAM?.Driver == NetworkTranslator.BuiltInIpamDriver
            from taken in other.Pools
            where
                Prefix.TryParse(pool.Subnet, out var subnet)
                && Prefix.TryParse(taken.Subnet, out var used)
                && subnet.Overlaps(used)
                && (subnet != used || string.IsNullOrEmpty(pool.IPRange))
            select $"subnet {pool.Subnet} overlaps {taken.Subnet} of Docker network {other.Name}"
        ).FirstOrDefault();

    /// <returns>dockerd's reason for rejecting the definition, or null if it accepted it.</returns>
    private async Task<string?> Try(DockerNetwork definition)
    {
        var trial = definition with
        {
            Name = TrialName,
            Labels = new() { [Label] = _network },
        };
        if (await docker.TryCreateNetwork(trial) is { } reason)
            return reason.ReplaceLineEndings(" ");
        await RemoveTrial();
        return null;
    }

    private async Task RemoveTrial()
    {
        if (await docker.FindNetwork(TrialName) is { } trial && trial.Labels?.ContainsKey(Label) == true)
            await docker.RemoveNetwork(trial);
    }
}
