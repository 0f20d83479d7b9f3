using System.Collections;
using System.Diagnostics.CodeAnalysis;

namespace IpvlanActors.Domain.Addressing;

/// <summary>
/// An immutable sorted map. Versions share unchanged subtrees, so comparing them skips the unchanged entries.
/// </summary>
/// <remarks>
/// Implemented as a treap with priorities derived from the keys, so the tree's shape does not depend on insertion
/// order.
/// </remarks>
[SuppressMessage(
    "Naming",
    "CA1710:Identifiers should have correct suffix",
    Justification = "Adds ordered lookup and change tracking to the dictionary interface."
)]
public sealed class SortedMap<TKey, T> : IReadOnlyDictionary<TKey, T>
    where TKey : struct, IComparable<TKey>
{
    private readonly Node? _root;

    private SortedMap(Node? root) => _root = root;

    public static SortedMap<TKey, T> Empty { get; } = new(null);

    public int Count => GetCount(_root);

    public bool IsEmpty => _root is null;

    public IEnumerable<TKey> Keys => this.Select(e => e.Key);

    public IEnumerable<T> Values => this.Select(e => e.Value);

    public T this[TKey key] =>
        TryGetValue(key, out var value) ? value : throw new KeyNotFoundException($"{key} not found");

    public bool ContainsKey(TKey key) => Find(key) is not null;

    public bool TryGetValue(TKey key, [MaybeNullWhen(false)] out T value)
    {
        var found = Find(key);
        value = found is null ? default : found.Value;
        return found is not null;
    }

    public SortedMap<TKey, T> Add(TKey key, T value) =>
        ContainsKey(key) ? throw new ArgumentException($"{key} already exists", nameof(key)) : SetItem(key, value);

    /// <summary>Sets a value. Returns this map if the key already maps to the same instance.</summary>
    public SortedMap<TKey, T> SetItem(TKey key, T value)
    {
        var root = Insert(_root, new(key, value, GetPriority(key), null, null));
        return ReferenceEquals(root, _root) ? this : new(root);
    }

    public SortedMap<TKey, T> SetItems(IEnumerable<KeyValuePair<TKey, T>> items) =>
        items.Aggregate(this, static (map, item) => map.SetItem(item.Key, item.Value));

    public SortedMap<TKey, T> Remove(TKey key)
    {
        var root = Delete(_root, key);
        return ReferenceEquals(root, _root) ? this : new(root);
    }

    /// <summary>
    /// Returns the added, removed and modified keys in order. If one map was made by editing the other, the cost is
    /// proportional to the number of edits, even those later undone.
    /// </summary>
    public ImmutableArray<TKey> ChangedSince(SortedMap<TKey, T> old)
    {
        if (ReferenceEquals(_root, old._root))
            return [];
        var changed = ImmutableArray.CreateBuilder<TKey>();
        Diff(old._root, _root, changed);
        return changed.DrainToImmutable();
    }

    /// <summary>Returns the first entry at or after the key, or null if there is none.</summary>
    public KeyValuePair<TKey, T>? FindCeiling(TKey key)
    {
        Node? found = null;
        for (var node = _root; node is not null; )
        {
            var isAtOrAfter = key.CompareTo(node.Key) <= 0;
            found = isAtOrAfter ? node : found;
            node = isAtOrAfter ? node.Left : node.Right;
        }

        return found is null ? null : new(found.Key, found.Value);
    }

    public IEnumerator<KeyValuePair<TKey, T>> GetEnumerator()
    {
        var ancestors = new Stack<Node>();
        for (var node = _root; node is not null || ancestors.Count > 0; node = node.Right)
        {
            for (; node is not null; node = node.Left)
                ancestors.Push(node);
            node = ancestors.Pop();
            SortedMap.VisitedCount++;
            yield return new(node.Key, node.Value);
        }
    }

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    private Node? Find(TKey key)
    {
        var node = _root;
        while (node is not null && key.CompareTo(node.Key) is var order and not 0)
            node = order < 0 ? node.Left : node.Right;
        return node;
    }

    private static Node Insert(Node? node, Node item)
    {
        if (node is null)
            return item;
        if (HasHigherPriority(item, node))
        {
            var (left, _, right) = Split(node, item.Key);
            return item.With(left, right);
        }

        var order = item.Key.CompareTo(node.Key);
        if (order == 0)
            return IsSame(node.Value, item.Value) ? node : item.With(node.Left, node.Right);
        return order < 0
            ? node.With(Insert(node.Left, item), node.Right)
            : node.With(node.Left, Insert(node.Right, item));
    }

    private static Node? Delete(Node? node, TKey key)
    {
        if (node is null)
            return null;
        var order = key.CompareTo(node.Key);
        if (order == 0)
            return Join(node.Left, node.Right);
        return order < 0
            ? node.With(Delete(node.Left, key), node.Right)
            : node.With(node.Left, Delete(node.Right, key));
    }

    /// <summary>Splits a tree into the nodes before, at and after a key.</summary>
    private static (Node? Left, Node? There, Node? Right) Split(Node? node, TKey key)
    {
        if (node is null)
            return default;
        var order = key.CompareTo(node.Key);
        if (order == 0)
            return (node.Left, node, node.Right);
        var (left, match, right) = Split(order < 0 ? node.Left : node.Right, key);
        return order < 0 ? (left, match, node.With(right, node.Right)) : (node.With(node.Left, left), match, right);
    }

    /// <summary>Concatenates two trees. All keys of the left tree must precede those of the right.</summary>
    private static Node? Join(Node? left, Node? right)
    {
        if (left is null || right is null)
            return left ?? right;
        return HasHigherPriority(left, right)
            ? left.With(left.Left, Join(left.Right, right))
            : right.With(Join(left, right.Left), right.Right);
    }

    /// <summary>
    /// Compares two treaps by splitting both at one key and recursing into the halves. It picks the root key with the
    /// higher priority, which is either the other treap's root too or absent from it.
    /// </summary>
    private static void Diff(Node? old, Node? current, ImmutableArray<TKey>.Builder changed)
    {
        if (ReferenceEquals(old, current))
            return;
        SortedMap.VisitedCount++;
        var top = old is null || (current is not null && !HasHigherPriority(old, current)) ? current! : old;
        var (before, after) = (Split(old, top.Key), Split(current, top.Key));
        Diff(before.Left, after.Left, changed);
        if (
            before.There is not { } oldNode
            || after.There is not { } newNode
            || !EqualityComparer<T>.Default.Equals(oldNode.Value, newNode.Value)
        )
        {
            changed.Add(top.Key);
        }

        Diff(before.Right, after.Right, changed);
    }

    private static bool HasHigherPriority(Node first, Node second) =>
        first.Priority != second.Priority ? first.Priority > second.Priority : first.Key.CompareTo(second.Key) < 0;

    private static int GetCount(Node? node) => node is null ? 0 : node.Count;

    private static bool IsSame(T first, T second) => !typeof(T).IsValueType && ReferenceEquals(first, second);

    /// <summary>Mixes the key's hash, because sequential hashes would degenerate the tree into a list.</summary>
    private static uint GetPriority(TKey key)
    {
        var hash = (uint)key.GetHashCode();
        hash = (hash ^ (hash >> 16)) * 0x85EBCA6B;
        hash = (hash ^ (hash >> 13)) * 0xC2B2AE35;
        return hash ^ (hash >> 16);
    }

    private sealed class Node(TKey key, T value, uint priority, Node? left, Node? right)
    {
        public TKey Key { get; } = key;

        public T Value { get; } = value;

        public uint Priority { get; } = priority;

        public Node? Left { get; } = left;

        public Node? Right { get; } = right;

        public int Count { get; } = 1 + GetCount(left) + GetCount(right);

        /// <summary>Returns a node with the given children, reusing this one if they are unchanged.</summary>
        public Node With(Node? left, Node? right) =>
            ReferenceEquals(left, Left) && ReferenceEquals(right, Right)
                ? this
                : new(Key, Value, Priority, left, right);
    }
}

public static class SortedMap
{
    /// <summary>
    /// The number of entries this thread has visited in all maps. Tests use it to detect accidental full scans: the
    /// cost of changing one network must not depend on the number of networks.
    /// </summary>
    [ThreadStatic]
    internal static long VisitedCount;

    public static SortedMap<TKey, T> ToSortedMap<TKey, T>(this IEnumerable<KeyValuePair<TKey, T>> items)
        where TKey : struct, IComparable<TKey> => SortedMap<TKey, T>.Empty.SetItems(items);

    public static SortedMap<TKey, T> ToSortedMap<TItem, TKey, T>(
        this IEnumerable<TItem> items,
        Func<TItem, TKey> key,
        Func<TItem, T> value
    )
        where TKey : struct, IComparable<TKey> =>
        items.Select(i => KeyValuePair.Create(key(i), value(i))).ToSortedMap();
}
