using IpvlanActors.Daemon.Health;
using IpvlanActors.Domain.Macvlan;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Runtimes;

namespace IpvlanActors.Daemon.Runtimes.Docker;

/// <summary>Warns about Docker features that ipvland networks do not implement.</summary>
internal static class DockerChecks
{
    /// <summary>Finds separate Docker networks with one name, which may belong to unrelated projects.</summary>
    public static IEnumerable<HealthCondition> CheckNamesakes(INetworkModels models) =>
        from network in models.View.Current.Networks.Values
        where network.Binding is { IsRemoved: false } && DockerOrigin.IsGenerated(network.Spec!.Name)
        let name = DockerOrigin.GetName(network.Spec!)
        where name is not null && models.FindNetworksByName(name).IsEmpty // Otherwise it is a health condition.
        from other in models.Catalogue.Current.Networks
        where other.Key != network.Network && DockerOrigin.GetName(other.Value.Spec) == name
        select CheckResult.Warning(
            $"Docker network {name} on this host is separate from network {other.Key.Short}, which has the same name",
            DockerOrigin.GetProject(network.Spec!) is { } project
            && name.StartsWith($"{project}_", StringComparison.Ordinal)
                ? "Compose derives such names from the project, so they are not shared even if the file sets them. "
                    + $"To share the network, give it a 'name' that does not start with '{project}_', and re-create it."
                : "If they should be one network, give both the same options, and re-create them."
        );

    /// <summary>Finds containers whose MAC address is not derived from their identity, which was unknown.</summary>
    public static IEnumerable<HealthCondition> CheckMacAddresses(HostView view) =>
        from endpoint in view.Endpoints.Values
        let spec = view.Networks.GetValueOrDefault(endpoint.Network)?.Spec
        where endpoint.IsHandedOver && spec is { HasOwnMacs: true } && MacRules.IsTemporary(endpoint, spec)
        let name = endpoint.Names.GetDisplayName(endpoint.Name)
        select CheckResult.Warning(
            $"container {name} has the temporary MAC address {endpoint.Spec.Mac}, because ipvland could not tell "
                + "which container was starting",
            "Restart it alone to get its usual one, and then any container that shares its network. To prevent this, "
                + $"give it a fixed MAC address or the network driver option dhcp_name={name}."
        );

    public static IEnumerable<HealthCondition> CheckPublishedPorts(HostView view) =>
        from endpoint in view.Endpoints.Values
        let note = PublishedPorts.GetNotice(endpoint)
        where note is not null
        let network = view.Networks.GetValueOrDefault(endpoint.Network)?.Spec?.Name
        select CheckResult.Warning(
            $"endpoint {endpoint.Names.GetDisplayName(endpoint.Name)} of network {network}: {note}",
            "Omit -p, or use a network that was created with '-o nat=on'. If only the host must reach its containers, "
                + $"run 'ipvlanctl network update -o host_access=true {network}'."
        );
}
