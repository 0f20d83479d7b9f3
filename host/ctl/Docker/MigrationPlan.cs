using System.Text.Json;
using System.Text.Json.Serialization;

namespace IpvlanActors.Ctl.Docker;

/// <summary>Holds everything needed to finish or undo a migration, whichever of its steps have run.</summary>
/// <remarks>
/// The plan is stored in a label of a configuration-only Docker network. dockerd writes it atomically, keeps it across
/// reboots and does not prune it, and the user needs no access to any directory.
/// </remarks>
/// <param name="BuiltIn">The request that creates the network with Docker's ipvlan driver.</param>
/// <param name="Ipvland">The request that creates the network with ipvland.</param>
internal sealed record MigrationPlan(
    DockerNetwork BuiltIn,
    DockerNetwork Ipvland,
    List<MigratedContainer> Containers,
    DateTimeOffset Started
)
{
    private const string Label = "ipvland.migration";

    /// <summary>Returns the plan of an unfinished migration, or null if there is none.</summary>
    public static async Task<MigrationPlan?> Load(MigrationApi docker, string network)
    {
        if (await docker.FindNetwork(GetStoreName(network)) is not { } store)
            return null;
        return
            Parse(store.Labels?.GetValueOrDefault(Label) ?? "null")
                is { BuiltIn.IPAM: not null, Ipvland.IPAM: not null, Containers: not null } plan
            // A stored plan may have the pools as dockerd reported them.
            ? plan with
            {
                BuiltIn = plan.BuiltIn.Normalize(),
                Ipvland = plan.Ipvland.Normalize(),
            }
            : throw MigrationException.Refuse(
                $"Docker network {store.Name} does not hold a migration plan, but the migration needs its name. "
                    + $"Remove it with 'docker network rm {store.Name}'."
            );
    }

    public Task Save(MigrationApi docker) =>
        docker.CreateNetwork(
            new(GetStoreName(BuiltIn.Name), "null")
            {
                ConfigOnly = true,
                Labels = new() { [Label] = JsonSerializer.Serialize(this, MigrationJson.Default.MigrationPlan) },
            }
        );

    public async Task Delete(MigrationApi docker)
    {
        if (await docker.FindNetwork(GetStoreName(BuiltIn.Name)) is { } store)
            await docker.RemoveNetwork(store);
    }

    private static string GetStoreName(string network) => $"{network}-ipvland-migration";

    private static MigrationPlan? Parse(string json)
    {
        try
        {
            return JsonSerializer.Deserialize(json, MigrationJson.Default.MigrationPlan);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}

/// <param name="Settings">The container's settings for the network, with its current addresses as fixed ones.</param>
internal sealed record MigratedContainer(string Id, string Name, bool WasRunning, DockerEndpoint Settings);

[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(MigrationPlan))]
internal sealed partial class MigrationJson : JsonSerializerContext;
