using IpvlanActors.Domain.Endpoints;

namespace IpvlanActors.Domain.Policy;

/// <summary>Finds the rules that apply to an endpoint without comparing it with each of them.</summary>
public sealed class RuleIndex
{
    private readonly ImmutableArray<Selector> _prefixes;

    public RuleIndex(RuleSet rules)
    {
        Rules = rules;
        var all = rules.Parse().ToList();
        ByFrom = all.Where(r => r.Ports is not null).ToLookup(r => r.From.Text);
        ByTo = all.Where(r => r.Ports is not null).ToLookup(r => r.To.Text);
        Sources = all.Where(r => r.Ports is null).ToLookup(r => r.From.Text, r => r.To);
        var selectors = all.Where(r => r.Ports is not null).SelectMany(r => new[] { r.From, r.To }).Distinct().ToList();
        UsesScopes = selectors.Exists(s => s.IsScope);
        _prefixes = [.. selectors.Where(s => s.Prefix is not null)];
        NetworksWithMembers = [.. selectors.Where(s => s.Member is not null).Select(s => s.Network!)];
    }

    public RuleSet Rules { get; }

    /// <summary>The networks of which a rule selects some endpoints by name or label.</summary>
    public ImmutableHashSet<string> NetworksWithMembers { get; }

    internal bool UsesScopes { get; }

    internal ILookup<string, AllowRule> ByFrom { get; }

    internal ILookup<string, AllowRule> ByTo { get; }

    internal ILookup<string, Selector> Sources { get; }

    /// <summary>Returns the text of the selectors that match an endpoint whatever its address.</summary>
    internal static List<string> GetIdentities(DirectoryEntry endpoint, IEnumerable<string> networkNames) =>
        [.. networkNames.SelectMany(n => Selector.GetMembers(endpoint).Select(m => $"{n}/{m}").Prepend(n))];

    /// <summary>Returns whether a rule selects some of a subnet's addresses, but not all.</summary>
    internal bool SelectsPartOf(Prefix subnet) =>
        _prefixes.Any(s => s.Prefix != subnet && subnet.Contains(s.Prefix!.Value));

    /// <summary>Returns the text of the selectors that match all of these addresses.</summary>
    internal IEnumerable<string> Match(Prefix addresses) =>
        _prefixes.Where(s => s.Prefix!.Value.Contains(addresses)).Append(Selector.Any).Select(s => s.Text);
}
