using System.Collections;
using System.Diagnostics.CodeAnalysis;

namespace IpvlanActors.Domain.Addressing;

/// <summary>
/// An immutable sorted map keyed by prefix, with containment queries. It tracks recent changes so that two versions can
/// be compared without a full scan.
/// </summary>
[SuppressMessage(
    "Naming",
    "CA1710:Identifiers should have correct suffix",
    Justification = "Adds containment queries and change tracking to the dictionary interface."
)]
public sealed class PrefixMap<T> : IReadOnlyDictionary<Prefix, T>
{
    /// <summary>
    /// The maximum length of the change history. It then restarts so that old entries can be collected.
    /// </summary>
    private const int MaxHistoryLength = 256;

    private static readonly ImmutableSortedSet<KeyValuePair<Prefix, T>> NoEntries = ImmutableSortedSet.Create<
        KeyValuePair<Prefix, T>
    >(new PrefixKeyComparer());

    private readonly ImmutableSortedSet<KeyValuePair<Prefix, T>> _entries;

    /// <summary>The number of entries per prefix length, longest first. Only a few lengths occur in practice.</summary>
    private readonly ImmutableArray<(int Length, int Count)> _lengths;
    private readonly Change _lastChange;

    private PrefixMap(
        ImmutableSortedSet<KeyValuePair<Prefix, T>> entries,
        ImmutableArray<(int Length, int Count)> lengths,
        Change last
    )
    {
        (_entries, _lengths, _lastChange) = (entries, lengths, last);
    }

    public static PrefixMap<T> Empty { get; } = new(NoEntries, [], new(default, null, 0));

    public int Count => _entries.Count;

    public bool IsEmpty => _entries.IsEmpty;

    public IEnumerable<Prefix> Keys => _entries.Select(e => e.Key);

    public IEnumerable<T> Values => _entries.Select(e => e.Value);

    /// <summary>The entries in descending order.</summary>
    public IEnumerable<KeyValuePair<Prefix, T>> Backwards => _entries.Reverse();

    public T this[Prefix key] =>
        TryGetValue(key, out var value) ? value : throw new KeyNotFoundException($"{key} not found");

    public PrefixMap<T> Add(Prefix key, T value) =>
        ContainsKey(key) ? throw new ArgumentException($"{key} already exists", nameof(key)) : SetItem(key, value);

    public PrefixMap<T> SetItem(Prefix key, T value)
    {
        var entry = KeyValuePair.Create(key, value);
        return _entries.Contains(entry)
            ? new(_entries.Remove(entry).Add(entry), _lengths, RecordChange(key))
            : new(_entries.Add(entry), AdjustLengthCount(key.Length, 1), RecordChange(key));
    }

    public PrefixMap<T> Remove(Prefix key)
    {
        var entries = _entries.Remove(KeyValuePair.Create(key, default(T)!));
        if (ReferenceEquals(entries, _entries))
            return this;
        return new(entries, AdjustLengthCount(key.Length, -1), RecordChange(key));
    }

    public PrefixMap<T> SetItems(IEnumerable<KeyValuePair<Prefix, T>> items) =>
        items.Aggregate(this, (map, item) => map.SetItem(item.Key, item.Value));

    public bool ContainsKey(Prefix key) => _entries.Contains(KeyValuePair.Create(key, default(T)!));

    public bool TryGetValue(Prefix key, [MaybeNullWhen(false)] out T value)
    {
        var found = _entries.TryGetValue(KeyValuePair.Create(key, default(T)!), out var entry);
        value = found ? entry.Value : default;
        return found;
    }

    /// <summary>Returns the longest entry that contains or equals the prefix, or null if there is none.</summary>
    public KeyValuePair<Prefix, T>? FindLongestMatch(Prefix prefix)
    {
        foreach (var (length, _) in _lengths)
        {
            if (
                length <= prefix.Length
                && _entries.TryGetValue(
                    KeyValuePair.Create(Prefix.Create(prefix.First, length), default(T)!),
                    out var entry
                )
            )
            {
                return entry;
            }
        }

        return null;
    }

    /// <summary>Returns the entries strictly contained in the prefix.</summary>
    public IEnumerable<KeyValuePair<Prefix, T>> GetContained(Prefix prefix)
    {
        var index = _entries.IndexOf(KeyValuePair.Create(prefix, default(T)!));
        for (
            var next = index < 0 ? ~index : index + 1;
            next < _entries.Count && prefix.Contains(_entries[next].Key);
            next++
        )
        {
            yield return _entries[next];
        }
    }

    /// <summary>
    /// Finds, by binary search, the end of the contiguous run of equal-length prefixes that starts at the given one.
    /// Returns the argument if it is not in the map.
    /// </summary>
    public Prefix FindEndOfRun(Prefix first)
    {
        var index = _entries.IndexOf(KeyValuePair.Create(first, default(T)!));
        var (last, upperBound) = (0, index < 0 ? 1 : _entries.Count - index);
        while (upperBound - last > 1)
        {
            var middle = (last + upperBound) / 2;
            if (_entries[index + middle].Key == first.GetSubnet(first.Length, (ulong)middle))
                last = middle;
            else
                upperBound = middle;
        }

        return first.GetSubnet(first.Length, (ulong)last);
    }

    /// <summary>
    /// Returns the added, removed and modified keys. The cost is proportional to the number of changes if the maps have
    /// a recent common ancestor, and to their size otherwise.
    /// </summary>
    public IEnumerable<Prefix> ChangedSince(PrefixMap<T> old)
    {
        if (ReferenceEquals(this, old))
            return [];
        return GetChangesFromHistory(old) is { } changed
            ? changed.Where(k =>
                TryGetValue(k, out var current) != old.TryGetValue(k, out var before)
                || !EqualityComparer<T>.Default.Equals(current, before)
            )
            : Diff(_entries, old._entries);
    }

    public IEnumerator<KeyValuePair<Prefix, T>> GetEnumerator() => _entries.GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    /// <summary>Returns the keys changed in either map since their common ancestor, or null if none is known.</summary>
    private SortedSet<Prefix>? GetChangesFromHistory(PrefixMap<T> old)
    {
        var changed = new SortedSet<Prefix>();
        var (newer, older) = (_lastChange, old._lastChange);
        while (!ReferenceEquals(newer, older))
        {
            // Step back along the longer change history. Depths are comparable if both histories share a root.
            ref var deeper = ref newer.Depth >= older.Depth ? ref newer : ref older;
            changed.Add(deeper.Key);
            if (deeper.Previous is not { } previous)
                return null;
            deeper = previous;
        }

        return changed;
    }

    /// <summary>Compares two sorted sequences in a single pass.</summary>
    private static IEnumerable<Prefix> Diff(
        IEnumerable<KeyValuePair<Prefix, T>> current,
        IEnumerable<KeyValuePair<Prefix, T>> old
    )
    {
        using var newer = current.GetEnumerator();
        using var older = old.GetEnumerator();
        var (left, right) = (newer.MoveNext(), older.MoveNext());
        while (left || right)
        {
            var order =
                !left ? 1
                : !right ? -1
                : newer.Current.Key.CompareTo(older.Current.Key);
            if (order != 0)
                yield return order < 0 ? newer.Current.Key : older.Current.Key;
            else if (!EqualityComparer<T>.Default.Equals(newer.Current.Value, older.Current.Value))
                yield return newer.Current.Key;
            left = order <= 0 ? newer.MoveNext() : left;
            right = order >= 0 ? older.MoveNext() : right;
        }
    }

    private ImmutableArray<(int Length, int Count)> AdjustLengthCount(int length, int delta)
    {
        var index = 0;
        while (index < _lengths.Length && _lengths[index].Length > length)
            index++;
        if (index == _lengths.Length || _lengths[index].Length != length)
            return _lengths.Insert(index, (length, delta));
        var count = _lengths[index].Count + delta;
        return count > 0 ? _lengths.SetItem(index, (length, count)) : _lengths.RemoveAt(index);
    }

    private Change RecordChange(Prefix key) =>
        _lastChange.Depth < MaxHistoryLength ? new(key, _lastChange, _lastChange.Depth + 1) : new(key, null, 0);

    private sealed record Change(Prefix Key, Change? Previous, int Depth);

    private sealed class PrefixKeyComparer : IComparer<KeyValuePair<Prefix, T>>
    {
        public int Compare(KeyValuePair<Prefix, T> x, KeyValuePair<Prefix, T> y) => x.Key.CompareTo(y.Key);
    }
}

public static class PrefixMap
{
    public static PrefixMap<T> ToPrefixMap<T>(this IEnumerable<KeyValuePair<Prefix, T>> items) =>
        PrefixMap<T>.Empty.SetItems(items);

    public static PrefixMap<T> ToPrefixMap<TItem, T>(
        this IEnumerable<TItem> items,
        Func<TItem, Prefix> key,
        Func<TItem, T> value
    ) => items.Select(i => KeyValuePair.Create(key(i), value(i))).ToPrefixMap();
}
