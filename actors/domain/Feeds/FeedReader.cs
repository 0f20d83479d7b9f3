using System.Collections.Immutable;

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

    /// <summary>The relayed delta conflicts with the writer's digest and was ignored.</summary>
    Unproven,

    /// <summary>The delta does not match its own digest.</summary>
    Broken,

    /// <summary>The feed would exceed its item limit.</summary>
    TooLarge,
}

/// <summary>
/// A replica of a feed. Data from the writer is trusted. Relayed data is accepted only if the result matches the latest
/// digest, so relays cannot alter it.
/// </summary>
/// <param name="Known">The latest digest received.</param>
/// <param name="Limit">The maximum number of items.</param>
/// <param name="OnlyWhole">Whether a full snapshot is required because a delta failed verification.</param>
public sealed record FeedReader(Feed Held, FeedDigest Known, int Limit, bool OnlyWhole)
{
    public static FeedReader New(int limit) => new(Feed.Nothing, FeedDigest.None, limit, OnlyWhole: false);

    /// <summary>
    /// The latest mark received directly from the writer. Delivery is ordered, so earlier messages have arrived or are
    /// lost. Digests travel separately and often arrive before their data.
    /// </summary>
    public FeedMark Seen { get; private init; } = FeedMark.None;

    /// <summary>Whether data from the writer is known to be lost, as opposed to possibly still in flight.</summary>
    public bool HasGap => Seen.CompareTo(Held.Mark) > 0 || OnlyWhole;

    /// <summary>The mark to request changes from, or null if the replica is up to date.</summary>
    public FeedMark? Wants
    {
        get
        {
            var order = Known.Mark.CompareTo(Held.Mark);
            if (order < 0 || (order == 0 && Known == Held.Digest))
                return null;
            return order == 0 || OnlyWhole ? FeedMark.None : Held.Mark;
        }
    }

    public FeedReader Learn(FeedDigest digest) => digest.CompareTo(Known) > 0 ? this with { Known = digest } : this;

    /// <summary>Records the arrival of a part from the writer, whether or not it can be applied.</summary>
    public FeedReader Pass(FeedPart part) =>
        part.Number == part.Count - 1 && part.Digest.Mark.CompareTo(Seen) > 0
            ? this with
            {
                Seen = part.Digest.Mark,
            }
            : this;

    /// <param name="says">The digest sent with the delta.</param>
    /// <returns>The new reader state, the outcome and any changes applied.</returns>
    public (FeedReader Next, FeedOutcome Outcome, ImmutableArray<FeedChange> Changes) Take(
        FeedDelta delta,
        FeedDigest says,
        bool fromWriter
    )
    {
        if (says.Mark != delta.Mark || delta.From > delta.To)
            return (this, FeedOutcome.Broken, []);
        if (!fromWriter && says != Known)
        {
            // Hosts can legitimately be at different versions after restarts.
            var order = says.Mark.CompareTo(Known.Mark);
            return (
                this,
                order < 0 ? FeedOutcome.Old
                : order > 0 ? FeedOutcome.Early
                : FeedOutcome.Unproven,
                []
            );
        }

        if (says.Mark.CompareTo(Held.Mark) < 0 || says == Held.Digest)
            return (this, FeedOutcome.Old, []);
        if (says.Count > Limit)
            return (this, FeedOutcome.TooLarge, []);
        if (Held.Apply(delta) is not { } next)
            return (Learn(says), FeedOutcome.Behind, []);
        if (next.Digest != says)
            return (Learn(says) with { OnlyWhole = true }, FeedOutcome.Broken, []);
        var changes = delta.From == 0 ? Held.Content.To(next.Content) : delta.Changes;
        return (Learn(says) with { Held = next, OnlyWhole = false }, FeedOutcome.Taken, changes);
    }
}
