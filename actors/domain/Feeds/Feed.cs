namespace IpvlanActors.Domain.Feeds;

/// <summary>
/// Identifies a version of a replicated data set (feed). Ordered by the writer's start count, then by version.
/// </summary>
/// <param name="Incarnation">The writer's start count, or 0 if its versions never reset.</param>
/// <param name="Version">Counts changes since the writer started. At version 0 the data set is empty.</param>
public readonly record struct FeedMark(long Incarnation, long Version) : IComparable<FeedMark>
{
    /// <summary>The version of a reader that has received nothing yet.</summary>
    public static FeedMark None { get; } = new(-1, 0);

    public int CompareTo(FeedMark other) => (Incarnation, Version).CompareTo((other.Incarnation, other.Version));

    public override string ToString() => $"{Incarnation}.{Version}";
}

/// <summary>
/// A checksum of a replicated data set. A cloned writer can produce different data with the same version. Such ties are
/// broken by item count and then by hash, so that all hosts choose the same data.
/// </summary>
public sealed record FeedDigest(FeedMark Mark, int Count, Octets Hash) : IComparable<FeedDigest>
{
    public static FeedDigest None { get; } = new(FeedMark.None, 0, FeedContent.Empty.Hash);

    public int CompareTo(FeedDigest? other) =>
        other is null ? 1 : (Mark, Count, Hash).CompareTo((other.Mark, other.Count, other.Hash));
}

/// <summary>The changes to a replicated data set between two versions from the same run of its writer.</summary>
/// <param name="From">The base version, or 0 for a full snapshot.</param>
public sealed record FeedDelta(long Incarnation, long From, long To, ImmutableArray<FeedChange> Changes)
{
    public FeedMark Mark => new(Incarnation, To);

    /// <summary>Whether the delta only announces the current version.</summary>
    public bool IsAnnouncement => From == To && Changes.IsEmpty;
}

/// <summary>
/// Tracks the replicated data sent to one reader, to avoid resending data that is still in flight. The writer sends
/// just its version number instead. Delivery is ordered, so a reader that lacks that version knows that data was lost
/// and retries.
/// </summary>
/// <param name="LastSent">The latest version sent to the reader.</param>
/// <param name="LastRequested">
/// The reader's version at its last request, or null unless that request was answered with data.
/// </param>
public sealed record FeedSendState(FeedMark LastSent, FeedMark? LastRequested)
{
    public static FeedSendState Empty { get; } = new(FeedMark.None, null);

    public bool MayBeInFlight(FeedMark readerMark, FeedMark seen) =>
        LastRequested == readerMark || (LastSent.CompareTo(seen) > 0 && seen.CompareTo(readerMark) <= 0);

    /// <summary>Remembers the reader's version if the reply carried data, and clears it otherwise.</summary>
    public FeedSendState WithReply(FeedDelta reply, FeedMark readerMark) =>
        this with
        {
            LastRequested = reply.IsAnnouncement ? null : readerMark,
        };
}

/// <summary>
/// A data set that one host writes and all others replicate, such as that host's routes. A checksum (digest) verifies
/// each copy, so any host can relay it. Hosts compare checksums to recover from loss, duplication and restarts.
/// </summary>
/// <param name="Recent">Recent deltas, which the writer keeps for readers that are slightly behind.</param>
public sealed record Feed(FeedMark Mark, FeedContent Content, ImmutableArray<FeedDelta> Recent)
{
    /// <summary>
    /// Limits on the retained history. The latest delta is always kept. Readers that are further behind get a full
    /// snapshot.
    /// </summary>
    private const int MaxRecentDeltas = 64;
    private const int MaxRecentChanges = 20_000;

    public static Feed Empty { get; } = new(FeedMark.None, FeedContent.Empty, []);

    public FeedDigest Digest => new(Mark, Content.Count, Content.Hash);

    /// <summary>Creates the writer's copy of a replicated data set from its existing items at startup.</summary>
    public static Feed Start(FeedMark mark, IReadOnlyCollection<FeedChange> items) =>
        new(mark, FeedContent.Empty.With(items), []);

    /// <summary>Applies the writer's changes. Returns the new data set and the delta for its readers.</summary>
    public (Feed Next, FeedDelta Delta) Advance(long version, ImmutableArray<FeedChange> changes)
    {
        if (version <= Mark.Version)
        {
            throw new ArgumentOutOfRangeException(
                nameof(version),
                version,
                $"The new feed version must be greater than {Mark.Version}."
            );
        }

        var delta = new FeedDelta(Mark.Incarnation, Mark.Version, version, changes);
        return (new(delta.Mark, Content.With(changes), AppendToHistory(delta)), delta);
    }

    /// <summary>Returns the reply to a reader's request, or null if the reader is up to date.</summary>
    /// <param name="seen">The latest version that the reader received directly from the writer.</param>
    /// <param name="sendState">The record of what has been sent to the reader.</param>
    public FeedDelta? CreateReply(FeedMark readerMark, FeedMark seen, FeedSendState sendState)
    {
        if (Mark.CompareTo(readerMark) <= 0)
            return null;
        return GetDeltaSince(sendState.MayBeInFlight(readerMark, seen) ? Mark : readerMark);
    }

    /// <summary>
    /// Returns the changes since the reader's version, or a full snapshot if that is smaller or the history is missing.
    /// </summary>
    public FeedDelta GetDeltaSince(FeedMark readerMark)
    {
        var snapshot = new FeedDelta(Mark.Incarnation, 0, Mark.Version, []);
        var first = IndexOf(readerMark);
        if (readerMark == Mark)
            return snapshot with { From = Mark.Version };
        if (first >= 0 && Recent.Skip(first).Sum(d => d.Changes.Length) <= Math.Max(Content.Count, 1))
        {
            var changes = new Dictionary<Octets, Octets?>();
            foreach (var change in Recent.Skip(first).SelectMany(d => d.Changes))
                changes[change.Key] = change.Value;
            return snapshot with
            {
                From = readerMark.Version,
                Changes = [.. changes.Select(c => new FeedChange(c.Key, c.Value))],
            };
        }

        return snapshot with
        {
            Changes = [.. Content.Items.Select(i => new FeedChange(i.Key, i.Value))],
        };
    }

    /// <returns>The updated data set, or null if the delta does not start at the current version.</returns>
    public Feed? Apply(FeedDelta delta)
    {
        if (delta.From == 0)
            return new(delta.Mark, FeedContent.Empty.With(delta.Changes), []);
        return new FeedMark(delta.Incarnation, delta.From) == Mark
            ? new(delta.Mark, Content.With(delta.Changes), [])
            : null;
    }

    private ImmutableArray<FeedDelta> AppendToHistory(FeedDelta delta)
    {
        var (from, changes) = (Recent.Length, delta.Changes.Length);
        while (
            from > 0
            && Recent.Length - from + 1 < MaxRecentDeltas
            && changes + Recent[from - 1].Changes.Length <= MaxRecentChanges
        )
        {
            changes += Recent[--from].Changes.Length;
        }

        return [.. Recent.AsSpan(from..), delta];
    }

    private int IndexOf(FeedMark from)
    {
        for (var n = 0; n < Recent.Length; n++)
        {
            if (new FeedMark(Recent[n].Incarnation, Recent[n].From) == from)
                return n;
        }

        return -1;
    }
}
