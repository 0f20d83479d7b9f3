using IpvlanActors.Runtime.EventSourcing;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

public class ActorTaskTests
{
    private readonly ActorTask<int> _first = new();
    private readonly ActorTask<int> _second = new();

    [Fact]
    public void All_awaiters_resume_in_order_before_SetResult_returns()
    {
        var resumed = new List<int>();
        foreach (var offset in (int[])[1, 2, 3])
            _ = Record(offset);
        Assert.Empty(resumed);

        _first.SetResult(10);

        Assert.Equal([11, 12, 13], resumed);

        async ActorTask Record(int offset) => resumed.Add(await _first + offset);
    }

    [Fact]
    public void Values_are_kept_across_several_awaits_and_a_second_result_is_ignored()
    {
        var quotient = Divide();
        _first.SetResult(12);
        _first.SetResult(99);
        Assert.False(quotient.IsCompleted);

        _second.SetResult(4);

        Assert.Equal((12, 3), (_first.GetResult(), quotient.GetResult()));
    }

    [Fact]
    public void Exception_after_an_await_is_thrown_to_the_code_that_completed_the_task()
    {
        var quotient = Divide();
        _first.SetResult(1);

        Assert.Throws<DivideByZeroException>(() => _second.SetResult(0));
        Assert.False(quotient.IsCompleted);
    }

    private async ActorTask<int> Divide() => await _first / await _second;
}
