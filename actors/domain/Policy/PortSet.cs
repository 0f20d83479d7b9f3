namespace IpvlanActors.Domain.Policy;

/// <summary>A union of port ranges. They are sorted, and neither overlap nor touch.</summary>
public sealed record PortSet
{
    private PortSet(ImmutableArray<PortRange> ranges) => Ranges = ranges;

    public static PortSet All { get; } = new([PortRange.All]);

    public ImmutableArray<PortRange> Ranges { get; }

    public static PortSet Create(params IEnumerable<PortRange> ranges)
    {
        var merged = new List<PortRange>();
        foreach (var range in ranges.Order())
        {
            if (range.Protocol == 0)
                return All;
            if (merged is [.., var last] && last.Protocol == range.Protocol && range.First <= last.Last + 1)
                merged[^1] = last with { Last = Math.Max(last.Last, range.Last) };
            else
                merged.Add(range);
        }

        return new([.. merged]);
    }

    public bool Contains(PortRange ports) => Ranges.Any(r => r.Contains(ports));

    public bool Equals(PortSet? other) =>
        ReferenceEquals(this, other) || (other is not null && Ranges.AsSpan().SequenceEqual(other.Ranges.AsSpan()));

    public override int GetHashCode() => Ranges.Aggregate(0, HashCode.Combine);
}
