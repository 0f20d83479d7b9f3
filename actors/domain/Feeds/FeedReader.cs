namespace IpvlanActors.Domain.Feeds;

/// <summary>The result of applying a delta.</summary>
public enum FeedOutcome
{
    /// <summary>The delta was applied.</summary>
    Taken,

    /// <summary>The delta is a duplicate or outdated.</summary>
    Old,

    /// <summary>Earlier changes are missing and must be requested.</summary>
    Behind,

    /// <summary>The relayed delta is newer than any known digest and cannot be verified yet.</summary>
    Early,

    /// <summary>
    /// The delta was relayed by another host and ignored, because it contradicts the publisher's digest.
    /// </summary>
    Unproven,

    /// <summary>The delta does not match its own digest.</summary>
    Broken,

    /// <summary>The feed would exceed its item limit.</summary>
    TooLarge,
}

/// <summary>
/// A local replica of data that one host publishes to all others (a feed). Data sent by the publisher is trusted. Data
/// relayed by another host is accepted only if the result matches the publisher's latest digest.
/// </summary>
/// <param name="LatestDigest">The latest digest received.</param>
/// <param name="MaxItems">The maximum number of items.</param>
/// <param name="NeedsSnapshot">Whether a full snapshot is required because a delta failed verification.</param>
public sealed record FeedReader(Feed Replica, FeedDigest LatestDigest, int MaxItems, bool NeedsSnapshot)
{
    public static FeedReader Create(int maxItems) => new(Feed.Empty, FeedDigest.None, maxItems, NeedsSnapshot: false);

    /// <summary>
    /// The latest data version received directly from the publishing host. Delivery is ordered, so any earlier update
    /// that has not arrived is lost. Digests cannot show this, because they often arrive before their data.
    /// </summary>
    public FeedMark LastWriterMark { get; private init; } = FeedMark.None;

    /// <summary>Whether an update from the publishing host is known to be lost, rather than still in flight.</summary>
    public bool HasGap => LastWriterMark.CompareTo(Replica.Mark) > 0 || NeedsSnapshot;

    /// <summary>The version to request changes from, or null if the replica is up to date.</summary>
    public FeedMark? RequestFrom
    {
        get
        {
            var order = LatestDigest.Mark.CompareTo(Replica.Mark);
            if (order < 0 || (order == 0 && LatestDigest == Replica.Digest))
                return null;
            return order == 0 || NeedsSnapshot ? FeedMark.None : Replica.Mark;
        }
    }

    public FeedReader WithDigest(FeedDigest digest) =>
        digest.CompareTo(LatestDigest) > 0 ? this with { LatestDigest = digest } : this;

    /// <summary>
    /// Records an update's version when its last fragment arrives from the publishing host, even if the update cannot
    /// be applied.
    /// </summary>
    public FeedReader RecordWriterPart(FeedPart part) =>
        part.Number == part.Count - 1 && part.Digest.Mark.CompareTo(LastWriterMark) > 0
            ? this with
            {
                LastWriterMark = part.Digest.Mark,
            }
            : this;

    /// <param name="digest">The digest sent with the delta.</param>
    /// <returns>The new reader state, the outcome and any changes applied.</returns>
    public (FeedReader Next, FeedOutcome Outcome, ImmutableArray<FeedChange> Changes) Apply(
        FeedDelta delta,
        FeedDigest digest,
        bool fromWriter
    )
    {
        if (digest.Mark != delta.Mark || delta.From > delta.To)
            return (this, FeedOutcome.Broken, []);
        if (!fromWriter && digest != LatestDigest)
        {
            // A different version does not imply tampering: after a restart, the relaying host may be ahead or behind.
            var order = digest.Mark.CompareTo(LatestDigest.Mark);
            return (
                this,
                order < 0 ? FeedOutcome.Old
                : order > 0 ? FeedOutcome.Early
                : FeedOutcome.Unproven,
                []
            );
        }

        if (digest.Mark.CompareTo(Replica.Mark) < 0 || digest == Replica.Digest)
            return (this, FeedOutcome.Old, []);
        if (digest.Count > MaxItems)
            return (this, FeedOutcome.TooLarge, []);
        if (Replica.Apply(delta) is not { } next)
            return (WithDigest(digest), FeedOutcome.Behind, []);
        if (next.Digest != digest)
            return (WithDigest(digest) with { NeedsSnapshot = true }, FeedOutcome.Broken, []);
        var changes = delta.From == 0 ? Replica.Content.DiffTo(next.Content) : delta.Changes;
        return (WithDigest(digest) with { Replica = next, NeedsSnapshot = false }, FeedOutcome.Taken, changes);
    }
}
