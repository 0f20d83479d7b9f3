using IpvlanActors.Domain.Discovery;

namespace IpvlanActors.Daemon.Features.Discovery;

/// <summary>Reports containers that a proxy will not route as intended. No text contains a label.</summary>
internal static class DiscoveryConditions
{
    public static IEnumerable<HealthCondition> FindOmitted(ReadModels models) =>
        from container in models.Discovery.Containers.Current
        let endpoint = models.View.Current.Endpoints.GetValueOrDefault(container.Key)
        where endpoint is { IsJoined: true } && models.DiscoveryNetworks.Current.Contains(endpoint.Network)
        where container.Value.IsTooLarge
        select HealthCondition.Warning(
            HealthCodes.DiscoveryOmitted,
            $"container {container.Value.Name} is not listed for discovery, because its labels and ports exceed "
                + $"{DiscoveredContainer.MaxBytes / 1024} KiB",
            "Move long values into the proxy's own configuration."
        );

    public static IEnumerable<HealthCondition> FindSidecars(ReadModels models) =>
        from sidecar in models.Discovery.Sidecars.Current.Concat(models.Discovery.PodmanSidecars.Current)
        where sidecar.Owner.Length > 0
        from id in FindEndpoints(sidecar.Owner, models)
        let endpoint = models.View.Current.Endpoints.GetValueOrDefault(id)
        where endpoint is { IsJoined: true } && models.DiscoveryNetworks.Current.Contains(endpoint.Network)
        group endpoint by sidecar.Name into owners
        let owner = owners.First()
        let name = owner.Names.GetDisplayName(owner.Name)
        select HealthCondition.Warning(
            HealthCodes.DiscoveryOmitted,
            $"container {owners.Key} is not listed for discovery, because it shares the network of {name}",
            owner.Names.Runtime == EndpointNames.Podman
                ? $"Move its labels to {name}, or to 'podman pod create' if it is in a pod."
                : $"Move its labels to {name}."
        );

    /// <summary>A proxy takes containers with one name or Compose service for replicas, whatever their hosts.</summary>
    public static IEnumerable<HealthCondition> FindConflicts(DiscoveryListing listing) =>
        from container in listing.Containers.Values
        where container.IsRunning
        group container by GetService(container.Facts) into replicas
        let first = replicas.First()
        let other = replicas.FirstOrDefault(r =>
            r.Host != first.Host && !GetShared(r.Facts).SequenceEqual(GetShared(first.Facts))
        )
        where other is not null
        select HealthCondition.Warning(
            HealthCodes.DiscoveryConflict,
            $"containers {first.Facts.Name} on {first.Host} and {other.Facts.Name} on {other.Host} have different "
                + $"labels, but proxies treat both as replicas of {replicas.Key}",
            "Give them the same labels, or rename one of them or its Compose project."
        );

    /// <summary>Traefik drops a router that two services define differently.</summary>
    public static IEnumerable<HealthCondition> FindRouterConflicts(DiscoveryListing listing) =>
        (
            from container in listing.Containers.Values
            where container.IsRunning
            from router in container.Facts.Labels.GroupBy(label => GetRouter(label.Key))
            where router.Key is not null
            group (Container: container, Labels: router.ToList()) by router.Key into definitions
            let first = definitions.First()
            from other in definitions
                .Where(d => GetService(d.Container.Facts) != GetService(first.Container.Facts))
                .Where(d => !d.Labels.SequenceEqual(first.Labels))
                .Take(1)
            select HealthCondition.Warning(
                HealthCodes.DiscoveryConflict,
                $"containers {first.Container.Facts.Name} on {first.Container.Host} and {other.Container.Facts.Name} "
                    + $"on {other.Container.Host} use one router name for discovery, so Traefik serves neither",
                "Give each router a name that is unique in the cluster."
            )
        ).DistinctBy(condition => condition.Text);

    public static IEnumerable<HealthCondition> FindOutsiders(ReadModels models) =>
        from container in models.Discovery.Sidecars.Current
        where container.Owner.Length == 0 && !models.DiscoveryNetworks.Current.IsEmpty
        select HealthCondition.Warning(
            HealthCodes.DiscoveryOmitted,
            $"container {container.Name} is not listed for discovery, because it is in no ipvland network",
            "Connect it to a network with discovery=on. With '--network host', define its route in the proxy instead."
        );

    private static string? GetRouter(string key) =>
        key.ToLowerInvariant().Split('.') is ["traefik", var protocol, "routers", var name, _, ..]
            ? $"{protocol}.{name}"
            : null;

    private static IEnumerable<KeyValuePair<string, string>> GetShared(DiscoveredContainer container) =>
        container.Labels.Where(label => DiscoveredContainer.IsShared(label.Key));

    /// <summary>The endpoints of Podman record only the short form of their container's ID.</summary>
    private static IEnumerable<EndpointId> FindEndpoints(string container, ReadModels models) =>
        models.DockerContainers.Current?.ById.GetValueOrDefault(container) is { } docker
            ? docker.Endpoints
            : from endpoint in models.View.Current.Endpoints.Values
            let id = endpoint.Names.ContainerId
            where id.Length > 0 && container.StartsWith(id, StringComparison.Ordinal)
            select endpoint.Endpoint;

    private static string GetService(DiscoveredContainer container) =>
        container.Labels.TryGetValue(DiscoveredContainer.ProjectLabel, out var project)
        && container.Labels.TryGetValue(DiscoveredContainer.ServiceLabel, out var service)
        && NameSyntax.IsValid(project)
        && NameSyntax.IsValid(service)
            ? $"{service} in {project}"
            : container.Name;
}
