using System.Collections.Immutable;
using CsCheck;
using IpvlanActors.Domain.Feeds;
using IpvlanActors.Tests.Unit.Support;
using Xunit;
using static IpvlanActors.Tests.Unit.Feeds.FeedWorld;

namespace IpvlanActors.Tests.Unit.Feeds;

public class FeedTests
{
    private static readonly Gen<FeedChange> AnyChange = Gen.Select(Gen.Int[0, 12], Gen.Int[-4, 5])
        .Select((k, v) => v < 0 ? Drop(k) : Put(k, v));
    private static readonly Gen<ImmutableArray<FeedChange>> AnyChanges = AnyChange
        .Array[0, 6]
        .Select(c => c.ToImmutableArray());

    [Fact]
    public void Content_hash_does_not_depend_on_the_change_history()
    {
        Gen.Select(AnyChanges.Array[0, 12], AnyChanges)
            .Seeded()
            .Sample(
                (steps, last) =>
                {
                    var model = new Dictionary<Octets, Octets>();
                    var content = FeedContent.Empty;
                    foreach (var step in steps.Append(last))
                    {
                        content = content.With(step);
                        foreach (var change in step)
                        {
                            model.Remove(change.Key);
                            if (change.Value is { } value)
                                model.Add(change.Key, value);
                        }
                    }

                    Assert.Equal(model.Count, content.Count);
                    Assert.Equal(
                        model.OrderBy(p => p.Key),
                        content.Items.Select(i => KeyValuePair.Create(i.Key, i.Value)).OrderBy(p => p.Key)
                    );
                    Assert.All(model, p => Assert.Equal(p.Value, content.Find(p.Key)));
                    var rebuilt = FeedContent.Empty.With([
                        .. model.Reverse().Select(p => new FeedChange(p.Key, p.Value)),
                    ]);
                    Assert.Equal(content.Hash, rebuilt.Hash);
                    Assert.NotEqual(content.Hash, content.With([Put(99, 1)]).Hash);
                    if (model.Count > 0)
                    {
                        Assert.NotEqual(
                            content.Hash,
                            content.With([new(model.First().Key, Octets.CopyFrom([7]))]).Hash
                        );
                    }
                },
                iter: 2_000
            );
    }

    [Fact]
    public void Applying_the_difference_transforms_one_content_into_the_other() =>
        Gen.Select(AnyChanges, AnyChanges)
            .Seeded()
            .Sample(
                (a, b) =>
                {
                    var (from, to) = (FeedContent.Empty.With(a), FeedContent.Empty.With(b));
                    var difference = from.DiffTo(to);
                    Assert.Equal(to.Hash, from.With(difference).Hash);
                    Assert.All(difference, d => Assert.NotEqual(d.Value, from.Find(d.Key)));
                    Assert.Empty(to.DiffTo(to));
                },
                iter: 2_000
            );

    /// <summary>
    /// The writer's digest (version, item count and content hash) must be enough for every reader to catch up, despite
    /// restarts and lost, duplicated or reordered messages.
    /// </summary>
    [Fact]
    public void Readers_converge_after_any_loss_duplication_reordering_or_restart()
    {
        var step = Gen.Select(Gen.Int[0, 11], Gen.Int[0, 50], Gen.Int[0, 2], AnyChanges);
        step.Array[0, 60]
            .Seeded()
            .Sample(
                steps =>
                {
                    var world = new FeedWorld(readers: 3);
                    foreach (var (action, nth, reader, changes) in steps)
                    {
                        switch (action)
                        {
                            case 0 or 1 or 2:
                                world.Change(changes);
                                break;
                            case 3:
                                world.Restart(changes);
                                break;
                            case 4:
                                world.RestartReader(reader);
                                break;
                            case 5 or 6:
                                world.Gossip(reader, nth);
                                break;
                            case 7:
                                world.RequestChanges(reader, nth % 2 == 0 ? null : (reader + 1) % 3);
                                break;
                            case 8:
                                world.DropMessage(nth);
                                break;
                            default:
                                world.Deliver(nth, keep: action == 9);
                                break;
                        }

                        Assert.All(world.Readers, r => Assert.Contains(r.Replica.Digest, world.History));
                    }

                    world.Change(Put(1, 1));
                    Assert.NotEqual(-1, world.Settle());
                    Assert.All(world.Readers, r => Assert.Equal(world.Writer.Digest, r.Replica.Digest));
                    Assert.All(world.Readers, r => Assert.Equal(world.Writer.Content.Items, r.Replica.Content.Items));
                },
                iter: 3_000
            );
    }

    /// <summary>
    /// A reader may learn of a new version, and request it, while the changes are still in flight. The writer must not
    /// resend them.
    /// </summary>
    [Fact]
    public void No_change_is_sent_twice_without_message_loss()
    {
        var step = Gen.Select(Gen.Int[0, 9], Gen.Int[0, 50], Gen.Int[0, 2], AnyChanges);
        step.Array[0, 60]
            .Seeded()
            .Sample(
                steps =>
                {
                    var (world, changeCount) = (new FeedWorld(readers: 3), 0);
                    foreach (var (action, digest, reader, changes) in steps)
                    {
                        switch (action)
                        {
                            case 0 or 1:
                                world.Change(changes);
                                changeCount += changes.Length;
                                break;
                            case 2 or 3:
                                world.Gossip(reader, digest);
                                break;
                            case 4 or 5 or 6:
                                world.RequestChanges(reader, other: null);
                                break;
                            default:
                                world.DeliverNext(reader);
                                break;
                        }
                    }

                    Assert.NotEqual(-1, world.Settle());
                    Assert.All(world.Sent, sent => Assert.Equal(changeCount, sent));
                },
                iter: 3_000
            );
    }

    [Fact]
    public void Reader_that_lost_a_change_detects_the_gap_and_receives_the_change_once()
    {
        var world = new FeedWorld(readers: 1);
        world.Change(Put(1, 1));
        world.DeliverNext(0);
        world.Change(Put(2, 2));
        world.DropMessage(0);
        world.Gossip(0, 1);
        world.RequestChanges(0, other: null);
        Assert.Equal(2, world.Sent[0]);
        world.DeliverNext(0);
        Assert.True(world.Readers[0].HasGap);
        world.RequestChanges(0, other: null);
        world.RequestChanges(0, other: null); // duplicate request while the response is in flight
        Assert.Equal(3, world.Sent[0]);
        Assert.Equal(0, world.Settle());
        Assert.Equal((3, world.Writer.Digest), (world.Sent[0], world.Readers[0].Replica.Digest));
    }

    [Fact]
    public void Lagging_reader_gets_a_delta_and_an_empty_reader_gets_the_full_content()
    {
        var world = new FeedWorld(readers: 2);
        world.Change([.. Enumerable.Range(0, 500).Select(n => Put(n, n))]);
        world.Deliver(0, keep: false);
        var messages = world.Messages;
        world.Change(Put(1, 7));
        world.Change(Drop(2));
        Assert.Equal(messages + 4, world.Messages);
        Assert.Equal<FeedChange[]>(
            [Put(1, 7), Drop(2)],
            [.. world.Writer.GetDeltaSince(world.Readers[0].Replica.Mark).Changes]
        );
        Assert.Equal(
            (0, 499),
            (world.Writer.GetDeltaSince(FeedMark.None).From, world.Writer.GetDeltaSince(FeedMark.None).Changes.Length)
        );
        Assert.Empty(world.Writer.GetDeltaSince(world.Writer.Mark).Changes);
        Assert.Equal(0, world.Writer.GetDeltaSince(new(0, 2)).From);
    }

    [Fact]
    public void Large_delta_is_split_into_messages_and_applied_atomically()
    {
        var world = new FeedWorld(readers: 1);
        (var feed, var delta) = world.Writer.Advance(1, [.. Enumerable.Range(0, 9_000).Select(n => Put(n, n))]);
        var parts = FeedPart.Split(FeedWorld.Id, feed.Digest, delta);
        Assert.Equal(5, parts.Length);
        foreach (var part in parts[..^1])
            Assert.Null(world.Receive(0, part, fromWriter: true));
        Assert.Equal(0, world.Readers[0].Replica.Content.Count);
        Assert.Equal(FeedOutcome.Taken, world.Receive(0, parts[^1], fromWriter: true));
        Assert.Equal(9_000, world.Readers[0].Replica.Content.Count);

        var lost = new FeedWorld(readers: 1);
        foreach (var part in parts.Where(p => p.Number != 2))
            Assert.Null(lost.Receive(0, part, fromWriter: true));
        Assert.Equal(FeedDigest.None, lost.Readers[0].Replica.Digest);
    }

    [Fact]
    public void Messages_are_bounded_in_changes_and_in_bytes()
    {
        var big = Octets.CopyFrom(new byte[9_000]);
        var changes = Enumerable
            .Range(0, 20)
            .Select(n => new FeedChange(Item(n, 0).Key, big))
            .Concat(Enumerable.Range(20, 5_000).Select(n => Put(n, n)));
        var (feed, delta) = Feed.Start(new(1, 0), []).Advance(1, [.. changes]);
        var parts = FeedPart.Split(FeedWorld.Id, feed.Digest, delta);
        Assert.All(parts, p => Assert.InRange(p.Changes.Sum(c => c.Bytes + 8), 0, FeedPart.MaxBytes));
        Assert.All(parts, p => Assert.InRange(p.Changes.Count, 0, FeedPart.MaxChanges));
        Assert.Equal(delta.Changes, parts.SelectMany(p => p.Changes));
    }

    [Fact]
    public void Relayed_data_is_accepted_only_if_it_matches_the_hash_from_its_publisher()
    {
        var world = new FeedWorld(readers: 2);
        world.Change(Put(1, 1), Put(2, 2));
        world.Deliver(1, keep: false);
        var part = FeedPart.Split(
            FeedWorld.Id,
            world.Writer.Digest,
            world.Readers[1].Replica.GetDeltaSince(FeedMark.None)
        )[0];
        Assert.Equal(FeedOutcome.Early, world.Receive(0, part, fromWriter: false));
        world.Gossip(0, 0);
        var another = part with { Digest = part.Digest with { Count = 3 } };
        Assert.Equal(FeedOutcome.Unproven, world.Receive(0, another, fromWriter: false));
        Assert.Equal(
            FeedOutcome.Broken,
            world.Receive(0, part with { Changes = [Put(1, 1), Put(2, 3)] }, fromWriter: false)
        );
        Assert.Equal(FeedOutcome.Broken, world.Receive(0, part with { Changes = [Put(1, 1)] }, fromWriter: false));
        Assert.Equal(FeedDigest.None, world.Readers[0].Replica.Digest);
        Assert.Equal(FeedOutcome.Taken, world.Receive(0, part, fromWriter: false));
        Assert.Equal(world.Writer.Digest, world.Readers[0].Replica.Digest);
        Assert.Equal(FeedOutcome.Old, world.Receive(0, part, fromWriter: true));

        world.Change(Put(3, 3));
        world.Gossip(0, 1);
        Assert.Equal(FeedOutcome.Old, world.Receive(0, part, fromWriter: false));
    }

    /// <summary>
    /// Whichever field a relaying host alters, the reader either reaches the writer's state or ignores the update.
    /// </summary>
    [Fact]
    public void Forged_deltas_never_put_a_reader_in_a_state_that_the_writer_never_had()
    {
        var forge = Gen.Select(Gen.Int[0, 6], Gen.Long[-2, 9], AnyChanges);
        Gen.Select(AnyChanges, AnyChanges, forge.Array[1, 10])
            .Seeded()
            .Sample(
                (first, second, forgeries) =>
                {
                    var world = new FeedWorld(readers: 1);
                    world.Change([.. first, Put(50, 1)]);
                    world.Deliver(0, keep: false);
                    world.Change([.. second, Put(50, 2)]);
                    world.Gossip(0, 1);
                    foreach (var (field, number, changes) in forgeries)
                    {
                        var original = FeedPart.Split(
                            FeedWorld.Id,
                            world.Writer.Digest,
                            world.Writer.GetDeltaSince(number % 2 == 0 ? world.Readers[0].Replica.Mark : FeedMark.None)
                        )[0];
                        world.Receive(0, Forge(original, field, number, changes), fromWriter: false);
                        Assert.Contains(world.Readers[0].Replica.Digest, world.History);
                    }

                    Assert.NotEqual(-1, world.Settle());
                    Assert.Equal(world.Writer.Digest, world.Readers[0].Replica.Digest);
                },
                iter: 3_000
            );
    }

    [Fact]
    public void Reader_discards_replicated_data_that_exceeds_its_item_limit()
    {
        var world = new FeedWorld(readers: 1, limit: 10);
        world.Change([.. Enumerable.Range(0, 11).Select(n => Put(n, n))]);
        world.Deliver(0, keep: false);
        Assert.Equal(0, world.Readers[0].Replica.Content.Count);
        var (feed, delta) = Feed.Start(new(1, 0), [])
            .Advance(1, [.. Enumerable.Range(0, 30_000).Select(n => Put(n, n))]);
        Assert.All(FeedPart.Split(FeedWorld.Id, feed.Digest, delta), p =>
            Assert.Null(world.Receive(0, p, fromWriter: true))
        );
    }

    [Fact]
    public void Conflicting_hashes_for_one_version_resolve_identically_in_either_arrival_order()
    {
        var (one, two) = (Feed.Start(new(1, 1), [Put(1, 1)]).Digest, Feed.Start(new(1, 1), [Put(1, 2)]).Digest);
        var reader = FeedReader.Create(10);
        Assert.Equal(reader.WithDigest(one).WithDigest(two), reader.WithDigest(two).WithDigest(one));
    }

    private static FeedPart Forge(FeedPart original, int field, long number, ImmutableArray<FeedChange> changes) =>
        field switch
        {
            0 => original with { Changes = changes },
            1 => original with { Changes = [.. original.Changes, .. changes] },
            2 => original with { From = number },
            3 => original with { Digest = original.Digest with { Count = (int)number } },
            4 => original with { Digest = original.Digest with { Mark = new(number, 9) } },
            5 => original with
            {
                Digest = original.Digest with { Hash = FeedContent.Empty.With(changes).Hash },
                Changes = changes,
            },
            _ => original with { Number = (int)(number & 3), Count = 1 + (int)(number & 1) },
        };
}
