namespace IpvlanActors.Domain.Networks;

/// <summary>An insertion-ordered set of disjoint prefixes, indexed for containment queries.</summary>
internal sealed class DisjointPrefixSet
{
    private readonly HashSet<Prefix> _members = [];
    private readonly HashSet<int> _lengths = [];

    /// <summary>Maps a prefix to the earliest-added member that lies within it or equals it.</summary>
    private readonly Dictionary<Prefix, Prefix> _firstBySupernet = [];

    public List<Prefix> All { get; } = [];

    /// <param name="prefix">A prefix that overlaps no existing member.</param>
    public void Add(Prefix prefix)
    {
        All.Add(prefix);
        _members.Add(prefix);
        _lengths.Add(prefix.Length);
        var length = prefix.Length;
        while (length >= 0 && _firstBySupernet.TryAdd(Prefix.Create(prefix.First, length), prefix))
            length--; // If a prefix is already indexed, so are its supernets.
    }

    /// <summary>Returns the earliest member that overlaps the prefix, or null.</summary>
    public Prefix? FindOverlapping(Prefix prefix) => FindFirstWithin(prefix) ?? FindContaining(prefix);

    /// <summary>Returns the earliest member within or equal to the prefix, or null.</summary>
    public Prefix? FindFirstWithin(Prefix prefix) => _firstBySupernet.TryGetValue(prefix, out var first) ? first : null;

    /// <summary>Returns the member that contains the address, or null.</summary>
    public Prefix? FindContaining(Ip address) => FindContaining(Prefix.Single(address));

    private Prefix? FindContaining(Prefix prefix)
    {
        foreach (var length in _lengths)
        {
            if (
                length <= prefix.Length
                && Prefix.Create(prefix.First, length) is var supernet
                && _members.Contains(supernet)
            )
            {
                return supernet;
            }
        }

        return null;
    }
}
