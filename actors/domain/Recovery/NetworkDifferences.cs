namespace IpvlanActors.Domain.Recovery;

/// <summary>Compares two networks. They are equivalent if they differ at most in names and labels.</summary>
internal static class NetworkDifferences
{
    /// <summary>Returns the names of the properties that differ. An omitted option equals its default.</summary>
    public static IEnumerable<string> Between(NetworkSpec first, NetworkSpec second)
    {
        if (!first.Subnets.Select(s => s.Prefix).ToHashSet().SetEquals(second.Subnets.Select(s => s.Prefix)))
            yield return "--subnet";
        else if (!GetSubnets(first).SetEquals(GetSubnets(second)))
            yield return "--gateway, --ip-range or --aux-address";
        if (first.Internal != second.Internal)
            yield return "--internal";
        foreach (var name in first.Options.Keys.Union(second.Options.Keys).Order(StringComparer.Ordinal))
        {
            if (GetOption(first, name) != GetOption(second, name))
                yield return name;
        }
    }

    private static HashSet<SubnetSpec> GetSubnets(NetworkSpec spec) =>
        [.. spec.Subnets.Select(s => s with { IsDefault = false })];

    private static string? GetOption(NetworkSpec spec, string name) =>
        NetworkOptions.Find(name) is { } option && option != NetworkOptions.ParentAt
            ? option.GetActiveValue(spec.Options)
            : spec.Options.GetValueOrDefault(name);
}
