namespace IpvlanActors.Domain.Runtimes;

/// <summary>A container's connection to one of Docker's networks, of any driver.</summary>
/// <param name="Network">Docker's ID of the network.</param>
/// <param name="Endpoint">The endpoint, or null if the network has another driver.</param>
/// <param name="Names">The names under which Docker's DNS server finds the container in that network.</param>
public sealed record NetworkMembership(string Network, EndpointId? Endpoint, ImmutableArray<string> Names);

/// <param name="Health">The result of its health check, or empty if it has none.</param>
public sealed record RunningContainer(string Health, ImmutableArray<NetworkMembership> Connections)
{
    /// <summary>The number of the signal with which Docker stops the container.</summary>
    public int StopSignal { get; init; }

    /// <summary>Whether Docker has sent that signal.</summary>
    public bool IsStopping { get; init; }

    public bool IsPaused { get; init; }

    /// <summary>Whether it is started with IPv6 disabled. Docker 26 gives it IPv6 addresses anyway.</summary>
    public bool LacksIpv6 { get; init; }

    public IEnumerable<EndpointId> Endpoints => Connections.Select(c => c.Endpoint).OfType<EndpointId>();
}

/// <summary>
/// The local Docker containers that have an endpoint, and those that share another network with one of them. These
/// facts change without the endpoints and can be read again, so they are not journaled.
/// </summary>
public sealed record DockerContainers
{
    public static DockerContainers None { get; } = new();

    public ImmutableDictionary<string, RunningContainer> ById { get; private init; } = [];

    public ImmutableDictionary<EndpointId, RunningContainer> ByEndpoint { get; private init; } = [];

    /// <summary>The endpoints whose container has a health check, with its result.</summary>
    public SortedMap<EndpointId, string> Health { get; private init; } = SortedMap<EndpointId, string>.Empty;

    /// <summary>The endpoints of the containers with <see cref="RunningContainer.LacksIpv6"/>.</summary>
    public ImmutableHashSet<EndpointId> WithoutIpv6 { get; private init; } = [];

    /// <param name="container">The container, or null if it has stopped.</param>
    public DockerContainers With(string id, RunningContainer? container)
    {
        var ended = ById.GetValueOrDefault(id)?.Endpoints ?? [];
        var (byEndpoint, health) = (ByEndpoint.RemoveRange(ended), ended.Aggregate(Health, (all, e) => all.Remove(e)));
        foreach (var endpoint in container?.Endpoints ?? [])
        {
            byEndpoint = byEndpoint.SetItem(endpoint, container!);
            health = container!.Health.Length == 0 ? health : health.SetItem(endpoint, container.Health);
        }

        return new()
        {
            ById = container is null ? ById.Remove(id) : ById.SetItem(id, container),
            ByEndpoint = byEndpoint,
            Health = health,
            WithoutIpv6 = WithoutIpv6.Except(ended).Union(container is { LacksIpv6: true } ? container.Endpoints : []),
        };
    }

    /// <summary>Returns whether Docker resolves a name for a container in one of its other networks.</summary>
    /// <param name="endpoints">The container's endpoints in the networks that do not count.</param>
    public bool HasNeighbour(ImmutableArray<EndpointId> endpoints, ReadOnlySpan<char> name)
    {
        if (endpoints.IsEmpty || !ByEndpoint.TryGetValue(endpoints[0], out var container))
            return false;
        foreach (var connection in container.Connections)
        {
            var isIgnored = connection.Endpoint is { } endpoint && endpoints.Contains(endpoint);
            if (!isIgnored && HasMember(connection.Network, name.ToString()))
                return true;
        }

        return false;
    }

    private bool HasMember(string network, string name) =>
        ById
            .Values.SelectMany(container => container.Connections)
            .Any(c => c.Network == network && c.Names.Contains(name, StringComparer.OrdinalIgnoreCase));
}
