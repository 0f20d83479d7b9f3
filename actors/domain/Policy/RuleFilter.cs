namespace IpvlanActors.Domain.Policy;

/// <summary>Selects rules by <c>KEY=VALUE</c> criteria. Every key must match, with any of its values.</summary>
public static class RuleFilter
{
    public static IReadOnlyList<string> Keys { get; } = ["network", "from", "to", "port"];

    /// <summary>Returns the reason why a criterion is invalid, or null.</summary>
    public static string? Validate(string criterion) =>
        Parse(criterion) is not null
            ? null
            : criterion.Split('=', 2) switch
            {
                ["network", _] => $"'{criterion}' must name a network",
                ["from" or "to", _] => $"'{criterion}' must have one of {Selector.Forms}",
                ["port", _] => $"'{criterion}' must have a port or a protocol, such as 443, 53/udp or icmp",
                _ => $"'{criterion}' must be KEY=VALUE. Valid keys: {string.Join(", ", Keys)}",
            };

    /// <param name="criteria">Criteria that are valid.</param>
    public static Predicate<AllowRule> Create(IEnumerable<string> criteria)
    {
        var byKey = criteria.ToLookup(c => c.Split('=')[0], c => Parse(c)!);
        return rule => byKey.All(alternatives => alternatives.Any(matches => matches(rule)));
    }

    private static Predicate<AllowRule>? Parse(string criterion) =>
        criterion.Split('=', 2) switch
        {
            ["port", var text] when PortRange.Parse(text) is { } ports => rule => Overlap(rule.Ports, ports),
            [var key, var text] when Selector.Parse(text).Selector is { } selector => key switch
            {
                "from" => rule => IsWithin(rule.From, selector),
                "to" => rule => rule.Ports is not null && IsWithin(rule.To, selector),
                "network" when selector is { Network: { } name, Member: null } => rule =>
                    rule.From.Network == name || rule.To.Network == name,
                _ => null,
            },
            _ => null,
        };

    private static bool IsWithin(Selector selector, Selector outer) =>
        selector == outer
        || (outer is { Network: { } network, Member: null } && selector.Network == network)
        || (selector.Prefix is { } prefix && outer.Prefix?.Contains(prefix) == true);

    private static bool Overlap(PortRange? allowed, PortRange wanted) =>
        allowed is { } ports
        && (
            ports.Protocol == 0
            || (ports.Protocol == wanted.Protocol && ports.First <= wanted.Last && wanted.First <= ports.Last)
        );
}
