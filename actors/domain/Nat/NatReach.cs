using IpvlanActors.Domain.Policy;

namespace IpvlanActors.Domain.Nat;

/// <summary>
/// Decides who may open connections to a container's own address despite the isolation of NAT networks. The cluster's
/// hosts and translated connections, such as those to published ports, are not subject to it.
/// </summary>
public static class NatReach
{
    /// <summary>Returns whether the isolation lets containers connect, or leaves that to network policy.</summary>
    public static bool Allows(NetworkSpec from, NetworkSpec to) =>
        IsOpen(from, to) || (!IsInternal(from) && !IsInternal(to) && (IsClosed(to) || (IsClosed(from) && !to.HasNat)));

    /// <summary>Returns whether the isolation lets an address connect, or leaves that to network policy.</summary>
    public static bool Allows(Ip source, NetworkSpec to) => IsOpen(source, to) || (IsClosed(to) && !IsInternal(to));

    /// <summary>Returns whether containers may connect, without regard to network policy.</summary>
    public static bool IsOpen(NetworkSpec from, NetworkSpec to)
    {
        if (from.Name == to.Name)
            return true;
        if (IsInternal(from) || IsInternal(to))
            return false;
        if (to.HasNat)
            return Lists(to, from);

        // A network without NAT has no option of its own. If it is not routed, it is part of the outside.
        return !from.HasNat || !to.IsRouted || Lists(from, to);
    }

    /// <summary>Returns whether an address may connect, without regard to its network or to network policy.</summary>
    public static bool IsOpen(Ip source, NetworkSpec to) =>
        !to.HasNat
        || to.FindSubnet(source) is not null
        || (!to.Internal && NatAllowOption.GetPrefixes(to).Any(prefix => prefix.Contains(source)));

    internal static bool IsInternal(NetworkSpec spec) => spec is { HasNat: true, Internal: true };

    internal static bool IsClosed(NetworkSpec spec) => PolicyOption.GetValue(spec) == PolicyOption.Closed;

    /// <summary>Returns whether a network's <c>nat_allow</c> has the other's name, or one of its subnets.</summary>
    private static bool Lists(NetworkSpec network, NetworkSpec other) =>
        NatAllowOption.GetNames(network).Contains(other.Name)
        || NatAllowOption.GetPrefixes(network).Any(prefix => other.Subnets.Any(s => prefix.Contains(s.Prefix)));
}
