using System.Collections;
using System.Runtime.CompilerServices;

namespace IpvlanActors.Domain.Addressing;

/// <summary>
/// An immutable list that compares by content, so that a record with such a list needs no hand-written <c>Equals</c>.
/// It converts to and from <see cref="ImmutableArray{T}"/> without copying. The default value is empty.
/// </summary>
/// <remarks>It is written to JSON as an array, but cannot be read from JSON.</remarks>
[CollectionBuilder(typeof(ValueList), nameof(ValueList.Create))]
public readonly record struct ValueList<T> : IReadOnlyList<T>
{
    public ValueList(IEnumerable<T> items) => Items = [.. items];

    private ValueList(ImmutableArray<T> items) => Items = items;

    public int Count => Items.Length;

    private ImmutableArray<T> Items => field.IsDefault ? [] : field;

    public T this[int index] => Items[index];

    public static implicit operator ValueList<T>(ImmutableArray<T> items) => new(items);

    public static implicit operator ImmutableArray<T>(ValueList<T> list) => list.Items;

    public bool Equals(ValueList<T> other) => Items == other.Items || AsSpan().SequenceEqual(other.AsSpan());

    public override int GetHashCode() => Count;

    public override string ToString() => $"[{string.Join(", ", Items)}]";

    public ReadOnlySpan<T> AsSpan() => Items.AsSpan();

    public ImmutableArray<T> RemoveAll(Predicate<T> match) => Items.RemoveAll(match);

    // These take precedence over LINQ's methods, which would box the list.
    public bool Contains(T item) => Items.Contains(item);

    public bool Any(Func<T, bool> predicate) => Items.Any(predicate);

    public bool All(Func<T, bool> predicate) => Items.All(predicate);

    public IEnumerable<T> Where(Func<T, bool> predicate) => Items.Where(predicate);

    public IEnumerable<TResult> Select<TResult>(Func<T, TResult> selector) => Items.Select(selector);

    public ImmutableArray<T>.Enumerator GetEnumerator() => Items.GetEnumerator();

    IEnumerator<T> IEnumerable<T>.GetEnumerator() => ((IEnumerable<T>)Items).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => ((IEnumerable)Items).GetEnumerator();
}

public static class ValueList
{
    public static ValueList<T> Create<T>(ReadOnlySpan<T> items) => ImmutableArray.Create(items);

    // Mapperly would require a protobuf field for each instance property.
    extension<T>(ValueList<T> list)
    {
        public int Length => list.Count;

        public bool IsEmpty => list.Count == 0;
    }
}
