using IpvlanActors.Domain.Discovery;

namespace IpvlanActors.Runtime.Discovery;

/// <summary>
/// The local containers that have labels for discovery, as their runtimes last reported them. It includes those of
/// networks without the option, so that turning it on needs no inspection. Thread-safe.
/// </summary>
public sealed class LocalDiscovery
{
    private readonly Latest<SortedMap<EndpointId, DiscoveredContainer>> _containers = new(
        SortedMap<EndpointId, DiscoveredContainer>.Empty
    );

    public ILatest<SortedMap<EndpointId, DiscoveredContainer>> Containers => _containers;

    /// <summary>Docker's running containers that have such labels but no network of their own.</summary>
    public Latest<ImmutableArray<Sidecar>> Sidecars { get; } = new([]);

    /// <summary>The same for Podman, where they include the containers of pods.</summary>
    public Latest<ImmutableArray<Sidecar>> PodmanSidecars { get; } = new([]);

    /// <summary>Records an inspection, and forgets the endpoints that have been removed.</summary>
    /// <param name="container">The container, or null if it has no such labels.</param>
    public void Set(EndpointId endpoint, DiscoveredContainer? container, HostView view)
    {
        if (Equals(_containers.Current.GetValueOrDefault(endpoint), container))
            return;
        _containers.Update(all =>
            all.Keys.Where(id => !view.Endpoints.ContainsKey(id))
                .Aggregate(container is null ? all.Remove(endpoint) : all.SetItem(endpoint, container), (rest, id) =>
                    rest.Remove(id)
                )
        );
    }
}

/// <param name="Owner">
/// The ID of the container whose network namespace it shares, or empty if it is simply in none of ipvland's networks.
/// </param>
public sealed record Sidecar(string Id, string Name, string Owner);
