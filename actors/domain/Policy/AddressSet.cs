using System.Runtime.InteropServices;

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
        // Merges in place, because copies of thousands of ranges are large objects, which start full collections.
        var (all, count) = (ranges.Where(r => r.First.Family == family).ToArray(), 0);
        Array.Sort(all, static (a, b) => a.First.CompareTo(b.First));
        foreach (var range in all)
        {
            var last = count == 0 ? range : all[count - 1];
            if (count == 0 || (range.First > last.Last && range.First.Previous() != last.Last))
                all[count++] = range;
            else if (range.Last > last.Last)
                all[count - 1] = AddressRange.Create(last.First, range.Last)!.Value;
        }

        Array.Resize(ref all, count);
        return count == 0 ? Empty : new(ImmutableCollectionsMarshal.AsImmutableArray(all));
    }

    public bool Contains(Ip address) => Ranges.Any(r => r.Contains(address));

    public bool Equals(AddressSet? other) =>
        ReferenceEquals(this, other) || (other is not null && Ranges.AsSpan().SequenceEqual(other.Ranges.AsSpan()));

    public override int GetHashCode() => HashCode.Combine(Ranges.Length, Ranges.FirstOrDefault());
}
