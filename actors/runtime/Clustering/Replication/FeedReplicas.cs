using Akka.DistributedData;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Runtime.Clustering.Protocol;

namespace IpvlanActors.Runtime.Clustering.Replication;

/// <summary>An update applied to the local copy of a feed.</summary>
/// <param name="IsFirst">This is the first data received for the feed.</param>
internal sealed record AppliedFeedUpdate(Feed Current, bool IsFirst, ImmutableArray<FeedChange> Changes);

/// <summary>
/// Holds copies of the data sets (feeds) that other hosts publish. Requests missing data from the publisher, or from
/// any peer if the publisher is unreachable. Runs inside <see cref="FeedsActor"/>.
/// </summary>
internal sealed class FeedReplicas(
    IActorRef self,
    FeedMembers members,
    FeedOutbox outbox,
    IActorRef replicator,
    Latest<SortedMap<FeedId, Feed>> store,
    Func<FeedId, bool> isOwn
)
{
    private readonly Dictionary<FeedId, FeedReader> _readers = [];
    private readonly Dictionary<(FeedId Feed, Address From), FeedReassembler> _assemblies = [];
    private readonly Dictionary<FeedId, PendingRequest> _requests = [];

    /// <summary>The poll count when each feed last received data.</summary>
    private readonly Dictionary<FeedId, long> _lastReceivedPoll = [];
    private long _pollCount;

    public Feed GetReplica(FeedId feed) => _readers.GetValueOrDefault(feed)?.Replica ?? Feed.Empty;

    /// <param name="limit">The maximum item count. A larger feed is rejected.</param>
    /// <returns>Whether the subscription is new.</returns>
    public bool Subscribe(FeedId feed, int limit)
    {
        if (!_readers.TryAdd(feed, FeedReader.Create(limit)))
            return false;
        replicator.Tell(Dsl.Subscribe(GossipedDigestKey.Of(feed), self));
        return true;
    }

    /// <summary>Adopts a copy from a member's relay. Returns null unless it is newer than the local copy.</summary>
    public AppliedFeedUpdate? Adopt(FeedId id, Feed copy)
    {
        if (
            isOwn(id)
            || !_readers.TryGetValue(id, out var reader)
            || copy.Content.Count > reader.MaxItems
            || copy.Digest.CompareTo(reader.Replica.Digest) <= 0
        )
        {
            return null;
        }

        _readers[id] = reader.WithDigest(copy.Digest) with { Replica = copy, NeedsSnapshot = false };
        store.Current = store.Current.SetItem(id, copy);
        return new(copy, reader.Replica == Feed.Empty, reader.Replica.Content.DiffTo(copy.Content));
    }

    /// <summary>Drops the feeds of hosts that do not match, so that departed hosts do not accumulate.</summary>
    public void RetainHosts(Func<HostId, bool> shouldRetain)
    {
        foreach (var feed in _readers.Keys.Where(f => f.Host is { } host && !shouldRetain(host)).ToList())
        {
            replicator.Tell(Dsl.Unsubscribe(GossipedDigestKey.Of(feed), self));
            _readers.Remove(feed);
            store.Current = store.Current.Remove(feed);
            _requests.Remove(feed);
            _lastReceivedPoll.Remove(feed);
            DiscardParts(key => key.Feed == feed);
        }
    }

    /// <summary>Replaces the local copy of a feed and resets its replication state.</summary>
    public void Replace(FeedId feed, Feed current) =>
        _readers[feed] = FeedReader.Create(_readers[feed].MaxItems) with { Replica = current };

    /// <summary>Follows a feed that this host has stopped publishing, from its last own version.</summary>
    public void Resume(FeedId feed, Feed last) => _readers[feed] = _readers[feed] with { Replica = last };

    /// <summary>Records a feed's version and hash received by gossip, and requests any missing changes.</summary>
    public void OnDigest(FeedId feed, FeedDigest digest)
    {
        if (!_readers.TryGetValue(feed, out var reader))
            return;
        _readers[feed] = reader.WithDigest(digest);
        RequestMissing(feed);
    }

    /// <returns>The outcome once all parts of an update have arrived, otherwise null.</returns>
    public (FeedOutcome Outcome, AppliedFeedUpdate News)? Receive(FeedPart part, Address from)
    {
        if (!_readers.TryGetValue(part.Feed, out var reader))
            return null;
        _lastReceivedPoll[part.Feed] = _pollCount;
        if (members.IsWriter(part.Feed, from))
            _readers[part.Feed] = reader = reader.RecordWriterPart(part);
        var (next, delta) = _assemblies
            .GetValueOrDefault((part.Feed, from), FeedReassembler.Empty)
            .Add(part, reader.MaxItems);
        if (next == FeedReassembler.Empty)
            _assemblies.Remove((part.Feed, from));
        else
            _assemblies[(part.Feed, from)] = next;
        if (delta is null)
            return null;
        var (updated, outcome, changes) = reader.Apply(delta, part.Digest, members.IsWriter(part.Feed, from));
        _readers[part.Feed] = updated;
        if (outcome == FeedOutcome.Taken)
            store.Current = store.Current.SetItem(part.Feed, updated.Replica);
        return (outcome, new(updated.Replica, reader.Replica == Feed.Empty, changes));
    }

    public void OnMemberRemoved(Address member) => DiscardParts(key => key.From == member);

    /// <summary>Retries requests for data that is still missing.</summary>
    public void Poll()
    {
        _pollCount++;
        foreach (var feed in _readers.Keys)
            RequestMissing(feed, isPoll: true);
    }

    /// <summary>
    /// Requests missing data immediately, then with backoff, since peers may lack it too. A newly announced version is
    /// usually already being sent, so it is not requested while data keeps arriving.
    /// </summary>
    public void RequestMissing(FeedId feed, bool isPoll = false)
    {
        var reader = _readers[feed];
        if (isOwn(feed) || reader.RequestFrom is not { } currentMark)
        {
            _requests.Remove(feed);
            return;
        }

        var previous = _requests.GetValueOrDefault(feed);
        if (previous is not null && (previous.CurrentMark != currentMark || previous.HasGap != reader.HasGap))
            previous = null;
        if (
            previous is null
                ? HasRecentData(feed) && !reader.HasGap
                : !isPoll || IsReceivingParts(feed) || --previous.PollsToSkip > 0
        )
        {
            return;
        }
        var retries = previous is null ? 0 : previous.Retries + 1;
        _requests[feed] = new()
        {
            CurrentMark = currentMark,
            HasGap = reader.HasGap,
            Retries = retries,
            PollsToSkip = Math.Min(1 << Math.Min(retries, 5), 30),
        };
        if (members.SelectSource(feed, retries) is { } member)
            outbox.Send(member, new FeedRequest(feed, currentMark, reader.LastWriterMark));
    }

    /// <summary>Returns whether a multi-part delta is being received.</summary>
    private bool IsReceivingParts(FeedId feed) => HasRecentData(feed) && _assemblies.Keys.Any(a => a.Feed == feed);

    private bool HasRecentData(FeedId feed) =>
        _lastReceivedPoll.TryGetValue(feed, out var poll) && _pollCount - poll <= 1;

    private void DiscardParts(Func<(FeedId Feed, Address From), bool> predicate)
    {
        foreach (var key in _assemblies.Keys.Where(predicate).ToList())
            _assemblies.Remove(key);
    }

    private sealed class PendingRequest
    {
        public required FeedMark CurrentMark { get; init; }

        public required bool HasGap { get; init; }

        public required int Retries { get; init; }

        /// <summary>The number of polls to skip before retrying.</summary>
        public required int PollsToSkip { get; set; }
    }
}
