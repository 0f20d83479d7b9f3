using IpvlanActors.Domain.Macvlan;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Domain.Networks;

/// <summary>Validates network options individually and in combination.</summary>
internal static class NetworkOptionRules
{
    public static IEnumerable<Refusal> Check(ImmutableSortedDictionary<string, string> options, ParentChoice parents) =>
        [
            .. options.Select(o => CheckOption(o.Key, o.Value, options)).OfType<Refusal>(),
            .. CheckParentIn(options, parents),
            .. CheckHostAccess(options, parents),
            .. CheckWithinRack(options, parents),
            .. PolicyOption.Check(options, parents),
            .. NatAllowOption.Check(options),
            .. HostIpv4Option.Check(options),
            .. MacvlanOptions.Check(options),
        ];

    private static string? AdviseOnBridgeOption(string name) =>
        name.StartsWith("com.docker.network.bridge.", StringComparison.Ordinal)
            ? "It belongs to Docker's bridge driver, so remove it. "
                + name.Split('.')[^1] switch
                {
                    "name" => $"Firewall rules match a NAT network's link as {PrivateLink.GatewayPrefix}*.",
                    "enable_icc" => "Containers reach each other unless the network has policy=closed.",
                    "enable_ip_masquerade" => "nat=on masquerades, and ipvlan_mode=l3 does not.",
                    "host_binding_ipv4" => "Give each published port its address, as in 127.0.0.1:8080:80.",
                    "gateway_mode_ipv4" or "gateway_mode_ipv6" or "trusted_host_interfaces" =>
                        "With nat=on, nat_allow opens unpublished ports to routed clients.",
                    _ => "A NAT network has no counterpart.",
                }
            : null;

    private static Refusal? CheckOption(string name, string value, ImmutableSortedDictionary<string, string> options)
    {
        if (NetworkOptions.Find(name) is not { } option)
        {
            return new(
                RefusalCodes.OptionUnknown,
                $"unknown network option '{name}'. "
                    + (
                        AdviseOnBridgeOption(name)
                        ?? $"Valid options: {string.Join(", ", NetworkOptions.All.Select(o => o.Key))}."
                    )
            );
        }

        if (option == NetworkOptions.Addresses && value == "slaac")
        {
            return new(
                RefusalCodes.OptionInvalid,
                "invalid option addresses=slaac: SLAAC assigns IPv6 addresses. Use addresses6=slaac."
            );
        }

        return option.Aliases.Contains(name) && options.ContainsKey(option.Key)
            ? RefuseCombination($"{name}={value}", $"it is an alias of {option.Key}, which is also set")
            : option.Check(name, value);
    }

    private static IEnumerable<Refusal> CheckParentIn(
        ImmutableSortedDictionary<string, string> options,
        ParentChoice parents
    )
    {
        if (!parents.InContainer)
            yield break;
        if (parents.IsNone)
        {
            yield return new(
                RefusalCodes.ParentMissing,
                "parent_in=container requires a parent. Set parent=LINK to an interface inside the container, or "
                    + $"parent={ParentChoice.Auto} to use the interface of its default route."
            );
        }

        foreach (var parent in parents.ByHost.Values.Append(parents.Name))
        {
            if (ParentSelector.Parse(parent) is { Subnet: not null })
            {
                yield return RefuseCombination(
                    $"parent={parent}",
                    "with parent_in=container, it must be a name or auto"
                );
            }
        }

        if (NetworkOptions.Originate.GetRawValue(options) is { } originate)
        {
            yield return new(
                RefusalCodes.OptionInvalid,
                $"invalid option originate={originate}: routes are not advertised with parent_in=container, because "
                    + "other hosts may not be able to reach that parent. Remove the originate option."
            );
        }
    }

    private static IEnumerable<Refusal> CheckHostAccess(
        ImmutableSortedDictionary<string, string> options,
        ParentChoice parents
    )
    {
        if (!NetworkOptions.HostAccess.IsEnabled(options))
            yield break;
        var access = $"host_access={NetworkOptions.HostAccess.GetRawValue(options)}";
        if (NetworkOptions.Flag.GetValue(options) == "private")
        {
            var isolating = MacvlanOptions.IsUsed(options) ? MacvlanOptions.Mode : NetworkOptions.Flag;
            yield return RefuseCombination(
                access,
                $"{isolating.Key}=private isolates all endpoints, including the host's"
            );
        }

        if (parents.InContainer)
            yield return RefuseCombination(access, "with parent_in=container, the parent is not a host interface");
    }

    private static IEnumerable<Refusal> CheckWithinRack(
        ImmutableSortedDictionary<string, string> options,
        ParentChoice parents
    )
    {
        const string Option = "within_rack=tunnel";
        if (NetworkOptions.WithinRack.GetValue(options) != "tunnel")
            yield break;
        if (NetworkOptions.BetweenRacks.GetValue(options) is "routed" or "off")
            yield return RefuseCombination(Option, $"{NetworkOptions.BetweenRacks.Format(options)} disables tunnels");
        if (NetworkOptions.Mode.GetValue(options) == "l2" || parents.IsNone || parents.InContainer)
        {
            yield return new(
                RefusalCodes.OptionInvalid,
                $"invalid option {Option}: only NAT, L3 and L3S networks with a parent on the host use tunnels. Remove "
                    + "the option, or set ipvlan_mode=l3 and a parent."
            );
        }
    }

    private static Refusal RefuseCombination(string option, string reason) =>
        new(RefusalCodes.OptionInvalid, $"invalid option {option}: {reason}. Remove one of the two options.");
}

/// <summary>Validates <c>addresses=dhcp</c> against the rest of a network's definition.</summary>
internal static class DhcpOptionRules
{
    public static IEnumerable<Refusal> Check(NetworkRequest request, ParentChoice parents)
    {
        var options = request.Options;
        if (!LanAddressing.IsUsed(options, IpFamily.V4))
            yield break;
        if (NetworkOptions.Nat.IsEnabled(options))
            yield return Refuse("containers behind NAT cannot reach a DHCP server. Remove one of the two options");
        else if (NetworkOptions.Mode.GetValue(options) != "l2")
            yield return Refuse($"it requires L2 mode, not {NetworkOptions.Mode.Format(options)}. Omit the mode");

        if (request.Internal)
            yield return Refuse("an --internal network cannot reach a DHCP server. Remove one of the two options");
        else if (parents.InContainer)
            yield return Refuse("the host cannot send on a parent in a container. Remove the parent_in option");
        else if (parents.IsNone)
            yield return Refuse("a network without a parent cannot reach a DHCP server. Add '-o parent=auto'");

        if (!request.Ipv4)
            yield return Refuse("DHCP assigns IPv4 addresses. Remove --ipv4=false");

        foreach (var subnet in request.Subnets.Where(s => Prefix.TryParse(s, out var p) && p.Family == IpFamily.V4))
            yield return Refuse($"the DHCP server determines the IPv4 subnet. Remove --subnet {subnet}");
        if (NetworkOptions.BlockSize.GetRawValue(options) is not null)
            yield return Refuse("leased addresses are not allocated in blocks. Remove the block_size option");
    }

    private static Refusal Refuse(string reason) =>
        new(RefusalCodes.OptionInvalid, $"invalid option addresses=dhcp: {reason}.");
}

/// <summary>Validates the option <c>nat</c> against the rest of a network's definition.</summary>
internal static class NatOptionRules
{
    public static IEnumerable<Refusal> Check(NetworkRequest request, ParentChoice parents)
    {
        var options = request.Options;
        if (!NetworkOptions.Nat.IsEnabled(options))
            yield break;
        foreach (var option in new[] { NetworkOptions.Mode, NetworkOptions.Flag })
        {
            if (option.Values.Except(option.NatValues).Contains(option.GetValue(options)))
                yield return Refuse($"it cannot be combined with {option.Format(options)}. Remove that option");
        }

        if (parents.InContainer)
            yield return Refuse("with parent_in=container, traffic bypasses the host. Remove one of the two options");
        if (NetworkOptions.HostAccess.IsEnabled(options))
            yield return Refuse("NAT already connects the host to its containers. Remove the host_access option");
        foreach (var option in new[] { NatAllowOption.Option, HostIpv4Option.Option })
        {
            if (request.Internal && option.GetValue(options).Length > 0)
            {
                yield return new(
                    RefusalCodes.OptionInvalid,
                    $"invalid option {option.Format(options)}: an --internal network reaches only its members. "
                        + "Remove the option."
                );
            }
        }

        Refusal Refuse(string reason) =>
            new(RefusalCodes.OptionInvalid, $"invalid option nat={NatDefinition.GetSpelling(options)}: {reason}.");
    }
}

/// <summary>Validates <c>addresses6=slaac</c> against the rest of a network's definition.</summary>
internal static class SlaacOptionRules
{
    public static IEnumerable<Refusal> Check(NetworkRequest request, ParentChoice parents)
    {
        var options = request.Options;
        if (!LanAddressing.IsUsed(options, IpFamily.V6))
            yield break;
        if (NetworkOptions.Nat.IsEnabled(options))
            yield return Refuse("containers behind NAT get no router advertisements. Remove one of the two options");
        else if (NetworkOptions.Mode.GetValue(options) != "l2")
            yield return Refuse($"it requires L2 mode, not {NetworkOptions.Mode.Format(options)}. Omit the mode");

        if (request.Internal)
            yield return Refuse("an --internal network has no router. Remove one of the two options");
        else if (parents.IsNone && !parents.InContainer)
            yield return Refuse("a network without a parent has no router. Add '-o parent=auto'");

        if (!request.Ipv4)
            yield return Refuse("IPv6-only networks require a static subnet. Remove --ipv4=false");
        foreach (var subnet in request.Subnets.Where(s => Prefix.TryParse(s, out var p) && p.Family == IpFamily.V6))
            yield return Refuse($"the router determines the IPv6 prefixes. Remove subnet {subnet} and omit --ipv6");
        if (NetworkOptions.BlockSize6.GetRawValue(options) is not null)
            yield return Refuse("these addresses are not allocated in blocks. Remove the block_size6 option");
        if (NetworkOptions.Mtu.GetNumber(options) is < NetworkSpecReader.MinIpv6Mtu and var mtu)
            yield return Refuse($"mtu={mtu} is too small for IPv6. Set it to at least {NetworkSpecReader.MinIpv6Mtu}");
    }

    private static Refusal Refuse(string reason) =>
        new(RefusalCodes.OptionInvalid, $"invalid option addresses6=slaac: {reason}.");
}
