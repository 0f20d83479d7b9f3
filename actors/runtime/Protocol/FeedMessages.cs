using Akka.DistributedData;
using IpvlanActors.Domain.Feeds;

namespace IpvlanActors.Runtime.Protocol;

/// <summary>One chunk of an update to replicated data, sent by its publisher or relayed by a peer.</summary>
public sealed record FeedUpdate(FeedPart Part) : IClusterMessage
{
    /// <summary>Caches the serialized message, so that it is encoded once for all recipients.</summary>
    internal byte[]? Encoded { get; set; }

    public bool Equals(FeedUpdate? other) => other is not null && Part.Equals(other.Part);

    public override int GetHashCode() => Part.GetHashCode();
}

/// <summary>Requests changes newer than <paramref name="Have"/>, which arrive as <see cref="FeedUpdate"/>.</summary>
/// <param name="Seen">See <see cref="FeedReader.LastWriterMark"/>. Null if the caller runs an older version.</param>
public sealed record FeedRequest(FeedId Feed, FeedMark Have, FeedMark? Seen) : IClusterMessage;

/// <summary>
/// A feed's version and hash, gossiped in place of the feed. A host that sees a newer digest requests the changes.
/// Merging takes the maximum, so it is independent of order, duplicates and clocks.
/// </summary>
public sealed record GossipedDigest(FeedDigest Digest) : IReplicatedData<GossipedDigest>
{
    public static GossipedDigest None { get; } = new(FeedDigest.None);

    public GossipedDigest Merge(GossipedDigest other) => other.Digest.CompareTo(Digest) > 0 ? other : this;

    public IReplicatedData Merge(IReplicatedData other) => Merge((GossipedDigest)other);
}

/// <summary>The key of one feed's <see cref="GossipedDigest"/>.</summary>
public sealed class GossipedDigestKey(string feed) : Key<GossipedDigest>(Prefix + feed)
{
    private const string Prefix = "feed/";

    public FeedId Feed => new(Id[Prefix.Length..]);

    public static GossipedDigestKey Of(FeedId feed) => new(feed.Name);
}
