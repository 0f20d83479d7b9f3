using IpvlanActors.Api.Docker;

namespace IpvlanActors.Daemon.Runtimes.Docker;

/// <summary>What dockerd reported in one poll.</summary>
/// <param name="Networks">The networks of all drivers, without their endpoints.</param>
internal sealed record DockerSnapshot(IReadOnlyList<DockerNetwork> Networks)
{
    public Version? Version { get; init; }

    /// <summary>Docker's network for each bound network that it has, with its endpoints.</summary>
    public Dictionary<NetworkId, DockerNetwork> Bound { get; } = [];

    /// <summary>The containers of <see cref="DockerFacts.Adopted"/>.</summary>
    public Dictionary<EndpointId, DockerContainer> Adopted { get; } = [];

    /// <summary>The stopped containers of the bound networks.</summary>
    public List<(NetworkId Network, string Id, DockerContainer Container)> Exited { get; } = [];

    /// <exception cref="HttpRequestException">dockerd is unreachable or rejected a query.</exception>
    public static async Task<DockerSnapshot> Read(DockerApi api, DockerFacts facts)
    {
        if (!api.HasSocket && !facts.IsMirroring && !facts.Bound.Any())
            return new([]);
        var snapshot = new DockerSnapshot(await api.ListNetworks()) { Version = await api.GetVersion() };
        foreach (var (id, key) in facts.Bound.Select(n => (n.Network, n.Binding!.Key)))
        {
            if (await api.InspectNetwork(key) is not { } network)
                continue;
            snapshot.Bound[id] = network;
            foreach (var (container, active) in network.Containers ?? [])
            {
                var endpoint = NetworkDriver.ToEndpointId(active.EndpointID);
                if (facts.Adopted.Contains(endpoint) && await api.InspectContainer(container) is { } adopted)
                    snapshot.Adopted[endpoint] = adopted;
            }

            foreach (
                var (container, _) in await api.ListContainers($$"""{"status":["exited"],"network":["{{key}}"]}""")
            )
            {
                if (await api.InspectContainer(container) is { } exited)
                    snapshot.Exited.Add((id, container, exited));
            }
        }

        return snapshot;
    }
}
