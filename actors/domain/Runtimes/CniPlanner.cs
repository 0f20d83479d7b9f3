using IpvlanActors.Domain.Encryption;
using IpvlanActors.Domain.Macvlan;
using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Domain.Runtimes;

/// <summary>The host on which a CNI call runs.</summary>
/// <param name="GetLink">Returns a network's parent link on this host, or null if the network is not attached.</param>
/// <param name="GetDefaultLink">Returns the link of the default route. It reads the routing table.</param>
public sealed record CniHost(
    string Name,
    Func<NetworkSpec, LinkName?> GetLink,
    Func<LinkName?> GetDefaultLink,
    Func<NetworkSpec, bool> HasEndpoints
);

/// <summary>The steps that must precede a CNI join. Without any, the endpoint can join the network as it is.</summary>
/// <param name="Network">The network to join, or null if there is none yet.</param>
/// <param name="Differences">The reasons to refuse the join, unless <see cref="Change"/> removes them.</param>
public sealed record CniPlan(NetworkSpec? Network, ImmutableArray<Refusal> Differences)
{
    public NetworkRequest? Creation { get; init; }

    public NetworkChange? Change { get; init; }
}

/// <summary>
/// Maps CNI definitions to networks. An address belongs to one network in the cluster, so the subnet selects the
/// network and the name matters only for a new subnet. A network that a CNI call created follows later calls: it gains
/// subnets and per-host parents. Any other network must already match.
/// </summary>
public static class CniPlanner
{
    public static bool IsAdaptable(NetworkSpec network) => network.Labels.ContainsKey(CniConventions.Label);

    /// <param name="networks">All networks, or only one if it covers the definition.</param>
    public static CniPlan Plan(CniDefinition definition, IReadOnlyList<NetworkSpec> networks, CniHost host)
    {
        var overlapping = networks.Where(n => definition.Subnets.Any(s => Overlaps(n, s.Prefix))).ToList();
        var holders = overlapping.FindAll(n =>
            !definition.IsDelegated || definition.Addresses.Any(a => n.FindSubnet(a) is not null)
        );
        if (holders is [var first, var second, ..])
        {
            var text =
                $"the subnets of {definition.Name} belong to networks {first.Name} and {second.Name}, but an interface "
                + "can join only one network. Use one interface per network, or remove one of the networks.";
            return new(null, [new(RefusalCodes.NetworkDiffers, text)]);
        }

        var network = holders.FirstOrDefault()
            ?? networks.FirstOrDefault(n => n.Name == definition.Name)
            ?? overlapping.FirstOrDefault();
        if (network is null)
        {
            var free = definition.Spec.Subnets.Where(s => !networks.Any(n => Overlaps(n, s.Prefix)));
            var creation = definition.RestrictTo([.. free]);
            if (NetworkOptions.Mtu.GetRawValue(definition.Spec.Options) is { } mtu)
                creation = creation with { Options = creation.Options.SetItem(NetworkOptions.Mtu.Key, mtu) };
            return new(null, []) { Creation = creation };
        }

        var request = GetRequirements(definition, network, host);
        var plan = new CniPlan(network, Compare(definition, request, network, host));
        if (!IsAdaptable(network) || GetChange(definition, request, network, networks, host) is not { } change)
            return plan;
        var (next, refusals) = NetworkEditor.Apply(network, change);
        var remaining = next is null ? refusals : Compare(definition, request, next, host);
        return remaining.IsEmpty ? plan with { Change = change } : plan with { Differences = remaining };
    }

    /// <summary>Returns the part of the definition that the network must match.</summary>
    public static NetworkRequest GetRequirements(CniDefinition definition, NetworkSpec network, CniHost host)
    {
        var subnets = definition.Subnets.Where(s =>
            !definition.IsDelegated
            || (
                !IsAdaptable(network)
                && (!definition.IsCovered(s, network) || network.Subnets.Any(other => other.Prefix == s.Prefix))
            )
        );
        var request = definition.RestrictTo([.. subnets]);
        var options = request.Options.RemoveRange(request.Options.Keys.Where(NetworkOptions.ParentAt.MatchesName));
        return request with
        {
            Options = options.SetItem(NetworkOptions.Parent.Key, GetRequiredParent(definition, network, host)),
        };
    }

    /// <summary>Returns the definition's parent, in the network's own terms if both select the same link.</summary>
    private static string GetRequiredParent(CniDefinition definition, NetworkSpec network, CniHost host)
    {
        var (wanted, actual) = (definition.Spec.Parents.ForHost(host.Name), network.Parents.ForHost(host.Name));
        var acceptsAny = network.Name == definition.Name && !IsAdaptable(network);
        if (wanted == actual || network.Parents.InContainer || (wanted == ParentChoice.Auto && acceptsAny))
            return wanted;
        var link = wanted == ParentChoice.Auto ? host.GetDefaultLink()?.Value ?? wanted : wanted;
        return !network.IsIsolated && link == host.GetLink(network)?.Value ? actual : link;
    }

    private static ImmutableArray<Refusal> Compare(
        CniDefinition definition,
        NetworkRequest request,
        NetworkSpec network,
        CniHost host
    )
    {
        var differences = NetworkComparison
            .Compare(request with { Name = network.Name }, network, host.Name)
            .AddRange(CompareRanges(definition, network));
        if (network.Name == definition.Name)
            return differences;
        if (differences.IsEmpty && (network.IsIsolated || network.Internal))
            differences = [new(RefusalCodes.NetworkDiffers, $"network {network.Name} is isolated. Change the subnet.")];
        return
        [
            .. differences.Select(d =>
                d with
                {
                    Text =
                        $"{definition.Name} must join the network that has its subnet, but "
                        + d.Text.Replace("a different name", "a different subnet", StringComparison.Ordinal),
                }
            ),
        ];
    }

    /// <summary>
    /// A subnet has one range, so a definition with another one would get addresses outside its own. A different
    /// prefix for the network of the same name is accepted, so that its pods still start, and the plugin warns.
    /// </summary>
    private static IEnumerable<Refusal> CompareRanges(CniDefinition definition, NetworkSpec network) =>
        from subnet in definition.Subnets
        where subnet.Range is { } range && (!range.IsPrefix || IsAdaptable(network) || network.Name != definition.Name)
        where network.Subnets.Any(s => s.Prefix == subnet.Prefix && s.Range != subnet.Range)
        select new Refusal(
            RefusalCodes.NetworkDiffers,
            $"network {network.Name} does not allocate from the range {subnet.Range}. Change its range with "
                + "'ipvlanctl network update', or use the host-local IPAM plugin for one range per configuration."
        );

    /// <returns>The change that adapts the network, or null if it needs none.</returns>
    private static NetworkChange? GetChange(
        CniDefinition definition,
        NetworkRequest request,
        NetworkSpec network,
        IReadOnlyList<NetworkSpec> networks,
        CniHost host
    )
    {
        var options = request.Options.Clear();
        var isOwn = network.Name == definition.Name;
        var parent = request.Options[NetworkOptions.Parent.Key];
        if (
            parent != ParentChoice.Auto
            && parent != network.Parents.ForHost(host.Name)
            && (isOwn || network.Parents.FindOverride(host.Name) is null)
        )
        {
            options = options.Add($"{NetworkOptions.Parent.Key}@{host.Name}", parent);
        }

        foreach (
            var option in new[] { NetworkOptions.Mode, NetworkOptions.Flag, MacvlanOptions.Link, MacvlanOptions.Mode }
        )
        {
            var value = option.GetRawValue(request.Options);
            if (
                isOwn
                && value is not null
                && option.GetActiveValue(request.Options) != option.GetActiveValue(network.Options)
            )
            {
                options = options.Add(option.Key, value);
            }
        }

        // Other runtimes and running containers rely on the parent and mode. The registry checks the other hosts.
        if (!options.IsEmpty && (NetworkUsers.HasAny(network) || host.HasEndpoints(network)))
            options = options.Clear();

        // Tunnels can be turned on under running pods. Only in this direction, so that two nodes cannot take turns.
        if (isOwn && definition.Spec.AlwaysTunnels && !network.AlwaysTunnels)
            options = options.Add(NetworkOptions.WithinRack.Key, "tunnel");
        if (isOwn && PolicyOption.IsTightened(network, definition.Spec))
            options = options.Add(PolicyOption.Option.Key, PolicyOption.GetValue(definition.Spec));
        if (isOwn && definition.Spec.IsEncrypted && !network.IsEncrypted)
            options = options.Add(EncryptionOption.Option.Key, "on");
        var added = definition
            .Subnets.Where(s => !definition.IsCovered(s, network))
            .SelectMany(s => GetSubnetsToAdd(definition, s, network, networks))
            .ToList();
        return options.IsEmpty && added.Count == 0
            ? null
            : new() { Add = definition.RestrictTo(added) with { Options = options, Labels = request.Labels.Clear() } };
    }

    /// <summary>
    /// Returns the subnet as the network can have it. If it overlaps another one, or if the network would reserve the
    /// endpoint's address as the default gateway, only the addresses are added. The link keeps its prefix length.
    /// </summary>
    private static IEnumerable<SubnetSpec> GetSubnetsToAdd(
        CniDefinition definition,
        SubnetSpec subnet,
        NetworkSpec network,
        IReadOnlyList<NetworkSpec> networks
    )
    {
        if (!definition.IsDelegated)
            return [subnet];
        var hasGateways = !NetworkOptions.IsGatewayDisabled(network.Options);
        var gateway =
            hasGateways && definition.GetExplicitGateway(subnet) is { } given && subnet.Prefix.Contains(given)
                ? given
                : (Ip?)null;
        var takesDefaultGateway = hasGateways && gateway is null && definition.Addresses.Contains(subnet.FirstUsable);
        return takesDefaultGateway || networks.Any(n => Overlaps(n, subnet.Prefix))
            ? definition
                .Addresses.Where(a => subnet.Prefix.Contains(a) && network.FindSubnet(a) is null)
                .Select(a => subnet with { Prefix = Prefix.Single(a), Gateway = null })
            : [subnet with { Gateway = gateway }];
    }

    private static bool Overlaps(NetworkSpec network, Prefix prefix) =>
        network.Subnets.Any(s => s.Prefix.Overlaps(prefix));
}
