using System.Buffers.Binary;
using System.Security.Cryptography;

namespace IpvlanActors.Domain.Feeds;

/// <summary>A key and value, both opaque to the replication code.</summary>
public readonly record struct FeedItem(Octets Key, Octets Value);

/// <param name="Value">The new value, or null to remove the item.</param>
public readonly record struct FeedChange(Octets Key, Octets? Value)
{
    public int Bytes => Key.Length + (Value?.Length ?? 0);
}

/// <summary>
/// A replicated set of key-value items, stored in a two-level Merkle tree indexed by the first two bytes of each key's
/// SHA-256. A change rehashes one leaf, one branch and the root, and comparisons skip subtrees with equal hashes.
/// Simply summing the item hashes would let a relaying host forge items with the same sum.
/// </summary>
public sealed class FeedContent
{
    private readonly FeedNode? _root;

    private FeedContent(FeedNode? root)
    {
        _root = root;
        Hash = root is null ? Octets.CopyFrom(SHA256.HashData([])) : Octets.CopyFrom(root.Hash);
    }

    public static FeedContent Empty { get; } = new(null);

    public int Count => _root?.Count ?? 0;

    /// <summary>The 32-byte root hash. It depends only on the items, not on the order of changes.</summary>
    public Octets Hash { get; }

    public IEnumerable<FeedItem> Items => _root?.Items ?? [];

    public Octets? Find(Octets key) => _root?.FindLeaf(GetBucket(key))?.Find(key);

    /// <summary>Returns the number of the leaf that holds a key. An index can store it instead of the key.</summary>
    public static ushort GetBucket(Octets key) => FeedNode.GetBucket(key);

    /// <summary>Returns the items whose keys have this <see cref="GetBucket"/> number.</summary>
    public IEnumerable<FeedItem> GetBucketItems(ushort bucket) => _root?.FindLeaf(bucket)?.Items ?? [];

    /// <summary>Like <see cref="GetBucketItems"/>, but does not allocate.</summary>
    internal BucketReader ReadBucket(ushort bucket) => _root?.FindLeaf(bucket)?.Reader ?? default;

    /// <summary>Applies changes. The last change to a key wins.</summary>
    public FeedContent With(IReadOnlyCollection<FeedChange> changes) =>
        changes.Count == 0
            ? this
            : new(FeedBranch.ApplyChanges(_root as FeedBranch, 0, FeedNode.SortByBucket(changes)));

    /// <summary>Returns the changes that transform this content into the other.</summary>
    public ImmutableArray<FeedChange> DiffTo(FeedContent other)
    {
        var changes = ImmutableArray.CreateBuilder<FeedChange>();
        FeedNode.CollectDifferences(_root, other._root, changes);
        return changes.ToImmutable();
    }
}

/// <summary>Enumerates the items of one bucket without copying them.</summary>
/// <param name="items">The length-prefixed keys and values, as <see cref="FeedLeaf"/> stores them.</param>
internal struct BucketReader(ReadOnlyMemory<byte> items)
{
    public bool TryRead(out ReadOnlyMemory<byte> key, out ReadOnlyMemory<byte> value)
    {
        var hasItem = !items.IsEmpty;
        key = hasItem ? Read() : default;
        value = hasItem ? Read() : default;
        return hasItem;
    }

    private ReadOnlyMemory<byte> Read()
    {
        var data = items.Slice(sizeof(int), BinaryPrimitives.ReadInt32BigEndian(items.Span));
        items = items[(sizeof(int) + data.Length)..];
        return data;
    }
}
