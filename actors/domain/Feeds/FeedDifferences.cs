namespace IpvlanActors.Domain.Feeds;

/// <summary>
/// Computes the parts that turn one version of a feed into another. Most receivers of a relay have the same version, so
/// it keeps the results until <see cref="Clear"/>.
/// </summary>
public sealed class FeedDifferences
{
    private readonly Dictionary<(FeedId, FeedDigest From, FeedDigest To), ImmutableArray<FeedPart>> _parts = [];

    public static ImmutableArray<FeedPart> Compute(FeedId id, Feed from, Feed to)
    {
        var basis = from.Mark.Incarnation == to.Mark.Incarnation && from.Mark.Version > 0 ? from : Feed.Empty;
        var changes = basis.Content.DiffTo(to.Content);
        return FeedPart.Split(id, to.Digest, new(to.Mark.Incarnation, basis.Mark.Version, to.Mark.Version, changes));
    }

    public ImmutableArray<FeedPart> Get(FeedId id, Feed from, Feed to)
    {
        var key = (id, from.Digest, to.Digest);
        return _parts.TryGetValue(key, out var parts) ? parts : _parts[key] = Compute(id, from, to);
    }

    public void Clear() => _parts.Clear();
}
