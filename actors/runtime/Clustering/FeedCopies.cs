using System.Collections.Immutable;
using Akka.Actor;
using Akka.DistributedData;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Feeds;

namespace IpvlanActors.Runtime.Clustering;

/// <summary>An update applied to the local copy of a feed.</summary>
/// <param name="IsFirst">This is the first data received for the feed.</param>
internal sealed record FeedNews(Feed Held, bool IsFirst, ImmutableArray<FeedChange> Changes);

/// <summary>
/// Holds copies of other hosts' feeds. Requests missing data from the writer, or from any peer if the writer is
/// unreachable. Runs inside <see cref="FeedsActor"/>.
/// </summary>
internal sealed class FeedCopies(
    IActorRef self,
    FeedMembers members,
    FeedOutbox outbox,
    IActorRef replicator,
    Func<FeedId, bool> isOwn
)
{
    private readonly Dictionary<FeedId, FeedReader> _copies = [];
    private readonly Dictionary<(FeedId Feed, Address From), FeedAssembly> _assemblies = [];
    private readonly Dictionary<FeedId, Request> _requests = [];

    /// <summary>The poll count when each feed last received data.</summary>
    private readonly Dictionary<FeedId, long> _moved = [];
    private long _looks;

    public Feed Held(FeedId feed) => _copies.GetValueOrDefault(feed)?.Held ?? Feed.Nothing;

    /// <param name="limit">The maximum item count. A larger feed is rejected.</param>
    public void Follow(FeedId feed, int limit)
    {
        if (_copies.TryAdd(feed, FeedReader.New(limit)))
            replicator.Tell(Dsl.Subscribe(GossipedDigestKey.Of(feed), self));
    }

    /// <summary>Drops the feeds of hosts that do not match, so that departed hosts do not accumulate.</summary>
    public void FollowOnly(Func<HostId, bool> hosts)
    {
        foreach (var feed in _copies.Keys.Where(f => f.Host is { } host && !hosts(host)).ToList())
        {
            replicator.Tell(Dsl.Unsubscribe(GossipedDigestKey.Of(feed), self));
            _copies.Remove(feed);
            _requests.Remove(feed);
            _moved.Remove(feed);
            ForgetParts(key => key.Feed == feed);
        }
    }

    /// <summary>Resets the reader to a feed that this host already holds.</summary>
    public void Replace(FeedId feed, Feed held) =>
        _copies[feed] = FeedReader.New(_copies[feed].Limit) with { Held = held };

    /// <summary>Handles a gossiped digest.</summary>
    public void Learn(FeedId feed, FeedDigest digest)
    {
        if (!_copies.TryGetValue(feed, out var copy))
            return;
        _copies[feed] = copy.Learn(digest);
        AskIfIncomplete(feed);
    }

    /// <returns>The outcome if this part completes a delta, otherwise null.</returns>
    public (FeedOutcome Outcome, FeedNews News)? Receive(FeedPart part, Address from)
    {
        if (!_copies.TryGetValue(part.Feed, out var copy))
            return null;
        _moved[part.Feed] = _looks;
        if (members.IsWriter(part.Feed, from))
            _copies[part.Feed] = copy = copy.Pass(part);
        var (next, whole) = _assemblies
            .GetValueOrDefault((part.Feed, from), FeedAssembly.Nothing)
            .Add(part, copy.Limit);
        if (next == FeedAssembly.Nothing)
            _assemblies.Remove((part.Feed, from));
        else
            _assemblies[(part.Feed, from)] = next;
        if (whole is null)
            return null;
        var (taken, outcome, changes) = copy.Take(whole, part.Digest, members.IsWriter(part.Feed, from));
        _copies[part.Feed] = taken;
        return (outcome, new(taken.Held, copy.Held == Feed.Nothing, changes));
    }

    public void MemberRemoved(Address member) => ForgetParts(key => key.From == member);

    /// <summary>Retries requests for data that is still missing.</summary>
    public void LookAgain()
    {
        _looks++;
        foreach (var feed in _copies.Keys)
            AskIfIncomplete(feed, isLook: true);
    }

    /// <summary>
    /// Requests missing data immediately, then with backoff, since peers may lack it too. Data known only from a digest
    /// is usually in flight, so that request waits while parts keep arriving.
    /// </summary>
    public void AskIfIncomplete(FeedId feed, bool isLook = false)
    {
        var copy = _copies[feed];
        if (isOwn(feed) || copy.Wants is not { } have)
        {
            _requests.Remove(feed);
            return;
        }

        var before = _requests.GetValueOrDefault(feed);
        if (before is not null && (before.Have != have || before.WithGap != copy.HasGap))
            before = null;
        if (before is null ? IsMoving(feed) && !copy.HasGap : !isLook || IsComing(feed) || --before.Skip > 0)
            return;
        var times = before is null ? 0 : before.Times + 1;
        _requests[feed] = new()
        {
            Have = have,
            WithGap = copy.HasGap,
            Times = times,
            Skip = Math.Min(1 << Math.Min(times, 5), 30),
        };
        if (members.WhomToAsk(feed, times) is { } member)
            outbox.Send(member.Address, new FeedRequest(feed, have, copy.Seen));
    }

    /// <summary>Returns whether a multi-part delta is being received.</summary>
    private bool IsComing(FeedId feed) => IsMoving(feed) && _assemblies.Keys.Any(a => a.Feed == feed);

    private bool IsMoving(FeedId feed) => _moved.TryGetValue(feed, out var look) && _looks - look <= 1;

    private void ForgetParts(Func<(FeedId Feed, Address From), bool> which)
    {
        foreach (var key in _assemblies.Keys.Where(which).ToList())
            _assemblies.Remove(key);
    }

    private sealed class Request
    {
        public required FeedMark Have { get; init; }

        public required bool WithGap { get; init; }

        public required int Times { get; init; }

        /// <summary>The number of polls to skip before retrying.</summary>
        public required int Skip { get; set; }
    }
}
