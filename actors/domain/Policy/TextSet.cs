using System.Collections;

namespace IpvlanActors.Domain.Policy;

/// <summary>An immutable set of strings in ordinal order. Comparing two versions costs only their difference.</summary>
public sealed class TextSet : IReadOnlyCollection<string>
{
    private readonly SortedMap<OrdinalText, bool> _items;

    private TextSet(SortedMap<OrdinalText, bool> items, int length) => (_items, TotalLength) = (items, length);

    public static TextSet Empty { get; } = new(SortedMap<OrdinalText, bool>.Empty, 0);

    public int Count => _items.Count;

    public bool IsEmpty => _items.IsEmpty;

    /// <summary>The number of characters in all strings.</summary>
    public int TotalLength { get; }

    public bool Contains(string text) => _items.ContainsKey(new(text));

    public TextSet Add(string text) =>
        Contains(text) ? this : new(_items.SetItem(new(text), true), TotalLength + text.Length);

    public TextSet Remove(string text) =>
        Contains(text) ? new(_items.Remove(new(text)), TotalLength - text.Length) : this;

    public TextSet Union(IEnumerable<string> texts) => texts.Aggregate(this, static (set, text) => set.Add(text));

    public TextSet Except(IEnumerable<string> texts) => texts.Aggregate(this, static (set, text) => set.Remove(text));

    /// <summary>Returns the added and the removed strings, in order.</summary>
    public IEnumerable<string> ChangedSince(TextSet old) => _items.ChangedSince(old._items).Select(key => key.Value);

    public IEnumerable<string> AddedSince(TextSet old) => ChangedSince(old).Where(Contains);

    public bool SetEquals(TextSet other) => Count == other.Count && !ChangedSince(other).Any();

    public IEnumerable<string> FindByPrefix(string prefix)
    {
        var next = prefix;
        while (
            _items.FindCeiling(new(next))?.Key.Value is { } text && text.StartsWith(prefix, StringComparison.Ordinal)
        )
        {
            yield return text;
            next = text + '\0';
        }
    }

    public IEnumerator<string> GetEnumerator() => _items.Select(item => item.Key.Value).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}

/// <summary>A string as the key of a <see cref="SortedMap{TKey,T}"/>.</summary>
internal readonly record struct OrdinalText(string Value) : IComparable<OrdinalText>
{
    public int CompareTo(OrdinalText other) => string.CompareOrdinal(Value, other.Value);
}
