using IpvlanActors.Domain.Macvlan;
using IpvlanActors.Domain.Runtimes;

namespace IpvlanActors.Domain.Networks;

/// <summary>
/// Decides whether an existing network can stand in for a definition from another host or container runtime. Names and
/// labels do not matter. An omitted gateway, range or option matches any value, except for the link type and mode.
/// An updated network also stands in for the definition that it had before (<see cref="DockerOrigin"/>), unless
/// it has a <see cref="ProtectionGap"/>.
/// </summary>
public static class NetworkEquivalence
{
    private static readonly ImmutableArray<NetworkOption> AlwaysCompared =
    [
        NetworkOptions.Mode,
        NetworkOptions.Flag,
        MacvlanOptions.Link,
        NetworkOptions.ParentIn,
    ];

    /// <summary>Compares the subnets, except for any that an update may have added.</summary>
    public static bool HasSameSubnets(NetworkSpec requested, NetworkSpec existing)
    {
        var (wanted, actual) = (
            requested.Subnets.Select(s => s.Prefix).ToHashSet(),
            existing.Subnets.Select(s => s.Prefix)
        );
        return !requested.WantsDefaultSubnet
            && (
                wanted.Count > 0 && DockerOrigin.IsUpdated(existing)
                    ? wanted.IsSubsetOf(actual)
                    : wanted.SetEquals(actual)
            );
    }

    /// <summary>Returns whether a network leases its addresses and has no subnet that could identify it.</summary>
    public static bool IsIdentifiedByParent(NetworkSpec spec) => spec is { UsesDhcp: true, Subnets.IsEmpty: true };

    /// <summary>Compares two definitions that have the same subnets.</summary>
    /// <param name="request">The request that <paramref name="requested"/> was read from.</param>
    /// <param name="parents">The links that the definitions select on this host.</param>
    /// <returns>The differences, such as "has mtu=1400, not mtu=1500". Empty if equivalent.</returns>
    public static IEnumerable<string> FindDifferences(
        NetworkRequest request,
        NetworkSpec requested,
        NetworkSpec existing,
        (string Requested, string Existing) parents
    )
    {
        if (DockerOrigin.HadDefinition(existing, requested))
        {
            foreach (var difference in ProtectionGap.Find(requested.Options, existing)?.Differences ?? [])
                yield return difference;
            yield break;
        }

        var (wanted, actual) = (
            requested.IsIsolated ? "no parent" : $"parent {parents.Requested}",
            existing.IsIsolated ? "no parent" : $"parent {parents.Existing}"
        );
        if (wanted != actual)
            yield return $"has {actual} on this host, not {wanted}";
        else if (!requested.IsIsolated && requested.Internal != existing.Internal)
            yield return existing.Internal ? "is internal" : "is not internal";

        foreach (var option in FindDifferentOptions(requested, existing))
            yield return $"has {option.Format(existing.Options)}, not {option.Format(requested.Options)}";

        foreach (var subnet in requested.Subnets)
        {
            var other = existing.Subnets.First(s => s.Prefix == subnet.Prefix);
            // Only L2 uses the gateway. In L3, whether a runtime reserves one depends on its version.
            var hasGateway = !request.Gateways.IsEmpty || NetworkOptions.IsGatewayDisabled(requested.Options);
            if (requested.Mode == IpvlanMode.L2 && hasGateway && subnet.Gateway != other.Gateway)
                yield return $"has gateway {Format(other.Gateway)} in {subnet.Prefix}, not {Format(subnet.Gateway)}";
            if (subnet.Range is not null && subnet.Range != other.Range)
                yield return $"has --ip-range {Format(other.Range)} in {subnet.Prefix}, not {subnet.Range}";
            foreach (var address in subnet.AuxAddresses.Values.Where(a => other.DescribeReservation(a) is null))
                yield return $"does not reserve {address}";
        }
    }

    /// <summary>
    /// Returns the options that keep a definition from joining a network. The parent is not among them.
    /// </summary>
    public static IEnumerable<NetworkOption> FindDifferentOptions(NetworkSpec requested, NetworkSpec existing) =>
        NetworkOptions.All.Where(o => IsCompared(o, requested) && !o.IsSatisfied(requested.Options, existing.Options));

    private static bool IsCompared(NetworkOption option, NetworkSpec requested) =>
        AlwaysCompared.Contains(option)
        || (
            option.MustMatch
            && option != NetworkOptions.Parent
            && option != NetworkOptions.ParentAt
            && option.GetRawValue(requested.Options) is not null
        );

    private static string Format<T>(T? value)
        where T : struct => value?.ToString() ?? NetworkOptions.None;
}
