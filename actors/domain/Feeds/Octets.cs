namespace IpvlanActors.Domain.Feeds;

/// <summary>An immutable byte string with value equality and lexicographic order.</summary>
public readonly record struct Octets : IComparable<Octets>
{
    private readonly byte[]? _bytes;

    private Octets(byte[] bytes) => _bytes = bytes;

    public ReadOnlySpan<byte> Span => _bytes;

    public int Length => _bytes?.Length ?? 0;

    public ReadOnlyMemory<byte> Memory => _bytes;

    public static Octets CopyFrom(ReadOnlySpan<byte> bytes) => new(bytes.ToArray());

    /// <summary>Wraps an array without copying it. The caller must not use the array afterwards.</summary>
    public static Octets Wrap(byte[] bytes) => new(bytes);

    public bool Equals(Octets other) => Span.SequenceEqual(other.Span);

    public override int GetHashCode()
    {
        var hash = new HashCode();
        hash.AddBytes(Span);
        return hash.ToHashCode();
    }

    public int CompareTo(Octets other) => Span.SequenceCompareTo(other.Span);

    public override string ToString() => Convert.ToHexStringLower(Span);
}
