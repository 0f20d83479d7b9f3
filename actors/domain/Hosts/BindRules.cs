using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Domain.Hosts;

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
            .Concat(requested.Internal && !spec.IsIsolated ? ["--internal"] : [])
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

    private static bool OptionMatches(
        string name,
        ImmutableSortedDictionary<string, string> requested,
        ImmutableSortedDictionary<string, string> existing
    )
    {
        if (NetworkOptions.Find(name) is not { } option || option == NetworkOptions.ParentAt)
            return requested[name] == existing.GetValueOrDefault(name);
        return option.GetValue(requested) == option.GetValue(existing);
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
