using System.Buffers;
using System.Buffers.Binary;
using System.Security.Cryptography;

namespace IpvlanActors.Domain.Feeds;

/// <summary>An immutable tree node, shared between <see cref="FeedContent"/> instances.</summary>
internal abstract class FeedNode
{
    public abstract int Count { get; }

    public abstract ReadOnlySpan<byte> Hash { get; }

    public abstract IEnumerable<FeedItem> Items { get; }

    public abstract FeedLeaf? FindLeaf(ushort bucket);

    public static ushort GetBucket(Octets key)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(key.Span, hash);
        return (ushort)((hash[0] << 8) | hash[1]);
    }

    /// <summary>Sorts changes into tree order, keeping only the last one for each key.</summary>
    public static ReadOnlySpan<BucketedChange> SortByBucket(IReadOnlyCollection<FeedChange> changes)
    {
        var sorted = new BucketedChange[changes.Count];
        var n = 0;
        foreach (var change in changes)
        {
            sorted[n] = new(GetBucket(change.Key), n, change.Key, change.Value);
            n++;
        }

        Array.Sort(sorted);
        var kept = 0;
        for (n = 0; n < sorted.Length; n++)
        {
            if (
                n + 1 == sorted.Length
                || sorted[n].Bucket != sorted[n + 1].Bucket
                || sorted[n].Key != sorted[n + 1].Key
            )
            {
                sorted[kept++] = sorted[n];
            }
        }

        return sorted.AsSpan(0, kept);
    }

    public static void CollectDifferences(FeedNode? from, FeedNode? to, ImmutableArray<FeedChange>.Builder changes)
    {
        if (from is not null && to is not null && from.Hash.SequenceEqual(to.Hash))
            return;
        if (from is FeedBranch or null && to is FeedBranch or null)
        {
            FeedBranch.CollectDifferences((FeedBranch?)from, (FeedBranch?)to, changes);
            return;
        }

        var remaining = (from?.Items ?? []).ToDictionary(i => i.Key, i => i.Value);
        foreach (var item in to?.Items ?? [])
        {
            if (!remaining.Remove(item.Key, out var old) || old != item.Value)
                changes.Add(new(item.Key, item.Value));
        }

        foreach (var removedKey in remaining.Keys)
            changes.Add(new(removedKey, null));
    }

    internal readonly record struct BucketedChange(ushort Bucket, int Sequence, Octets Key, Octets? Value)
        : IComparable<BucketedChange>
    {
        public int CompareTo(BucketedChange other)
        {
            if (Bucket != other.Bucket)
                return Bucket < other.Bucket ? -1 : 1;
            return Key.CompareTo(other.Key) is var order and not 0 ? order : Sequence.CompareTo(other.Sequence);
        }
    }
}

/// <summary>A sparse branch with up to 256 children, indexed by one byte of the key hash.</summary>
internal sealed class FeedBranch : FeedNode
{
    private const int SlotCount = 256;
    private const int LeafDepth = 2;
    private const int BytesPerChild = 1 + SHA256.HashSizeInBytes;

    private readonly byte[] _slots;
    private readonly FeedNode[] _children;
    private readonly byte[] _hash;

    private FeedBranch(ReadOnlySpan<byte> slots, ReadOnlySpan<FeedNode> children)
    {
        (_slots, _children) = (slots.ToArray(), children.ToArray());
        Span<byte> bytes = stackalloc byte[1 + (SlotCount * BytesPerChild)];
        bytes[0] = 1; // Distinguishes branch hashes from leaf hashes.
        for (var n = 0; n < slots.Length; n++)
        {
            var child = bytes.Slice(1 + (n * BytesPerChild), BytesPerChild);
            child[0] = slots[n];
            children[n].Hash.CopyTo(child[1..]);
            Count += children[n].Count;
        }

        _hash = SHA256.HashData(bytes[..(1 + (slots.Length * BytesPerChild))]);
    }

    public override int Count { get; }

    public override ReadOnlySpan<byte> Hash => _hash;

    public override IEnumerable<FeedItem> Items => _children.SelectMany(c => c.Items);

    public override FeedLeaf? FindLeaf(ushort bucket) =>
        FindChild((byte)(bucket >> 8))?.FindLeaf((ushort)(bucket << 8));

    /// <returns>The updated branch, or null if it is empty.</returns>
    public static FeedBranch? ApplyChanges(FeedBranch? old, int depth, ReadOnlySpan<BucketedChange> changes)
    {
        Span<byte> slots = stackalloc byte[SlotCount];
        var children = ArrayPool<FeedNode>.Shared.Rent(SlotCount);
        var (count, kept) = (0, 0);
        while (!changes.IsEmpty)
        {
            var slot = GetSlot(changes[0], depth);
            var length = 1;
            while (length < changes.Length && GetSlot(changes[length], depth) == slot)
                length++;
            count = CopyUnchangedChildren(old, ref kept, slot, slots, children, count);
            var existing =
                old is not null && kept < old._slots.Length && old._slots[kept] == slot ? old._children[kept++] : null;
            FeedNode? child =
                depth + 1 == LeafDepth
                    ? FeedLeaf.ApplyChanges(existing as FeedLeaf, changes[..length])
                    : ApplyChanges(existing as FeedBranch, depth + 1, changes[..length]);
            if (child is not null)
                (slots[count], children[count++]) = (slot, child);
            changes = changes[length..];
        }

        count = CopyUnchangedChildren(old, ref kept, SlotCount, slots, children, count);
        var changed = count == 0 ? null : new FeedBranch(slots[..count], children.AsSpan(0, count));
        ArrayPool<FeedNode>.Shared.Return(children, clearArray: true);
        return changed;
    }

    public static void CollectDifferences(FeedBranch? from, FeedBranch? to, ImmutableArray<FeedChange>.Builder changes)
    {
        foreach (var slot in (from?._slots ?? []).Union(to?._slots ?? []))
            CollectDifferences(from?.FindChild(slot), to?.FindChild(slot), changes);
    }

    /// <returns>The new number of children.</returns>
    private static int CopyUnchangedChildren(
        FeedBranch? old,
        ref int from,
        int endSlot,
        Span<byte> slots,
        FeedNode[] children,
        int count
    )
    {
        for (; old is not null && from < old._slots.Length && old._slots[from] < endSlot; from++)
            (slots[count], children[count++]) = (old._slots[from], old._children[from]);
        return count;
    }

    private static byte GetSlot(BucketedChange change, int depth) =>
        (byte)(change.Bucket >> (8 * (LeafDepth - 1 - depth)));

    private FeedNode? FindChild(byte slot) => Array.BinarySearch(_slots, slot) is var n and >= 0 ? _children[n] : null;
}

/// <summary>
/// The items that share a hash prefix, sorted by key. There are usually one or two, unless keys were chosen to collide.
/// To save memory, a leaf is a single array: the hash, followed by the length-prefixed keys and values that it covers.
/// </summary>
internal sealed class FeedLeaf : FeedNode
{
    private const int ItemsOffset = SHA256.HashSizeInBytes;
    private readonly byte[] _bytes;

    private FeedLeaf(ReadOnlySpan<FeedItem> items)
    {
        Count = items.Length;
        var length = ItemsOffset;
        foreach (var item in items)
            length += (2 * sizeof(int)) + item.Key.Length + item.Value.Length;
        _bytes = new byte[length];
        var offset = ItemsOffset;
        foreach (var item in items)
        {
            offset += Write(item.Key, _bytes.AsSpan(offset));
            offset += Write(item.Value, _bytes.AsSpan(offset));
        }

        SHA256.HashData(_bytes.AsSpan(ItemsOffset), _bytes.AsSpan(0, ItemsOffset));
    }

    public override int Count { get; }

    public override ReadOnlySpan<byte> Hash => _bytes.AsSpan(0, ItemsOffset);

    public override IEnumerable<FeedItem> Items
    {
        get
        {
            for (var offset = ItemsOffset; offset < _bytes.Length; )
            {
                var key = Read(ref offset);
                yield return new(key, Read(ref offset));
            }
        }
    }

    public BucketReader Reader => new(_bytes.AsMemory(ItemsOffset));

    public override FeedLeaf FindLeaf(ushort bucket) => this;

    public Octets? Find(Octets key)
    {
        foreach (var item in Items)
        {
            if (item.Key == key)
                return item.Value;
        }

        return null;
    }

    /// <returns>The updated leaf, or null if it is empty.</returns>
    public static FeedLeaf? ApplyChanges(FeedLeaf? old, ReadOnlySpan<BucketedChange> changes)
    {
        if (old is null && changes is [{ Value: { } singleValue }])
            return new([new(changes[0].Key, singleValue)]);
        var (items, kept) = (new List<FeedItem>(changes.Length + 1), 0);
        FeedItem[] before = [.. old?.Items ?? []];
        foreach (var change in changes)
        {
            for (; kept < before.Length && before[kept].Key.CompareTo(change.Key) < 0; kept++)
                items.Add(before[kept]);
            if (kept < before.Length && before[kept].Key == change.Key)
                kept++;
            if (change.Value is { } value)
                items.Add(new(change.Key, value));
        }

        items.AddRange(before.AsSpan(kept..));
        return items.Count == 0 ? null : new([.. items]);
    }

    /// <summary>
    /// Writes a four-byte length and the data. The first byte is never 1, the prefix used when hashing branch nodes, so
    /// a leaf cannot be mistaken for a branch.
    /// </summary>
    private static int Write(Octets octets, Span<byte> destination)
    {
        BinaryPrimitives.WriteInt32BigEndian(destination, octets.Length);
        octets.Span.CopyTo(destination[sizeof(int)..]);
        return sizeof(int) + octets.Length;
    }

    private Octets Read(ref int offset)
    {
        var length = BinaryPrimitives.ReadInt32BigEndian(_bytes.AsSpan(offset));
        var octets = Octets.CopyFrom(_bytes.AsSpan(offset + sizeof(int), length));
        offset += sizeof(int) + length;
        return octets;
    }
}
