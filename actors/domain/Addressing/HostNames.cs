namespace IpvlanActors.Domain.Addressing;

/// <summary>Compares the host names in commands, network options, revocations and certificates.</summary>
/// <remarks>
/// Case is ignored, and a short name matches a qualified one. The relation is not transitive: <c>h2</c> matches both
/// <c>h2.a.example</c> and <c>h2.b.example</c>, which do not match each other. A host inherits the blocks of an earlier
/// identity only under exactly the same name, because that decision must not be ambiguous.
/// </remarks>
public static class HostNames
{
    public static bool Match(string first, string second) =>
        first.Equals(second, StringComparison.OrdinalIgnoreCase)
        || first.AsSpan().Equals(GetFirstLabel(second), StringComparison.OrdinalIgnoreCase)
        || second.AsSpan().Equals(GetFirstLabel(first), StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns whether all names match each other, so that they can refer to one host.</summary>
    public static bool AllMatch(IReadOnlyCollection<string> names) => names.All(a => names.All(b => Match(a, b)));

    /// <summary>Returns the items with exactly this name or, if there are none, those with a matching name.</summary>
    public static List<T> Find<T>(string name, IEnumerable<T> items, Func<T, string> getName)
    {
        var matches = items.Where(item => Match(name, getName(item))).ToList();
        return matches.FindAll(item => getName(item) == name) is { Count: > 0 } exact ? exact : matches;
    }

    private static ReadOnlySpan<char> GetFirstLabel(ReadOnlySpan<char> name) =>
        name.IndexOf('.') is > 0 and var dot ? name[..dot] : name;
}
