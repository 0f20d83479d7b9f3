using CsCheck;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Listings;
using IpvlanActors.Runtime.Watching;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Watching;

public class StateTableTests
{
    private static readonly NetworkId Network = NetworkId.From(new Guid(1, 2, 3, new byte[8]));
    private static readonly HostId Host = new(Guid.Empty);

    /// <summary>The result must not depend on the updates, the polling schedule or the page size.</summary>
    [Fact]
    public void Client_that_polls_for_changes_converges_to_the_current_state() =>
        Gen.Select(
                // Each state is a set of blocks, each in one of three variants.
                Gen.Select(Gen.Int[1, 12], Gen.Int[0, 2]).Array[0, 10].Array[1, 12],
                Gen.Bool.Array[1, 40], // whether the client polls after each step
                Gen.Int[1, 4], // page size
                Gen.Int[0, 3]
            ) // number of deletion records retained
            .Seeded()
            .Sample(
                (states, polls, limit, maxTombstones) =>
                {
                    var table = new StateTable(7, maxTombstones);
                    var (replica, mark) = (new Dictionary<string, StateItem>(), (StateMark?)null);
                    var last = new Dictionary<string, StateItem>();
                    for (var n = 0; n < states.Length; n++)
                    {
                        last = states[n]
                            .Select(s => Block(s.Item1, s.Item2))
                            .DistinctBy(b => b.Key)
                            .ToDictionary(b => b.Key, b => b);
                        table.ReplaceAll(StateItemKind.Block, last);
                        if (polls[n % polls.Length])
                            mark = Poll(table, mark, limit, replica).Mark;
                    }

                    StateDelta delta;
                    var requests = 0;
                    do
                    {
                        delta = Poll(table, mark, limit, replica);
                        mark = delta.Mark;
                        Assert.True(requests++ < 100, "paging did not finish within 100 requests");
                    } while (delta.More);
                    Assert.Equal(
                        last.Values.OrderBy(b => b.Key, StringComparer.Ordinal),
                        replica.Values.OrderBy(b => b.Key, StringComparer.Ordinal)
                    );
                },
                iter: 3000
            );

    [Fact]
    public void Unchanged_items_are_not_sent_again()
    {
        var table = new StateTable(7);
        table.ReplaceAll(StateItemKind.Block, ByKey(Block(1, 0), Block(2, 0)));
        var mark = table.GetChangesSince(null, 10, _ => true).Mark;
        table.ReplaceAll(StateItemKind.Block, ByKey(Block(1, 0), Block(2, 1)));
        var delta = table.GetChangesSince(mark, 10, _ => true);
        Assert.Equal(Block(2, 1), Assert.Single(delta.Changes).Value);
        Assert.False(delta.Reset);
        Assert.Empty(table.GetChangesSince(delta.Mark, 10, _ => true).Changes);
    }

    [Fact]
    public void State_cursor_from_another_table_instance_or_from_the_future_causes_a_reset()
    {
        var table = new StateTable(7);
        table.ReplaceAll(StateItemKind.Block, ByKey(Block(1, 0)));
        Assert.True(table.GetChangesSince(new(8, 0, 1), 10, _ => true).Reset);
        Assert.True(table.GetChangesSince(new(7, 0, 9), 10, _ => true).Reset);
        Assert.False(table.GetChangesSince(new(7, 0, 1), 10, _ => true).Reset);
    }

    [Fact]
    public void State_and_event_cursors_round_trip_through_text_and_malformed_cursors_are_rejected()
    {
        Assert.True(StateMark.TryParse(new StateMark(0xFEDC, 3, 9).ToString(), out var mark));
        Assert.Equal(new StateMark(0xFEDC, 3, 9), mark);
        Assert.True(Cursor.TryParse(new Cursor(12, 0xAB).ToString(), out var cursor));
        Assert.Equal(new Cursor(12, 0xAB), cursor);
        Assert.True(Cursor.TryParse("12", out cursor));
        Assert.Equal(new Cursor(12, null), cursor);
        foreach (
            var invalid in (string[])["", "-1", "x", "12-", "12-zz", "12-000000ab-", "+1", " 1", "99999999999999999999"]
        )
        {
            Assert.False(Cursor.TryParse(invalid, out _), invalid);
        }
    }

    private static StateDelta Poll(StateTable table, StateMark? mark, int limit, Dictionary<string, StateItem> replica)
    {
        var delta = table.GetChangesSince(mark, limit, _ => true);
        if (delta.Reset)
            replica.Clear();
        Assert.True(delta.Changes.Length <= limit);
        foreach (var change in delta.Changes)
        {
            if (change.Value is null)
                replica.Remove(change.Key);
            else
                replica[change.Key] = change.Value;
        }

        return delta;
    }

    private static Dictionary<string, StateItem> ByKey(params StateItem[] items) => items.ToDictionary(s => s.Key);

    private static StateItem Block(int n, int variant)
    {
        var block = Prefix.Create(Ip.Parse("10.0.0.0").Offset((ulong)(n * 64)), 26);
        return StateItem.From(
            new BlockDetail($"{block}", "h1", $"{Host}", variant, null) { NetworkId = Network.Value }
        );
    }
}
