using IpvlanActors.Domain.Hosts;

namespace IpvlanActors.Domain.Runtimes;

/// <summary>The configuration of a container runtime's network that is being bound to an ipvland network.</summary>
/// <param name="Pools">The runtime's address pools.</param>
public sealed record RuntimeNetwork(
    ImmutableArray<Prefix> Pools,
    ImmutableSortedDictionary<string, string> Options,
    bool Internal
)
{
    /// <summary>Whether the runtime requests its addresses from ipvland.</summary>
    public bool UsesClusterIpam { get; init; }

    /// <summary>Whether ipvland chose the pools, so that they need not be subnets of the network.</summary>
    public bool HasDefaultPools { get; init; }
}

/// <summary>Where the name of a runtime's new network comes from.</summary>
public enum RuntimeNaming
{
    /// <summary>The user chose it, which rules out an equivalent network of another name.</summary>
    Chosen,

    /// <summary>The runtime lists the network with its name once it is created.</summary>
    Later,

    /// <summary>The name does not identify the network, as in a swarm.</summary>
    None,
}

/// <summary>How a runtime's new network gets an ipvland network.</summary>
/// <param name="WaitsForName">Whether only the runtime's name for it can identify it.</param>
/// <param name="MayReplaceRemoved">Whether it may take over an equivalent network whose removal is deferred.</param>
/// <param name="MayShare">Whether it may share an equivalent network.</param>
public sealed record CreationPlan(bool WaitsForName, bool MayReplaceRemoved, bool MayShare);

/// <summary>Validates binding a container runtime's network ID to a network on this host.</summary>
public static class BindRules
{
    public static Refusal? Check(NetworkId network, string key, RuntimeNetwork requested, HostView view)
    {
        foreach (var (id, other) in view.Networks)
        {
            if (id != network && other.Binding?.Key == key)
                return new(RefusalCodes.NetworkBound, $"Docker network {key} is already bound to {other.Spec!.Name}.");
        }

        if (view.Networks.GetValueOrDefault(network)?.Spec is not { } spec)
            return null; // The bind command reports the unknown network.
        var link = view.Networks[network].Parent?.Name.Value;
        var gap = ProtectionGap.Find(requested.Options, spec);
        var conflicting = (DockerOrigin.HadOptions(spec, requested.Options) ? [] : requested.Options.ToList())
            .Where(o => !OptionMatches(o.Key, requested.Options, spec.Options))
            .Where(o => gap?.Options.Any(weaker => weaker.Key == o.Key) != true)
            .Where(o => o.Key != NetworkOptions.Parent.Key || o.Value != link) // Such as the link of 'auto'.
            .Select(o => $"-o {o.Key}={o.Value}")
            .Concat(requested.Internal && !spec.IsIsolated && !spec.Internal ? ["--internal"] : [])
            .ToList();
        if (conflicting.Count > 0)
        {
            return new(
                RefusalCodes.OptionInvalid,
                $"network {spec.Name} already exists and was not created with {string.Join(", ", conflicting)}. Omit "
                    + "the conflicting options, or use a different name."
            );
        }

        var unknownPools = requested
            .Pools.Where(p =>
                !spec.Subnets.Any(s => requested.HasDefaultPools ? s.Prefix.Family == p.Family : s.Prefix == p)
            )
            .ToList();
        return unknownPools.Count == 0
            ? gap?.ToRefusal(RefusalCodes.OptionInvalid)
            : new(
                RefusalCodes.SubnetInvalid,
                $"{string.Join(", ", unknownPools)} is not a subnet of network {spec.Name} "
                    + $"({string.Join(", ", spec.Subnets.Select(s => s.Prefix))}). Use '--ipam-driver ipvland "
                    + $"--ipam-opt network={spec.Name}', or pass one of its subnets to --subnet."
            );
    }

    /// <summary>Validates a network that is about to be created for a container runtime.</summary>
    public static Refusal? Check(string name, RuntimeNetwork requested) =>
        NetworkOptions.ParentIn.GetValue(requested.Options) == "container"
            ? ParentChoice.UnsupportedByRuntime(name)
            : null;

    /// <summary>Docker's own IPAM picks a subnet on each host, and the hosts would get separate NAT networks.</summary>
    public static Refusal? CheckIpam(RuntimeNetwork requested, int hosts) =>
        hosts > 1 && !requested.UsesClusterIpam && NetworkOptions.Nat.IsEnabled(requested.Options)
            ? new(
                RefusalCodes.OptionInvalid,
                "a NAT network spans the cluster, but Docker's own IPAM driver knows only this host. Add "
                    + "'ipam: {driver: ipvland}' to the network in Compose, or '--ipam-driver ipvland' to the command."
            )
            : null;

    public static CreationPlan PlanCreation(RuntimeNetwork requested, RuntimeNaming naming, HostView view)
    {
        var bound = view.Networks.Values.Where(n => n.Binding is not null).ToList();
        var overlapping = bound.FindAll(n => n.Spec!.Subnets.Any(s => requested.Pools.Contains(s.Prefix)));

        // In an outage, the network may replace a removed one whose name was never recorded.
        var replacesUnnamed = overlapping.Exists(n =>
            n.Binding!.IsRemoved && DockerOrigin.IsGenerated(n.Spec!.Name) && DockerOrigin.GetName(n.Spec) is null
        );
        return new(
            WaitsForName: naming == RuntimeNaming.Later
                && requested.HasDefaultPools
                && SpansHosts(requested)
                && !replacesUnnamed,
            MayReplaceRemoved: naming != RuntimeNaming.Chosen && bound.Exists(n => n.Binding!.IsRemoved),
            MayShare: naming != RuntimeNaming.Chosen && overlapping.Count == 0 // A host binds a network only once.
        );
    }

    private static bool SpansHosts(RuntimeNetwork network) =>
        NetworkOptions.Nat.IsEnabled(network.Options)
        || (!network.Internal && NetworkOptions.Parent.GetValue(network.Options).Length > 0);

    private static bool OptionMatches(
        string name,
        ImmutableSortedDictionary<string, string> requested,
        ImmutableSortedDictionary<string, string> existing
    )
    {
        if (NetworkOptions.Find(name) is not { } option || option == NetworkOptions.ParentAt)
            return requested[name] == existing.GetValueOrDefault(name);
        return option.IsSatisfied(requested, existing);
    }

    /// <summary>Finds the network whose runtime network has this pool in place of one of its subnets.</summary>
    public static NetworkId? FindByPlaceholder(Prefix pool, HostView view)
    {
        foreach (var (id, network) in view.Networks)
        {
            if (network.Binding?.Pools.Contains(pool) == true && !network.Spec!.Subnets.Any(s => s.Prefix == pool))
                return id;
        }

        return null;
    }

    /// <summary>Finds the network bound to a runtime's network ID, unless the runtime has removed it.</summary>
    public static NetworkId? Find(string key, HostView view)
    {
        foreach (var (id, network) in view.Networks)
        {
            if (network.Binding is { IsRemoved: false } binding && binding.Key == key)
                return id;
        }

        return null;
    }
}
