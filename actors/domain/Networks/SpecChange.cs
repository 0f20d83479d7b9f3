namespace IpvlanActors.Domain.Networks;

/// <summary>When a change to an existing network takes effect.</summary>
public enum ChangeEffect
{
    Immediate,

    /// <summary>Existing endpoints keep their configuration.</summary>
    NewEndpoints,

    /// <summary>The change is refused while an endpoint that it would affect exists.</summary>
    RequiresNoEndpoints,

    /// <summary>The change is always refused.</summary>
    Never,
}

/// <summary>One difference between two definitions of a network.</summary>
/// <param name="Subject">For example <c>subnet</c>, <c>mtu</c> or <c>label tier</c>.</param>
/// <param name="Before">The previous value, or null if it was not set.</param>
/// <param name="After">The new value, or null if it is removed.</param>
public sealed record SpecChange(string Subject, string? Before, string? After, ChangeEffect Effect)
{
    /// <summary>Lists the differences. An omitted option equals its default, and an alias equals its option.</summary>
    public static ImmutableArray<SpecChange> Between(NetworkSpec old, NetworkSpec next) =>
        [
            .. CompareSubnets(old, next)
                .Concat(CompareOptions(old.Options, next.Options))
                .Concat(Compare("label ", old.Labels, next.Labels, ChangeEffect.Immediate))
                .Where(change => change.Before != change.After),
        ];

    /// <summary>Returns the effect's name in the APIs.</summary>
    public static string GetName(ChangeEffect effect) =>
        effect switch
        {
            ChangeEffect.Immediate => "immediate",
            ChangeEffect.NewEndpoints => "new-endpoints",
            _ => "requires-no-endpoints",
        };

    public static string Describe(ChangeEffect effect) =>
        effect switch
        {
            ChangeEffect.Immediate => "applies immediately",
            ChangeEffect.NewEndpoints => "applies to new endpoints",
            ChangeEffect.RequiresNoEndpoints => "refused while endpoints exist",
            _ => "refused",
        };

    private static IEnumerable<SpecChange> CompareSubnets(NetworkSpec old, NetworkSpec next)
    {
        var (before, after) = (old.Subnets.ToDictionary(s => s.Prefix), next.Subnets.ToDictionary(s => s.Prefix));
        foreach (var removed in old.Subnets.Where(s => !after.ContainsKey(s.Prefix)))
            yield return new("subnet", Format(removed), null, ChangeEffect.RequiresNoEndpoints);
        foreach (var subnet in next.Subnets)
        {
            if (!before.TryGetValue(subnet.Prefix, out var was))
            {
                yield return new("subnet", null, Format(subnet), ChangeEffect.Immediate);
                continue;
            }

            yield return new(
                $"gateway of {subnet.Prefix}",
                was.Gateway?.ToString(),
                subnet.Gateway?.ToString(),
                ChangeEffect.RequiresNoEndpoints
            );
            yield return new(
                $"IP range of {subnet.Prefix}",
                was.Range?.ToString(),
                subnet.Range?.ToString(),
                ChangeEffect.NewEndpoints
            );
            var (removed, added) = (was.AuxAddresses, subnet.AuxAddresses);
            foreach (var change in Compare("aux-address ", removed, added, ChangeEffect.NewEndpoints))
                yield return change;
        }

        yield return new("subnet order", FormatOrder(old, after), FormatOrder(next, before), ChangeEffect.NewEndpoints);
    }

    private static IEnumerable<SpecChange> CompareOptions(
        ImmutableSortedDictionary<string, string> old,
        ImmutableSortedDictionary<string, string> next
    ) =>
        NetworkOptions.All.SelectMany(option =>
            option == NetworkOptions.ParentAt
                ? Compare("", old, next, option.Effect).Where(change => option.MatchesName(change.Subject))
                :
                [
                    new(
                        option.Key,
                        OrNull(option.GetActiveValue(old)),
                        OrNull(option.GetActiveValue(next)),
                        option.Effect
                    ),
                ]
        );

    private static IEnumerable<SpecChange> Compare<T>(
        string prefix,
        ImmutableSortedDictionary<string, T> old,
        ImmutableSortedDictionary<string, T> next,
        ChangeEffect effect
    )
        where T : notnull =>
        old
            .Keys.Union(next.Keys)
            .Select(key => new SpecChange(
                prefix + key,
                old.TryGetValue(key, out var before) ? before.ToString() : null,
                next.TryGetValue(key, out var after) ? after.ToString() : null,
                effect
            ));

    private static string Format(SubnetSpec subnet) =>
        string.Concat([
            subnet.Prefix.ToString(),
            subnet.Gateway is { } gateway ? $" gateway {gateway}" : "",
            subnet.Range is { } range ? $" range {range}" : "",
            .. subnet.AuxAddresses.Select(r => $" {r.Key}={r.Value}"),
        ]);

    private static string FormatOrder(NetworkSpec spec, Dictionary<Prefix, SubnetSpec> other) =>
        string.Join(", ", spec.Subnets.Select(s => s.Prefix).Where(other.ContainsKey));

    private static string? OrNull(string value) => value.Length == 0 ? null : value;
}
