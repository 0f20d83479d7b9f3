using IpvlanActors.Domain.Addressing;

namespace IpvlanActors.Domain.Networks;

/// <summary>An insertion-ordered set of disjoint prefixes, indexed for containment queries.</summary>
internal sealed class ApartPrefixes
{
    private readonly HashSet<Prefix> _whole = [];
    private readonly HashSet<int> _lengths = [];

    /// <summary>Maps each member and each of its supernets to the earliest member it contains.</summary>
    private readonly Dictionary<Prefix, Prefix> _firstIn = [];

    public List<Prefix> All { get; } = [];

    /// <param name="prefix">A prefix that overlaps no existing member.</param>
    public void Add(Prefix prefix)
    {
        All.Add(prefix);
        _whole.Add(prefix);
        _lengths.Add(prefix.Length);
        var length = prefix.Length;
        while (length >= 0 && _firstIn.TryAdd(Prefix.Of(prefix.First, length), prefix))
            length--; // If a prefix is already indexed, so are its supernets.
    }

    /// <summary>Returns the earliest member that overlaps the prefix, or null.</summary>
    public Prefix? Overlapping(Prefix prefix) => FirstIn(prefix) ?? Around(prefix);

    /// <summary>Returns the earliest member within or equal to the prefix, or null.</summary>
    public Prefix? FirstIn(Prefix prefix) => _firstIn.TryGetValue(prefix, out var first) ? first : null;

    /// <summary>Returns the member that contains the address, or null.</summary>
    public Prefix? Around(Ip address) => Around(Prefix.Single(address));

    private Prefix? Around(Prefix prefix)
    {
        foreach (var length in _lengths)
        {
            if (length <= prefix.Length && Prefix.Of(prefix.First, length) is var around && _whole.Contains(around))
                return around;
        }

        return null;
    }
}
