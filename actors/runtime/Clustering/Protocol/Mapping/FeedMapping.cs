using System.Runtime.InteropServices;
using System.Runtime.Serialization;
using Google.Protobuf;
using IpvlanActors.Domain.Feeds;
using static IpvlanActors.Runtime.Clustering.Protocol.Mapping.ValuesMapping;

namespace IpvlanActors.Runtime.Clustering.Protocol.Mapping;

/// <summary>Maps the messages that replicate data between hosts to and from protobuf.</summary>
internal static class FeedMapping
{
    private const int HashBytes = 32;
    private const int MaxNameLength = 100;

    public static Wire.FeedPart ToProto(FeedUpdate m)
    {
        var proto = new Wire.FeedPart
        {
            Feed = CheckName(m.Part.Feed.Name),
            Digest = ToProto(m.Part.Digest),
            From = CheckCounter(m.Part.From, "from"),
            Number = checked((uint)m.Part.Number),
            Count = checked((uint)m.Part.Count),
        };
        foreach (var change in m.Part.Changes)
        {
            if (change.Value is { } value)
                proto.Puts.Add(new Wire.FeedItem { Key = Wrap(change.Key), Value = Wrap(value) });
            else
                proto.Drops.Add(Wrap(change.Key));
        }

        return proto;
    }

    public static FeedUpdate ToDomain(Wire.FeedPart p)
    {
        if (p.Count is 0 or > int.MaxValue || p.Number >= p.Count)
            throw new SerializationException($"invalid part number {p.Number} of {p.Count}");
        var changes = ImmutableArray.CreateBuilder<FeedChange>(p.Puts.Count + p.Drops.Count);
        foreach (var item in p.Puts)
            changes.Add(new(item.Key.ToOctets(), item.Value.ToOctets()));
        foreach (var key in p.Drops)
            changes.Add(new(key.ToOctets(), null));
        return new(
            new FeedPart(
                new(CheckName(p.Feed)),
                ToDomain(p.Digest),
                CheckCounter(p.From, "from"),
                (int)p.Number,
                (int)p.Count,
                changes.MoveToImmutable()
            )
        );
    }

    public static Wire.FeedRequest ToProto(FeedRequest m) =>
        new()
        {
            Feed = CheckName(m.Feed.Name),
            Incarnation = CheckIncarnation(m.Have.Incarnation),
            Version = CheckCounter(m.Have.Version, "version"),
            SeenIncarnation = CheckIncarnation(m.Seen.Incarnation),
            SeenVersion = CheckCounter(m.Seen.Version, "version"),
        };

    public static FeedRequest ToDomain(Wire.FeedRequest p) =>
        new(
            new(CheckName(p.Feed)),
            new(CheckIncarnation(p.Incarnation), CheckCounter(p.Version, "version")),
            new(CheckIncarnation(p.SeenIncarnation), CheckCounter(p.SeenVersion, "version"))
        );

    public static Wire.FeedDigest ToProto(GossipedDigest m) => ToProto(m.Digest);

    public static GossipedDigest ToGossip(Wire.FeedDigest p) => new(ToDomain(p));

    public static Wire.FeedDigestKey ToProto(GossipedDigestKey m) => new() { Feed = CheckName(m.Feed.Name) };

    public static GossipedDigestKey ToDomain(Wire.FeedDigestKey p) => new(CheckName(p.Feed));

    /// <summary>Avoids a copy where possible: each field of a parsed message has its own array.</summary>
    public static Octets ToOctets(this ByteString bytes) =>
        MemoryMarshal.TryGetArray(bytes.Memory, out var owned)
        && owned.Array is { } array
        && array.Length == owned.Count
            ? Octets.Wrap(array)
            : Octets.CopyFrom(bytes.Span);

    public static ByteString ToBytes(this Octets octets) => ByteString.CopyFrom(octets.Span);

    private static ByteString Wrap(Octets octets) => UnsafeByteOperations.UnsafeWrap(octets.Memory);

    public static Wire.FeedDigest ToProto(FeedDigest digest) =>
        new()
        {
            Incarnation = CheckIncarnation(digest.Mark.Incarnation),
            Version = CheckCounter(digest.Mark.Version, "version"),
            Count = checked((uint)digest.Count),
            Hash = CheckHash(digest.Hash.ToBytes()),
        };

    public static FeedDigest ToDomain(Wire.FeedDigest? proto)
    {
        var digest = Require(proto, "digest");
        if (digest.Count > int.MaxValue)
            throw new SerializationException($"item count must be at most {int.MaxValue}, got {digest.Count}");
        return new(
            new(CheckIncarnation(digest.Incarnation), CheckCounter(digest.Version, "version")),
            (int)digest.Count,
            CheckHash(digest.Hash).ToOctets()
        );
    }

    private static long CheckIncarnation(long number) =>
        number >= -1 ? number : throw new SerializationException($"incarnation must be at least -1, got {number}");

    private static ByteString CheckHash(ByteString bytes) =>
        bytes.Length == HashBytes
            ? bytes
            : throw new SerializationException($"hash must be {HashBytes} bytes, got {bytes.Length}");

    private static string CheckName(string feed) =>
        feed.Length is > 0 and <= MaxNameLength
            ? feed
            : throw new SerializationException($"feed name must be 1 to {MaxNameLength} characters, got {feed.Length}");
}
