namespace IpvlanActors.Domain.Networks;

/// <summary>The configuration that a caller expects a network to have.</summary>
/// <param name="Definition">The expected settings. Unspecified settings match any value.</param>
/// <param name="CreateIfMissing">Whether to create the network with these settings if it does not exist.</param>
public sealed record ExpectedNetwork(NetworkRequest Definition, bool CreateIfMissing)
{
    public Refusal? CheckLimits() => NetworkSpecReader.CheckLimits(Definition);
}

/// <summary>Compares an existing network with a caller's expected configuration.</summary>
public static class NetworkComparison
{
    /// <summary>Limits the existing subnets listed in a message, because each mismatch repeats the list.</summary>
    private const int MaxListedSubnets = 10;

    /// <param name="host">The calling host's name, since the parent can differ per host.</param>
    /// <returns>The mismatches or the request's validation errors. Empty if the network matches.</returns>
    public static ImmutableArray<Refusal> Compare(NetworkRequest request, NetworkSpec spec, string host)
    {
        var (expected, refusals) = NetworkSpecReader.Read(request);
        if (expected is null)
            return refusals;
        var gap = ProtectionGap.Find(request.Options, spec);
        ImmutableArray<Refusal> others =
        [
            .. DescribeDifferences(request, expected, spec, host)
                .Where(difference => gap?.Differences.Contains(difference) != true)
                .Select(difference => new Refusal(
                    RefusalCodes.NetworkDiffers,
                    $"network {spec.Name} {difference}. Match its settings, use a different name, change it with "
                        + $"'ipvlanctl network update', or remove it with 'ipvlanctl network rm {spec.Name}'."
                )),
        ];
        return gap is null ? others : others.Add(gap.ToRefusal(RefusalCodes.NetworkDiffers));
    }

    private static IEnumerable<string> DescribeDifferences(
        NetworkRequest request,
        NetworkSpec expected,
        NetworkSpec spec,
        string host
    )
    {
        var (parent, actualParent) = (expected.Parents.ForHost(host), spec.Parents.ForHost(host));
        if (parent is not ("" or ParentChoice.Auto) && parent != actualParent)
        {
            yield return $"has {(spec.IsIsolated ? "no parent" : $"parent {actualParent}")} on host {host}, "
                + $"but {parent} was "
                + $"requested (for a per-host parent, set '-o parent@{host}={parent}')";
        }

        foreach (var option in NetworkOptions.All.Where(o => o.MustMatch && !IsParent(o)))
        {
            // A request that sets the "parent" option also implies the default "parent_in=host".
            var isSpecified =
                option.GetRawValue(request.Options) is not null
                || (
                    option == NetworkOptions.ParentIn && NetworkOptions.Parent.GetRawValue(request.Options) is not null
                );
            if (isSpecified && !option.IsSatisfied(request.Options, spec.Options))
                yield return $"has {option.Format(spec.Options)}, not {option.Format(request.Options)}";
        }

        if (request.Internal && !spec.Internal)
            yield return "is not internal";
        foreach (var subnet in expected.Subnets)
        {
            if (spec.Subnets.FirstOrDefault(s => s.Prefix == subnet.Prefix) is not { } existing)
            {
                yield return $"has {FormatSubnets(spec.Subnets)}, but not the subnet {subnet.Prefix}";
            }
            else if (
                subnet.Gateway != existing.Gateway
                && request.Gateways.Any(g => Ip.TryParse(g, out var ip) && ip == subnet.Gateway)
            )
            {
                yield return $"has {(existing.Gateway is { } gateway ? $"the gateway {gateway}" : "no gateway")} in "
                    + $"{subnet.Prefix}, not {subnet.Gateway}";
            }
        }
    }

    private static string FormatSubnets(ImmutableArray<SubnetSpec> subnets) =>
        string.Join(", ", subnets.Take(MaxListedSubnets).Select(s => s.Prefix))
        + (subnets.Length > MaxListedSubnets ? " and more" : "");

    /// <summary>
    /// Matches the options that name the parent link. They are compared by the link they select, not as text.
    /// </summary>
    private static bool IsParent(NetworkOption option) =>
        option == NetworkOptions.Parent || option == NetworkOptions.ParentAt;
}
