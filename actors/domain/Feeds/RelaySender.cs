namespace IpvlanActors.Domain.Feeds;

/// <summary>Changes to any number of feeds. A batch without parts is a heartbeat.</summary>
/// <param name="Sequence">Identifies the batch. The receiver acknowledges it to request the next one.</param>
/// <param name="Previous">The acknowledgement that this batch replies to.</param>
public sealed record RelayBatch(long Sequence, long Previous, ValueList<FeedPart> Parts)
{
    /// <summary>Whether the receiver must discard its copy first.</summary>
    public bool IsFirst { get; init; }
}

/// <summary>
/// Copies a set of feeds to one <see cref="RelayReceiver"/>. Only one batch is in flight at a time, and each update is
/// the difference to what was sent before. A slow receiver therefore gets fewer, larger batches, and no backlog forms.
/// </summary>
/// <param name="sequence">A random positive start, so that acknowledgements for an earlier sender do not match.</param>
/// <param name="differences">Shared by the senders of one relay, or null if this is the only one.</param>
public sealed class RelaySender(long sequence, FeedDifferences? differences = null)
{
    /// <summary>The approximate size of a part's name and digest.</summary>
    private const int PartOverheadBytes = 100;

    /// <summary>A batch takes no further part once it has reached this size.</summary>
    private const int BatchBytes = FeedPart.MaxBytes / 2;

    private readonly Queue<FeedPart> _unsent = [];
    private SortedMap<FeedId, Feed> _queued = SortedMap<FeedId, Feed>.Empty;
    private RelayBatch? _last;
    private long _acknowledged;
    private bool _isReceiverWaiting;

    /// <summary>Records a request for the batch after the acknowledged one.</summary>
    /// <returns>The batch to resend if the request is a retry, or null.</returns>
    public RelayBatch? OnRequest(long acknowledged)
    {
        if (_last is not null && !_isReceiverWaiting && acknowledged == _acknowledged)
            return _last;
        if (acknowledged != _last?.Sequence)
        {
            (_last, _queued) = (null, SortedMap<FeedId, Feed>.Empty);
            _unsent.Clear();
        }

        (_acknowledged, _isReceiverWaiting) = (acknowledged, true);
        return null;
    }

    /// <summary>Returns the next batch, or null if none was requested or there is nothing to send.</summary>
    /// <param name="isHeartbeatDue">Whether to return a batch even without changes.</param>
    public RelayBatch? Next(SortedMap<FeedId, Feed> feeds, bool isHeartbeatDue)
    {
        if (!_isReceiverWaiting)
            return null;
        if (_unsent.Count == 0)
            EnqueueChanges(feeds);
        if (_unsent.Count == 0 && !isHeartbeatDue)
            return null;

        var parts = ImmutableArray.CreateBuilder<FeedPart>();
        for (var bytes = 0; bytes < BatchBytes && _unsent.TryDequeue(out var part); )
        {
            parts.Add(part);
            bytes += GetSize(part);
        }

        _isReceiverWaiting = false;
        return _last = new(++sequence, _acknowledged, parts.DrainToImmutable()) { IsFirst = _last is null };
    }

    private static int GetSize(FeedPart part) => PartOverheadBytes + part.Changes.Sum(c => c.Bytes);

    /// <summary>
    /// Queues the changed feeds. Endpoint feeds come last, and only until a batch is full, so that a later route change
    /// waits for at most one of them.
    /// </summary>
    private void EnqueueChanges(SortedMap<FeedId, Feed> feeds)
    {
        var bytes = 0;
        foreach (var id in feeds.ChangedSince(_queued).OrderBy(id => id.IsEndpoints))
        {
            if (id.IsEndpoints && bytes >= BatchBytes)
                return;
            var (old, feed) = (_queued.GetValueOrDefault(id, Feed.Empty), feeds.GetValueOrDefault(id, Feed.Empty));
            _queued = feeds.ContainsKey(id) ? _queued.SetItem(id, feed) : _queued.Remove(id);
            if (old.Digest == feed.Digest)
                continue;
            foreach (var part in differences?.Get(id, old, feed) ?? FeedDifferences.Compute(id, old, feed))
            {
                _unsent.Enqueue(part);
                bytes += GetSize(part);
            }
        }

        _queued = feeds;
    }
}
