using Akka.DistributedData;
using IpvlanActors.Domain.Feeds;

namespace IpvlanActors.Runtime.Clustering.Protocol;

/// <summary>One chunk of an update to replicated data, sent by its publisher or relayed by a peer.</summary>
public sealed record FeedUpdate(FeedPart Part) : IClusterMessage
{
    /// <summary>Caches the serialized message, so that it is encoded once for all recipients.</summary>
    internal byte[]? Encoded { get; set; }

    public bool Equals(FeedUpdate? other) => other is not null && Part.Equals(other.Part);

    public override int GetHashCode() => Part.GetHashCode();
}

/// <summary>
/// Requests the changes to a replicated data set since version <paramref name="Have"/>. They arrive as
/// <see cref="FeedUpdate"/>.
/// </summary>
/// <param name="Seen">The last version received directly from the publisher.</param>
public sealed record FeedRequest(FeedId Feed, FeedMark Have, FeedMark Seen) : IClusterMessage;

/// <summary>
/// The version and hash of a replicated data set, gossiped instead of the data. A host that sees a newer version
/// requests the changes. Merging keeps the maximum, so message order, duplicates and clocks do not matter.
/// </summary>
public sealed record GossipedDigest(FeedDigest Digest) : IReplicatedData<GossipedDigest>
{
    public static GossipedDigest None { get; } = new(FeedDigest.None);

    public GossipedDigest Merge(GossipedDigest other) => other.Digest.CompareTo(Digest) > 0 ? other : this;

    public IReplicatedData Merge(IReplicatedData other) => Merge((GossipedDigest)other);
}

/// <summary>The key under which a replicated data set's <see cref="GossipedDigest"/> is gossiped.</summary>
public sealed class GossipedDigestKey(string feed) : Key<GossipedDigest>(Prefix + feed)
{
    private const string Prefix = "feed/";

    public FeedId Feed => new(Id[Prefix.Length..]);

    public static GossipedDigestKey Of(FeedId feed) => new(feed.Name);
}
