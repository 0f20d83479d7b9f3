using IpvlanActors.Domain.Nat;
using IpvlanActors.Domain.Runtimes;

namespace IpvlanActors.Domain.Hosts;

/// <summary>
/// Checks a network's definition in a cluster that may have a host of version 1.2. Such a host puts NAT containers on
/// the parent as ipvlan links, in the mode that the definition stores, and knows fewer options.
/// </summary>
/// <param name="Cause">Names such a host, as in "host h2 runs version 1.2".</param>
/// <param name="View">This host's networks, which stand in for those of the older host.</param>
public sealed record OlderHostRules(string Cause, HostView View)
{
    /// <summary>
    /// Returns the definition to store for a new network. One that version 1.2 accepts keeps its spelling, so that it
    /// also matches there. Any other gets <c>nat=only</c> if that works, which closes unpublished ports.
    /// </summary>
    public NetworkSpec Adapt(NetworkId id, NetworkSpec spec, ParentLink? parent, NetworkRequest request)
    {
        var hasParent = request.Options.ContainsKey(NetworkOptions.Parent.Key); // Version 1.2 has no default.
        if (!spec.HasNat || (hasParent && Check(id, spec, parent) is null))
            return spec;
        var only = NatDefinition.WithOptions(
            spec,
            spec.Options.SetItem(NetworkOptions.Nat.Key, CniConventions.OnlyNat)
        );
        return Check(id, only, parent) is null ? only : spec;
    }

    /// <param name="parent">The network's parent on this host, or null if it is unknown.</param>
    public Refusal? Check(NetworkId id, NetworkSpec spec, ParentLink? parent) =>
        (FindUnsupportedOption(spec) ?? FindSharedParent(id, spec, parent)) is { } feature ? Refuse(feature) : null;

    /// <summary>Lets a network that already needs a newer version be updated, so that it can be corrected.</summary>
    /// <param name="hasEndpoints">Whether the network has an endpoint on any host.</param>
    public Refusal? CheckUpdate(NetworkId id, NetworkSpec current, NetworkSpec next, bool hasEndpoints)
    {
        var parent = View.Networks.GetValueOrDefault(id)?.Parent;
        if (Check(id, current, parent) is not null)
            return null;
        return hasEndpoints && current.HasNat && next.HasNat && current.Mode != next.Mode
            ? Refuse("this change of the NAT options while the network has endpoints")
            : Check(id, next, current.Parents.Equals(next.Parents) ? parent : null);
    }

    /// <summary>Returns a warning if older hosts do not close the network's unpublished ports, or null.</summary>
    public string? GetWarning(NetworkSpec spec) =>
        spec.HasNat && !NatDefinition.IsOnly(spec.Options) && !NatReach.IsClosed(spec)
            ? $"{Cause}, which leaves the unpublished ports of its containers open to other machines. Upgrade that "
                + "host, or use nat=only until then."
            : null;

    /// <summary>Returns the change to <c>nat=only</c>, which has an effect only on older hosts.</summary>
    public static IEnumerable<SpecChange> GetSpellingChanges(NetworkSpec current, NetworkSpec next)
    {
        var (before, after) = (NatDefinition.GetSpelling(current.Options), NatDefinition.GetSpelling(next.Options));
        if (current.HasNat && next.HasNat && before != after)
            yield return new(NetworkOptions.Nat.Key, before, after, ChangeEffect.Immediate);
    }

    private static string? FindUnsupportedOption(NetworkSpec spec)
    {
        if (!spec.HasNat)
            return null;
        if (spec.Internal)
            return "--internal with NAT";
        if (HostIpv4Option.Option.GetRawValue(spec.Options) is not null)
            return $"the option {HostIpv4Option.Key}";
        if (NatAllowOption.GetNames(spec).Any() || NatAllowOption.GetPrefixes(spec).Any(p => p.IsDefault))
            return "a network's name or a /0 prefix in nat_allow";
        if (NatAllowOption.GetPrefixes(spec).Any() && !NatDefinition.IsOnly(spec.Options))
            return "nat_allow without nat=only";
        return (spec.Mode, spec.Flag) switch
        {
            (IpvlanMode.L3, IpvlanFlag.Vepa) => null,
            (IpvlanMode.L3S, IpvlanFlag.Bridge) when !NatDefinition.ImpliesL3(spec.Options) => null,
            _ => "this combination of nat, ipvlan_mode and ipvlan_flag",
        };
    }

    private string? FindSharedParent(NetworkId id, NetworkSpec spec, ParentLink? parent) =>
        (
            from network in View.Networks.Concat(View.Attaching)
            let other = network.Value.Spec!
            where network.Key != id && (spec.HasNat || other.HasNat) && IsOnHostLink(spec) && IsOnHostLink(other)
            where other.Parents.Equals(spec.Parents) || network.Value.Parent?.Name == parent?.Name
            where (spec.HasOwnMacs, spec.Mode, spec.Flag) != (other.HasOwnMacs, other.Mode, other.Flag)
            // The definition may be for that very network, which the registry or a comparison then reports.
            where other.Name != spec.Name && !other.Subnets.Any(s => spec.FindSubnet(s.Prefix.First) is not null)
            select $"this network on the same parent as network {other.Name}"
        ).FirstOrDefault();

    private static bool IsOnHostLink(NetworkSpec spec) => spec is { IsIsolated: false, Parents.InContainer: false };

    private Refusal Refuse(string feature) =>
        new(
            RefusalCodes.OptionInvalid,
            $"{Cause}, which does not support {feature}. Upgrade that host first. If it is gone, run "
                + "'ipvlanctl cluster forget HOST'."
        );
}
