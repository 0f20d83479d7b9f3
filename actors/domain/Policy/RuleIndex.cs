using IpvlanActors.Domain.Endpoints;

namespace IpvlanActors.Domain.Policy;

/// <summary>
/// Finds the rules that apply to an endpoint without comparing it with each of them. A new version costs only the rules
/// that have changed.
/// </summary>
public sealed class RuleIndex
{
    /// <summary>The number of times that rules name each prefix.</summary>
    private readonly PrefixMap<int> _prefixes = PrefixMap<int>.Empty;

    /// <summary>The number of times that rules select some endpoints of each network.</summary>
    private readonly ImmutableDictionary<string, int> _networksWithMembers = [];

    public RuleIndex(RuleSet rules, RuleIndex? previous = null)
    {
        Rules = rules;
        if (previous is not null)
        {
            (ByFrom, ByTo, Sources) = (previous.ByFrom, previous.ByTo, previous.Sources);
            (_prefixes, _networksWithMembers) = (previous._prefixes, previous._networksWithMembers);
        }

        foreach (var text in rules.Rules.ChangedSince(previous?.Rules.Rules ?? TextSet.Empty))
        {
            if (AllowRule.Parse(text) is not { } rule)
                continue;
            var (current, sign) = rules.Rules.Contains(text) ? (rule, 1) : (null, -1);
            if (rule.Ports is null)
            {
                Sources = Sources.With(rule.From, text, current);
                continue;
            }

            (ByFrom, ByTo) = (ByFrom.With(rule.From, text, current), ByTo.With(rule.To, text, current));
            foreach (var end in new[] { rule.From, rule.To })
            {
                if (end.Prefix is { } prefix)
                {
                    var count = _prefixes.GetValueOrDefault(prefix) + sign;
                    _prefixes = count == 0 ? _prefixes.Remove(prefix) : _prefixes.SetItem(prefix, count);
                }
                else if (end is { Member: not null, Network: { } network })
                {
                    var count = _networksWithMembers.GetValueOrDefault(network) + sign;
                    _networksWithMembers =
                        count == 0
                            ? _networksWithMembers.Remove(network)
                            : _networksWithMembers.SetItem(network, count);
                }
            }
        }
    }

    public RuleSet Rules { get; }

    internal bool UsesScopes =>
        new[] { Selector.Outside, Selector.Internet }.Any(s => ByFrom.Contains(s.Text) || ByTo.Contains(s.Text));

    internal RuleLookup ByFrom { get; } = RuleLookup.Empty;

    internal RuleLookup ByTo { get; } = RuleLookup.Empty;

    /// <summary>The rules about source addresses, by the endpoints that they select.</summary>
    internal RuleLookup Sources { get; } = RuleLookup.Empty;

    /// <summary>Returns the text of the selectors that match an endpoint whatever its address.</summary>
    internal static List<string> GetIdentities(DirectoryEntry endpoint, IEnumerable<string> networkNames) =>
        [.. networkNames.SelectMany(n => Selector.GetMembers(endpoint).Select(m => $"{n}/{m}").Prepend(n))];

    /// <summary>Returns whether a rule selects some of a network's endpoints by name or label.</summary>
    internal bool SelectsMembersOf(string network) => _networksWithMembers.ContainsKey(network);

    /// <summary>Returns whether a rule selects some of a subnet's addresses, but not all.</summary>
    internal bool SelectsPartOf(Prefix subnet) => _prefixes.GetContained(subnet).Any();

    /// <summary>Returns the text of the selectors that match all of these addresses, the narrowest first.</summary>
    internal IEnumerable<string> Match(Prefix addresses)
    {
        while (_prefixes.FindLongestMatch(addresses)?.Key is { } prefix)
        {
            yield return Selector.For(prefix).Text;
            if (prefix.IsDefault)
                break;
            addresses = Prefix.Create(prefix.First, prefix.Length - 1);
        }

        yield return Selector.Any.Text;
    }
}

/// <summary>The rules for the text of each selector, in the order of their own text.</summary>
internal sealed class RuleLookup(ImmutableDictionary<string, SortedMap<OrdinalText, AllowRule>> all)
{
    public static RuleLookup Empty { get; } = new([]);

    public IEnumerable<AllowRule> this[string selector] => Find(selector).Values;

    public bool Contains(string selector) => all.ContainsKey(selector);

    /// <summary>Returns true only if no rule for the selector has changed since another version.</summary>
    public bool IsUnchanged(string selector, RuleLookup old) => ReferenceEquals(Find(selector), old.Find(selector));

    /// <param name="rule">The rule with that text, or null to remove it.</param>
    public RuleLookup With(Selector selector, string text, AllowRule? rule)
    {
        var rules = rule is null ? Find(selector.Text).Remove(new(text)) : Find(selector.Text).SetItem(new(text), rule);
        return new(rules.IsEmpty ? all.Remove(selector.Text) : all.SetItem(selector.Text, rules));
    }

    private SortedMap<OrdinalText, AllowRule> Find(string selector) =>
        all.GetValueOrDefault(selector) ?? SortedMap<OrdinalText, AllowRule>.Empty;
}
