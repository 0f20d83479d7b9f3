using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Ctl.Docker;

/// <summary>Builds and validates the plan of a migration. Changes nothing.</summary>
/// <param name="driver">Docker's name for the ipvland driver, or null to detect it.</param>
internal sealed class MigrationPlanner(MigrationApi docker, MigrationTarget target, string? driver)
{
    private const string DefaultDriver = "ipvland";

    /// <summary>Part of the driver's response to a network without an address pool.</summary>
    private const string ProbeResponse = "use an IPAM driver that allocates addresses";

    /// <returns>The plan, or null if the network already has the requested driver, and notes for the user.</returns>
    /// <exception cref="MigrationException">The network cannot be migrated. Lists every reason.</exception>
    public async Task<(MigrationPlan? Plan, List<string> Notes)> Plan(string name, bool isRollback)
    {
        var network = await docker.FindNetwork(name)
            ?? throw MigrationException.Refuse(
                $"Docker has no network named {name}. Use a name from 'docker network ls'."
            );
        var isBuiltIn = NetworkTranslator.IsBuiltIn(network.Driver);
        if (!isBuiltIn && !IsIpvland(network.Driver))
        {
            throw MigrationException.Refuse(
                $"network {name} uses driver {network.Driver}. Only networks of Docker's ipvlan and macvlan "
                    + "drivers can be migrated."
            );
        }

        if (isBuiltIn == isRollback)
            return (null, []);
        var translator = new NetworkTranslator(network, await docker.ListContainers(network));
        var containers = translator.ReadContainers((await docker.GetInfo()).ServerVersion);
        var (builtIn, ipvland) = isRollback
            ? (await PlanRollback(translator), translator.Copy())
            : (translator.Copy(), await PlanMigration(translator, containers));
        translator.NoteCorrectedPools();
        return translator.Problems.Count > 0
            ? throw MigrationException.Refuse(translator.Problems)
            : (new(builtIn, ipvland, containers, TimeProvider.System.GetUtcNow()), translator.Notes);
    }

    private async Task<DockerNetwork> PlanMigration(NetworkTranslator translator, List<MigratedContainer> containers)
    {
        var info = await docker.GetInfo();
        var loaded = info.Plugins?.Network?.Find(IsIpvland);
        var translated = translator.ToIpvland(loaded ?? driver ?? DefaultDriver, info.ServerVersion);
        var selected = await target.Select(translated, containers, await docker.ListNetworks(), translator);
        if (loaded is null && translator.Problems.Count == 0)
            await ProbeDriver(translated.Driver);
        if (translated.Labels?.GetValueOrDefault("com.docker.compose.project") is { } project)
        {
            translator.Notes.Add(
                $"before the next 'docker compose up', set 'driver' and 'ipam.driver' to {translated.Driver} "
                    + $"in project {project}. Otherwise Compose can re-create the network with Docker's driver. Run "
                    + "it once with --force-recreate, or Compose reconnects the containers without their "
                    + "ipv4_address and aliases"
            );
        }

        return selected;
    }

    private async Task<DockerNetwork> PlanRollback(NetworkTranslator translator)
    {
        var builtIn = translator.ToBuiltIn();
        if (
            builtIn.GetOption(NetworkOptions.Parent.Key).Length == 0
            && await target.FindParent(translator.Copy()) is { } parent
        )
        {
            translator.Problems.Add(
                $"network {builtIn.Name} was not migrated: it takes parent {parent} and its other options from an "
                    + "ipvland network. Re-create it with '-d ipvlan'."
            );
        }

        return builtIn;
    }

    /// <summary>
    /// Checks that dockerd can reach the driver. dockerd lists a plugin only after its first use, so this requests a
    /// network that the driver always rejects.
    /// </summary>
    private async Task ProbeDriver(string name)
    {
        var probe = new DockerNetwork($"ipvland-probe-{Guid.NewGuid():N}", name) { IPAM = new("null", null) };
        if (await docker.TryCreateNetwork(probe) is { } reason)
        {
            if (reason.Contains(ProbeResponse, StringComparison.Ordinal))
                return;
            throw MigrationException.Refuse(
                $"Docker cannot use driver {name} ({reason}). Check the setting ipvland.docker.enabled, or "
                    + "specify the driver's name with --driver."
            );
        }

        if (await docker.FindNetwork(probe.Name) is { } created)
            await docker.RemoveNetwork(created);
        throw MigrationException.Refuse($"driver {name} is not ipvland. Specify its name with --driver.");
    }

    /// <summary>Also matches a managed plugin, such as <c>registry/team/ipvland:latest</c>.</summary>
    private bool IsIpvland(string name) =>
        driver is null ? DockerApi.GetPluginName(name) == DefaultDriver : name == driver;
}
