namespace IpvlanActors.Domain.Feeds;

/// <summary>Holds a copy of the feeds of one <see cref="RelaySender"/>.</summary>
/// <param name="maxItems">The item limit of each feed.</param>
public sealed class RelayReceiver(int maxItems)
{
    private FeedReassembler _assembly = FeedReassembler.Empty;

    public SortedMap<FeedId, Feed> Feeds { get; private set; } = SortedMap<FeedId, Feed>.Empty;

    /// <summary>The last batch applied, or 0 if the sender must start over.</summary>
    public long Acknowledged { get; private set; }

    /// <param name="findCopy">
    /// Returns a copy of a feed that this host already has with the given digest, or null. Sharing it saves memory.
    /// </param>
    /// <returns>False if the batch is a duplicate, is out of order or does not match its digests.</returns>
    public bool TryApply(RelayBatch batch, Func<FeedId, FeedDigest, Feed?>? findCopy = null)
    {
        if (batch.Previous != Acknowledged)
            return false;
        var feeds = batch.IsFirst ? SortedMap<FeedId, Feed>.Empty : Feeds;
        foreach (var part in batch.Parts)
        {
            (_assembly, var delta) = _assembly.Add(part, maxItems);
            if (part.Number < part.Count - 1)
                continue;
            var next = delta is null
                ? null
                : findCopy?.Invoke(part.Feed, part.Digest)
                    ?? feeds.GetValueOrDefault(part.Feed, Feed.Empty).Apply(delta);
            if (next is null || next.Digest != part.Digest || next.Content.Count > maxItems)
            {
                Acknowledged = 0;
                return false;
            }

            feeds = next.Mark == FeedMark.None ? feeds.Remove(part.Feed) : feeds.SetItem(part.Feed, next);
        }

        (Feeds, Acknowledged) = (feeds, batch.Sequence);
        return true;
    }
}
