namespace IpvlanActors.Ctl.Compose;

/// <summary>Something on another host that keeps a service from starting.</summary>
/// <param name="IsFailure">Whether waiting is pointless.</param>
internal sealed record Obstacle(string Text, bool IsFailure = false);

/// <summary>Decides from the cluster's endpoints which of this host's services may start. It is pure.</summary>
/// <param name="shared">The keys of the project's networks that are ipvland's.</param>
internal sealed class StartOrder(ServicePlacement placement, IReadOnlySet<string> shared)
{
    private const string Started = "service_started";
    private const string Healthy = "service_healthy";

    private OrderedDictionary<string, ComposeService> Services => placement.Project.Services;

    /// <summary>The dependencies between hosts whose condition the cluster cannot observe.</summary>
    public IEnumerable<string> Errors =>
        from service in Services.Values
        from dependency in GetRequired(service)
        where !placement.IsAlwaysWith(service.Name, dependency.Service)
        let target = Services[dependency.Service]
        where
            !(
                dependency.Condition == Started
                    ? IsVisible(GetOwner(target))
                    : dependency.Condition == Healthy && IsVisible(target)
            )
        select $"service {service.Name} cannot wait for {dependency.Condition} of {target.Name} on another host. That "
            + "works for the start and the health of a service with its own address in a cluster network. Give both "
            + "the same hosts, or set 'required: false'.";

    /// <summary>Returns whether the cluster lists the service's containers.</summary>
    public bool IsVisible(ComposeService service) => service.Networks.Any(shared.Contains);

    /// <summary>Returns whether another host may wait for the service.</summary>
    public bool IsAwaited(string name) =>
        Services.Values.Any(s => GetRequired(s).Any(d => d.Service == name) && !placement.IsAlwaysWith(s.Name, name));

    /// <param name="running">The project's endpoints on all hosts.</param>
    /// <param name="hasDependencies">False for <c>--no-deps</c>.</param>
    public IEnumerable<Obstacle> FindObstacles(
        string name,
        IReadOnlyList<EndpointSummary> running,
        bool hasDependencies
    )
    {
        var service = Services[name];
        var copies = running
            .Where(e =>
                e.Names.Service == name && e.Host != placement.Self && !placement.GetHosts(name).Contains(e.Host)
            )
            .Select(e => new Obstacle(
                e.Stale
                    ? $"waiting for {e.Host}, which is unreachable and may still run {name}. If it is lost, "
                        + $"run 'ipvlanctl cluster forget {e.Host}'"
                    : $"waiting for {name} to stop on {e.Host}. Run 'ipvlanctl compose up' there, with this file"
            ));
        var dependencies = GetRequired(service)
            .Where(_ => hasDependencies)
            .SelectMany(d =>
                placement.IsElsewhere(d.Service) ? Check(d, running) : FindObstacles(d.Service, running, true)
            );
        return copies.Concat(dependencies).Distinct();
    }

    private IEnumerable<Dependency> GetRequired(ComposeService service) =>
        service.Dependencies.Where(d => d.IsRequired && Services.ContainsKey(d.Service));

    private ComposeService GetOwner(ComposeService service) =>
        service.NetworkOwner is { } owner ? Services[owner] : service;

    /// <summary>One container suffices, so that a service with several hosts tolerates the loss of one.</summary>
    private IEnumerable<Obstacle> Check(Dependency dependency, IReadOnlyList<EndpointSummary> running)
    {
        var (name, owner) = (dependency.Service, GetOwner(Services[dependency.Service]).Name);
        var found = running
            .Where(e => e.Names.Service == owner && !e.Stale && placement.GetHosts(name).Contains(e.Host))
            .ToList();
        var subject = $"{name} on {placement.Describe(name)}";
        if (found.Count == 0)
            return [new($"waiting for {subject} to start. Run 'ipvlanctl compose up' there")];
        if (dependency.Condition == Started || found.Exists(e => e.Health == "healthy"))
            return [];
        return found.TrueForAll(e => e.Health == "unhealthy")
            ? [new($"{subject} is unhealthy. Check its log there, and run the command again.", IsFailure: true)]
            : [new($"waiting for the health check of {subject} to pass")];
    }
}
