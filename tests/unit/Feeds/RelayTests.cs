using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Feeds;
using Xunit;

namespace IpvlanActors.Tests.Unit.Feeds;

public sealed class RelayTests
{
    private static readonly SortedMap<FeedId, Feed> None = SortedMap<FeedId, Feed>.Empty;

    [Fact]
    public void Receiver_converges_despite_loss_retries_and_restarts()
    {
        for (var seed = 0; seed < 100; seed++)
        {
            var random = new Random(seed);
            var differences = seed % 2 == 0 ? new FeedDifferences() : null;
            var (sender, receiver, feeds) = (new RelaySender(0, differences), new RelayReceiver(1000), None);
            var (requests, batches) = (new Queue<long>(), new Queue<RelayBatch>());
            var written = new HashSet<FeedDigest>();
            for (var step = 1; step < 600; step++)
            {
                var id = new FeedId($"f{random.Next(4)}");
                switch (step < 300 ? random.Next(30) : 30)
                {
                    case 0:
                        sender = new(step * 1000, differences);
                        break;
                    case 1:
                        receiver = new(1000);
                        break;
                    case 2:
                        requests.TryDequeue(out _);
                        break;
                    case 3:
                        batches.TryDequeue(out _);
                        break;
                    case 4:
                        feeds = feeds.Remove(id);
                        break;
                    case < 12:
                        feeds = Write(feeds, id, new(step / 100, step), random.Next(12), random.Next(9000));
                        written.Add(feeds[id].Digest);
                        break;
                }

                if (step % 10 == 0)
                    requests.Enqueue(receiver.Acknowledged);
                if (
                    random.Next(2) == 0
                    && requests.TryDequeue(out var request)
                    && sender.OnRequest(request) is { } resent
                )
                {
                    batches.Enqueue(resent);
                }

                if (sender.Next(feeds, isHeartbeatDue: step % 7 == 0) is { } next)
                    batches.Enqueue(next);
                if (random.Next(2) == 0 && batches.TryDequeue(out var batch) && receiver.TryApply(batch))
                    requests.Enqueue(receiver.Acknowledged);
                Assert.True(receiver.Feeds.Values.All(f => written.Contains(f.Digest)), $"seed {seed}");
            }

            Assert.Equal(
                feeds.Select(f => (seed, f.Key, f.Value.Digest)),
                receiver.Feeds.Select(f => (seed, f.Key, f.Value.Digest))
            );
        }
    }

    [Fact]
    public void Slow_receiver_gets_only_the_net_change()
    {
        var (sender, feeds) = (new RelaySender(0), Write(None, FeedId.Catalogue, new(0, 1), key: 0, bytes: 1));
        sender.OnRequest(0);
        var first = sender.Next(feeds, isHeartbeatDue: false)!;
        for (var version = 2; version < 50; version++)
        {
            feeds = Write(feeds, FeedId.Catalogue, new(0, version), key: 1, bytes: version);
            Assert.Null(sender.Next(feeds, isHeartbeatDue: true));
        }

        sender.OnRequest(first.Sequence);

        Assert.Single(Assert.Single(sender.Next(feeds, isHeartbeatDue: false)!.Parts).Changes);
    }

    [Fact]
    public void Batch_that_contradicts_its_digest_changes_nothing_and_restarts_the_copy()
    {
        var receiver = new RelayReceiver(1000);
        Assert.True(receiver.TryApply(new(1, 0, [])));
        var digest = Write(None, FeedId.Catalogue, new(0, 1), key: 0, bytes: 1)[FeedId.Catalogue].Digest;

        Assert.False(receiver.TryApply(new(2, 1, [new(FeedId.Catalogue, digest, 0, 0, 1, [])])));

        Assert.Empty(receiver.Feeds);
        Assert.Equal(0, receiver.Acknowledged);
    }

    private static SortedMap<FeedId, Feed> Write(
        SortedMap<FeedId, Feed> feeds,
        FeedId id,
        FeedMark mark,
        int key,
        int bytes
    )
    {
        var change = new FeedChange(Octets.Wrap([(byte)key]), Octets.Wrap(new byte[bytes]));
        return feeds.SetItem(id, new(mark, feeds.GetValueOrDefault(id, Feed.Empty).Content.With([change]), []));
    }
}
