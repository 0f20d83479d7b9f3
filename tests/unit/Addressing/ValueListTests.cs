using System.Collections.Immutable;
using IpvlanActors.Domain.Addressing;
using Xunit;

namespace IpvlanActors.Tests.Unit.Addressing;

public sealed class ValueListTests
{
    [Fact]
    public void Records_are_equal_when_their_lists_have_equal_items_in_the_same_order()
    {
        var record = new Row(["a", "b"]);
        var copy = new Row(ImmutableArray.Create("a", "b"));

        Assert.True(record == copy);
        Assert.Equal(record.GetHashCode(), copy.GetHashCode());
        Assert.False(record == new Row(["b", "a"]));
        Assert.False(record == new Row(["a"]));
    }

    [Fact]
    public void Default_list_and_default_array_are_empty_lists()
    {
        Assert.True(new Row(default) == new Row([]));
        Assert.Empty(new Row(default).Names);
        Assert.Empty(new Row(default(ImmutableArray<string>)).Names);
    }

    [Fact]
    public void Comparing_and_enumerating_allocate_nothing()
    {
        ValueList<int> first = [1, 2, 3];
        ValueList<int> second = [1, 2, 3];
        Use();

        var before = GC.GetAllocatedBytesForCurrentThread();
        var sum = Use();

        Assert.Equal(before, GC.GetAllocatedBytesForCurrentThread());
        Assert.Equal(6, sum);

        int Use()
        {
            var total = 0;
            foreach (var item in first)
                total += item;
            return first == second && first.Contains(2) && first.Any(n => n > 2) ? total : 0;
        }
    }

    private sealed record Row(ValueList<string> Names);
}
