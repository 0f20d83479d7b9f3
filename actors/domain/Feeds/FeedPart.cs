namespace IpvlanActors.Domain.Feeds;

/// <summary>Identifies a replicated data set (feed), such as <c>catalogue</c> or <c>routes/HOSTID</c>.</summary>
public readonly record struct FeedId(string Name) : IComparable<FeedId>
{
    private const string RoutesPrefix = "routes/";
    private const string EndpointsPrefix = "endpoints/";

    public static FeedId Catalogue { get; } = new("catalogue");

    /// <summary>All members and agents, as a member relays them to its agents.</summary>
    public static FeedId Roster { get; } = new("roster");

    /// <summary>A member's own agents, as it relays them to the other members.</summary>
    public static FeedId Agents { get; } = new("agents");

    public bool IsEndpoints => Name.StartsWith(EndpointsPrefix, StringComparison.Ordinal);

    /// <summary>The host whose routes or endpoints the feed carries, or null for any other feed.</summary>
    public Addressing.HostId? Host =>
        (IsEndpoints || Name.StartsWith(RoutesPrefix, StringComparison.Ordinal))
        && Addressing.HostId.TryParse(Name[(IsEndpoints ? EndpointsPrefix : RoutesPrefix).Length..], out var host)
            ? host
            : null;

    public static FeedId Routes(Addressing.HostId host) => new(RoutesPrefix + host);

    public static FeedId Endpoints(Addressing.HostId host) => new(EndpointsPrefix + host);

    public int CompareTo(FeedId other) => string.CompareOrdinal(Name, other.Name);

    public override string ToString() => Name;
}

/// <summary>
/// One fragment of an update (delta) to a replicated data set (feed). Updates are split because large messages would
/// delay heartbeats on the same connection and make members appear down.
/// </summary>
/// <param name="Digest">The data set's version and hash after the whole update is applied.</param>
/// <param name="From">
/// The base version (see <see cref="FeedDelta"/>). In a part that only announces the current version, it equals the
/// digest's version and there are no changes.
/// </param>
/// <param name="Number">The part's index, from 0 to <paramref name="Count"/> - 1. Parts are sent in order.</param>
public sealed record FeedPart(
    FeedId Feed,
    FeedDigest Digest,
    long From,
    int Number,
    int Count,
    ValueList<FeedChange> Changes
)
{
    public const int MaxChanges = 2_000;
    public const int MaxBytes = 32_000;

    /// <summary>The encoding overhead per change, in bytes.</summary>
    private const int ChangeOverheadBytes = 8;

    public static ImmutableArray<FeedPart> Split(FeedId feed, FeedDigest digest, FeedDelta delta)
    {
        var chunks = new List<ImmutableArray<FeedChange>>();
        var (start, bytes) = (0, 0);
        for (var n = 0; n < delta.Changes.Length; n++)
        {
            var changeBytes = delta.Changes[n].Bytes + ChangeOverheadBytes;
            if (n > start && (n - start == MaxChanges || bytes + changeBytes > MaxBytes))
            {
                chunks.Add(delta.Changes[start..n]);
                (start, bytes) = (n, 0);
            }

            bytes += changeBytes;
        }

        chunks.Add(delta.Changes[start..]);
        return [.. chunks.Select((chunk, n) => new FeedPart(feed, digest, delta.From, n, chunks.Count, chunk))];
    }

    public static FeedPart Announcement(FeedId feed, FeedDigest digest) =>
        new(feed, digest, digest.Mark.Version, 0, 1, []);
}

/// <summary>Reassembles a delta from the parts received from one sender.</summary>
public sealed record FeedReassembler(ImmutableList<FeedPart> Parts)
{
    public static FeedReassembler Empty { get; } = new([]);

    /// <summary>
    /// Adds a fragment of an update. Fragment 0 starts a new update. Any other out-of-order fragment discards the
    /// incomplete update, which is requested again when the hosts next compare versions.
    /// </summary>
    /// <param name="limit">The data set's item limit. An update with over twice as many changes is discarded.</param>
    public (FeedReassembler Next, FeedDelta? Whole) Add(FeedPart part, int limit)
    {
        if (part.Number != 0 && !IsNextPart(part))
            return (Empty, null);
        var parts = part.Number == 0 ? [part] : Parts.Add(part);
        if (parts.Sum(p => p.Changes.Length) > 2L * limit)
            return (Empty, null);
        if (parts.Count < part.Count)
            return (new(parts), null);
        var changes = part.Count == 1 ? part.Changes : [.. parts.SelectMany(p => p.Changes)];
        return (Empty, new(part.Digest.Mark.Incarnation, part.From, part.Digest.Mark.Version, changes));
    }

    private bool IsNextPart(FeedPart part) =>
        Parts.Count == part.Number
        && Parts[^1] is var last
        && (last.Feed, last.Digest, last.From, last.Count) == (part.Feed, part.Digest, part.From, part.Count);
}
