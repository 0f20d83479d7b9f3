namespace IpvlanActors.Domain.Policy;

/// <summary>A union of address ranges in one family. They are sorted, and neither overlap nor touch.</summary>
public sealed record AddressSet
{
    private AddressSet(ImmutableArray<AddressRange> ranges) => Ranges = ranges;

    public static AddressSet Empty { get; } = new([]);

    public ImmutableArray<AddressRange> Ranges { get; }

    /// <summary>Combines the ranges of one family, and ignores the others.</summary>
    public static AddressSet Create(IpFamily family, IEnumerable<AddressRange> ranges)
    {
        var (sorted, merged) = (ranges.Where(r => r.First.Family == family).ToList(), new List<AddressRange>());
        sorted.Sort(static (a, b) => a.First.CompareTo(b.First));
        foreach (var range in sorted)
        {
            if (merged is not [.., var last] || (range.First > last.Last && range.First.Previous() != last.Last))
                merged.Add(range);
            else if (range.Last > last.Last)
                merged[^1] = AddressRange.Create(last.First, range.Last)!.Value;
        }

        return merged.Count == 0 ? Empty : new([.. merged]);
    }

    public bool Contains(Ip address) => Ranges.Any(r => r.Contains(address));

    public bool Equals(AddressSet? other) =>
        ReferenceEquals(this, other) || (other is not null && Ranges.AsSpan().SequenceEqual(other.Ranges.AsSpan()));

    public override int GetHashCode() => HashCode.Combine(Ranges.Length, Ranges.FirstOrDefault());
}
