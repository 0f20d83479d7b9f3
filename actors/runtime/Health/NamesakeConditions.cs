using IpvlanActors.Domain.Runtimes;

namespace IpvlanActors.Runtime.Health;

/// <summary>
/// Reports a Docker network that did not join the cluster's network of its name. Its containers cannot reach those of
/// that network by name, and commands that are given the name act on that network.
/// </summary>
internal static class NamesakeConditions
{
    public static IEnumerable<HealthCondition> Evaluate(INetworkModels models) =>
        from network in models.View.Current.Networks.Values
        where network is { Binding.IsRemoved: false, Spec: { } spec } && DockerOrigin.IsGenerated(spec.Name)
        let name = DockerOrigin.GetName(network.Spec!)
        where name is not null
        from other in models.FindNetworksByName(name)
        select HealthCondition.Warning(
            HealthCodes.NetworkSplit,
            $"Docker network {name} on this host ({network.Network.Short}) is separate from the cluster's network "
                + $"{name} ({other.Short}), so commands need its ID",
            "Compare both with 'ipvlanctl network inspect ID'. To share one network, remove it from Docker and Podman "
                + $"on every host, run 'ipvlanctl network rm {name}' if it remains, and create it with the same "
                + "options everywhere. Start with a Docker host, because Podman drops Compose's driver_opts."
        );
}
