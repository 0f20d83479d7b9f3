using IpvlanActors.Domain.Networks;

namespace IpvlanActors.Domain.Recovery;

/// <summary>Compares two networks of the same name. They are equivalent if they differ at most in labels.</summary>
internal static class NetworkDifferences
{
    /// <summary>Returns the names of the properties that differ. An omitted option equals its default.</summary>
    public static IEnumerable<string> Between(NetworkSpec one, NetworkSpec other)
    {
        if (!Subnets(one).SetEquals(Subnets(other)))
            yield return "subnets, gateways or address ranges";
        if (one.Internal != other.Internal)
            yield return "--internal";
        foreach (var name in one.Options.Keys.Union(other.Options.Keys).Order(StringComparer.Ordinal))
        {
            if (Option(one, name) != Option(other, name))
                yield return name;
        }
    }

    private static HashSet<SubnetSpec> Subnets(NetworkSpec spec) =>
        [.. spec.Subnets.Select(s => s with { IsDefault = false })];

    private static string? Option(NetworkSpec spec, string name) =>
        NetworkOptions.Named(name) is { } option && option != NetworkOptions.ParentAt
            ? option.In(spec.Options)
            : spec.Options.GetValueOrDefault(name);
}
