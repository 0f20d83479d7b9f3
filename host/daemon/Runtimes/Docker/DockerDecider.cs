using IpvlanActors.Api.Docker;
using IpvlanActors.Domain.Runtimes;
using IpvlanActors.Runtime.Runtimes;

namespace IpvlanActors.Daemon.Runtimes.Docker;

/// <summary>What an adopted endpoint gets back from dockerd's records.</summary>
/// <param name="IsComplete">False if the container also had ports whose host port only the journal knew.</param>
internal sealed record EndpointRestoration(
    EndpointState Endpoint,
    EndpointNames Names,
    ImmutableArray<string> Ports,
    bool IsComplete
);

/// <summary>Derives the work of one poll from the node's and dockerd's state. It has no side effects.</summary>
/// <param name="driver">The plugin's name.</param>
internal sealed partial class DockerDecider(DockerFacts facts, DockerSnapshot docker, string driver)
{
    /// <summary>Marks the Docker networks of <c>docker.auto-create</c>, so that no others are removed.</summary>
    private const string MirrorLabel = "ipvland.network";

    private HostView View => facts.View;

    /// <summary>
    /// Rebuilds the bindings of Docker's networks. Only this host's journal records them, so they are lost if it is
    /// wiped or restored, and after <c>network recover</c>.
    /// </summary>
    public IEnumerable<(string Name, BindNetworkCommand Command)> GetBindings()
    {
        // A network that the registry has not published yet cannot be matched.
        var unbound = facts.Unbound.Select(n => n.Network).Where(facts.Catalogue.Networks.ContainsKey).ToHashSet();
        foreach (var network in unbound.Count > 0 ? GetUnknownNetworks() : [])
        {
            if (Identify(network) is not { } id || !unbound.Contains(id))
                continue;
            var usesClusterIpam = DockerApi.GetPluginName(network.IPAM?.Driver ?? "") == driver;
            var isCreator = id == NetworkDriver.ToNetworkId(network.Id!);
            var requested = new RuntimeNetwork([.. network.Subnets], DockerJson.DriverOptions(null), Internal: false)
            {
                UsesClusterIpam = usesClusterIpam,
                // An ID proves the match, so the subnets need not confirm it.
                HasDefaultPools = usesClusterIpam && (isCreator || IsUser(network, View.Networks[id].Spec!)),
            };
            if (BindRules.Check(id, network.Id!, requested, View) is null)
                yield return (network.Name, new(id.Value, network.Id!, isCreator, requested));
        }
    }

    /// <summary>Returns the plugin's Docker networks that lead to no network, as after a lost data directory.</summary>
    public IEnumerable<DockerNetwork> GetUnknownNetworks() =>
        docker.Networks.Where(n => DockerApi.GetPluginName(n.Driver) == driver && BindRules.Find(n.Id!, View) is null);

    public IEnumerable<string> GetMissingBindings() =>
        facts.Bound.Where(n => !docker.Bound.ContainsKey(n.Network)).Select(n => n.Binding!.Key);

    public IEnumerable<EndpointId> GetMissingEndpoints() =>
        from network in facts.Bound
        let known = (docker.Bound.GetValueOrDefault(network.Network)?.Containers ?? [])
            .Select(c => NetworkDriver.ToEndpointId(c.Value.EndpointID))
            .ToHashSet()
        from endpoint in View.GetEndpoints(network.Network)
        where endpoint.IsOfRuntime && !known.Contains(endpoint.Endpoint)
        select endpoint.Endpoint;

    public IEnumerable<EndpointRestoration> GetRestorations()
    {
        foreach (var (id, container) in docker.Adopted)
        {
            var endpoint = View.Endpoints[id];
            var network = docker.Bound[endpoint.Network];
            if (container.NetworkSettings.Find(network) is not { } settings)
                continue;

            // Only the network that is the container's gateway publishes its ports.
            var publishes = endpoint.HasDefault && View.Networks[endpoint.Network].Spec!.HasNat;
            var (ports, areAll) = publishes ? GetFixedPorts(container.HostConfig) : ([], true);
            var names = DockerInspector.GetNames(container, network.Name, settings);
            yield return new(endpoint, names with { Labels = endpoint.Names.Labels }, ports, areAll);
        }
    }

    /// <summary>Returns the networks that need a Docker network. Compose refuses one that it did not create.</summary>
    public IEnumerable<NetworkId> GetUnmirrored()
    {
        var mirrored = docker.Networks.Select(GetMirroredId).ToHashSet();
        return facts
            .Unbound.Where(n => facts.IsMirroring && DockerOrigin.GetProject(n.Spec!) is null)
            .Select(n => n.Network)
            .Where(id => !mirrored.Contains(id));
    }

    public IEnumerable<DockerNetwork> GetObsoleteMirrors() =>
        docker.Networks.Where(n =>
            facts is { IsMirroring: true, IsCatalogueKnown: true }
            && GetMirroredId(n) is { } id
            && !View.Networks.ContainsKey(id)
            && !facts.Catalogue.Networks.ContainsKey(id)
        );

    /// <summary>dockerd presents a network's options to the plugin only when it creates the network.</summary>
    public IEnumerable<HealthCondition> GetProtectionWarnings() =>
        docker
            .Networks.OrderBy(n => n.Name, StringComparer.Ordinal)
            .SelectMany(n =>
                BindRules.Find(n.Id!, View) is { } id
                    ? ProtectionConditions.Check("Docker", n.Name, n.Options ?? [], View.Networks[id].Spec!)
                    : []
            );

    public static HealthCondition DescribeUnknownNetwork(string name) =>
        HealthCondition.Warning(
            HealthCodes.DockerNetworkUnknown,
            $"Docker network {name} belongs to no network of this host, so containers cannot start in it",
            "If this host has lost its data directory, join its cluster again or restore its journal. Otherwise, run "
                + $"'docker network rm {name}' and create the network again."
        );

    public static DockerNetwork BuildCreateRequest(NetworkId id, NetworkSpec spec, string driver) =>
        new(spec.Name, driver)
        {
            Internal = spec.Internal,
            // Docker enables IPv4 by default. Versions before 28 ignore this field.
            EnableIPv4 = spec.UsesDhcp || spec.GetSubnets(IpFamily.V4).Any(),
            EnableIPv6 = !spec.UsesDhcp && spec.GetSubnets(IpFamily.V6).Any(),
            IPAM = spec.UsesDhcp
                ? new(DockerLeases.NullIpamDriver, null)
                : new(
                    driver,
                    [.. spec.Subnets.Select(s => new DockerPool($"{s.Prefix}"))],
                    new() { ["network"] = spec.Name }
                ),
            Options = new() { ["network"] = spec.Name },
            // 'ipvlanctl compose' creates the same network, and either can be first.
            Labels = spec.Labels.ContainsKey(ComposeHosts.OwnerLabel)
                ? new() { [MirrorLabel] = id.Value, [ComposeHosts.GuardLabel] = ComposeHosts.GuardText }
                : new() { [MirrorLabel] = id.Value },
        };

    /// <summary>Returns the mappings with a fixed host port. Only the journal knew the chosen ones.</summary>
    internal static (ImmutableArray<string> Mappings, bool AreAll) GetFixedPorts(DockerHostConfig config)
    {
        var all = (config.PortBindings ?? []).SelectMany(p => p.Value ?? [], (p, host) => (Port: p.Key, Host: host));
        var byFixed = all.ToLookup(p => ushort.TryParse(p.Host.HostPort, out var port) && port > 0);
        return (
            [.. byFixed[true].Select(p => $"{DockerJson.FormatHostAddress(p.Host.HostIp)}{p.Host.HostPort}:{p.Port}")],
            !config.PublishAllPorts && !byFixed.Contains(false)
        );
    }

    /// <summary>
    /// Returns whether the network owned its name at the given time. A deleted network may have had the name earlier.
    /// </summary>
    internal static bool HadNameAt(NetworkId id, DateTimeOffset time, Catalogue catalogue)
    {
        if (!catalogue.Networks.TryGetValue(id, out var entry))
            return false;
        var removed = catalogue.Tombstones.Networks;
        if (removed.Values.Where(n => n.Name == entry.Spec.Name && n.At >= time).MinBy(n => n.At) is { } holder)
            return catalogue.GetKey(holder.Network) == id;
        // A network merged from several keeps only one creation time, so skip the time check for it.
        return entry.Created <= time || catalogue.IsUnified(id);
    }

    /// <summary>Finds the network that a Docker network was created for. IDs come first, as names are reused.</summary>
    private NetworkId? Identify(DockerNetwork network)
    {
        var catalogue = facts.Catalogue;
        if (GetMirroredId(network) is { } mirrored)
            return mirrored;
        foreach (var (id, entry) in catalogue.Networks)
        {
            if (IsUser(network, entry.Spec))
                return id;
        }

        var own = catalogue.GetKey(NetworkDriver.ToNetworkId(network.Id!));
        var reference = network.Options?.GetValueOrDefault(NetworkDriver.NetworkKey);
        if (reference is null || View.Networks.ContainsKey(own) || catalogue.Tombstones.IsRemoved(own))
            return own;
        return facts.Resolve(reference) is { } named && HadNameAt(named, network.Created ?? default, catalogue)
            ? named
            : null;
    }

    private NetworkId? GetMirroredId(DockerNetwork network) =>
        NetworkId.TryParse(network.GetLabel(MirrorLabel) ?? "", out var id) ? facts.Catalogue.GetKey(id) : null;

    private static bool IsUser(DockerNetwork network, NetworkSpec spec) =>
        NetworkUsers.Contains(spec, NetworkUsers.ForDocker(network.Id!));
}
