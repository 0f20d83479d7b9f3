using IpvlanActors.Domain.Runtimes;

namespace IpvlanActors.Domain.Policy;

/// <summary>The cluster's networks, as far as policy depends on them. An update costs only what has changed.</summary>
public sealed record PolicyNetworks
{
    private PolicyNetworks() { }

    public static PolicyNetworks Empty { get; } = new();

    public SortedMap<NetworkId, NetworkSpec> All { get; private init; } = SortedMap<NetworkId, NetworkSpec>.Empty;

    /// <summary>The networks with <c>policy=closed</c> or <c>policy=audit</c>.</summary>
    public SortedMap<NetworkId, NetworkSpec> Restricted { get; private init; } =
        SortedMap<NetworkId, NetworkSpec>.Empty;

    public static FilterVerdict GetVerdict(NetworkSpec? spec) =>
        PolicyOption.GetValue(spec) switch
        {
            PolicyOption.Open => FilterVerdict.Allow,
            PolicyOption.Audit => FilterVerdict.Audit,
            _ => FilterVerdict.Deny,
        };

    /// <param name="spec">The definition, or null if the network is gone.</param>
    public PolicyNetworks With(NetworkId network, NetworkSpec? spec) =>
        Equals(All.GetValueOrDefault(network), spec)
            ? this
            : new()
            {
                All = spec is null ? All.Remove(network) : All.SetItem(network, spec),
                Restricted =
                    spec is not null && GetVerdict(spec) != FilterVerdict.Allow
                        ? Restricted.SetItem(network, spec)
                        : Restricted.Remove(network),
            };

    /// <summary>
    /// Returns the names by which rules select networks. A network with a generated name also has its name in Docker,
    /// unless that is another network's own.
    /// </summary>
    /// <param name="getDockerName">Returns Docker's name for a network with a generated one, or null.</param>
    public ImmutableArray<(string Name, NetworkId Network)> GetNames(Func<NetworkId, string?> getDockerName)
    {
        var own = All.Values.Select(spec => spec.Name).ToHashSet();
        var fromDocker =
            from network in All
            where DockerOrigin.IsGenerated(network.Value.Name)
            let name = getDockerName(network.Key) ?? DockerOrigin.GetLastName(network.Value)
            where name is not null && !own.Contains(name)
            select (name, network.Key);
        return [.. fromDocker, .. All.Select(n => (n.Value.Name, n.Key))];
    }
}
