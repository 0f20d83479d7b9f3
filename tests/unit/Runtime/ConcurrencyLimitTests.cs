using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Tests which requests run, are queued or are refused.</summary>
public class ConcurrencyLimitTests
{
    private readonly FakeTimeProvider _clock = new();
    private readonly ConcurrencyLimit _limit;

    public ConcurrencyLimitTests() =>
        _limit = new("tests", maxConcurrent: 2, maxQueued: 2, maxMemoryFraction: 1) { Clock = _clock };

    [Fact]
    public async Task Excess_requests_queue_in_order_and_are_refused_when_the_queue_is_full()
    {
        Assert.Null(await _limit.Enter(CancellationToken.None));
        Assert.Null(await _limit.Enter(CancellationToken.None));
        var (third, fourth) = (_limit.Enter(CancellationToken.None), _limit.Enter(CancellationToken.None));
        var fifth = await _limit.Enter(CancellationToken.None).WaitAsync(TimeSpan.FromSeconds(5));
        Assert.Equal(RefusalCodes.Busy, fifth?.Code);
        const string Text = "2 tests are in progress on this host, and 2 more are queued. Nothing was changed. Retry";
        Assert.Contains(Text, fifth!.Text, StringComparison.Ordinal);

        Assert.False(third.IsCompleted || fourth.IsCompleted);
        _limit.Release();
        Assert.Null(await third);
        Assert.False(fourth.IsCompleted);
        _limit.Release();
        Assert.Null(await fourth);
        AssertQueueHasRoomForTwo();
    }

    [Fact]
    public async Task Cancelled_request_leaves_the_queue()
    {
        using var gone = new CancellationTokenSource();
        Assert.Null(await _limit.Enter(CancellationToken.None));
        Assert.Null(await _limit.Enter(CancellationToken.None));
        var (third, fourth) = (_limit.Enter(gone.Token), _limit.Enter(CancellationToken.None));
        await gone.CancelAsync();
        Assert.Contains("client disconnected", (await third)?.Text, StringComparison.Ordinal);
        _limit.Release();
        Assert.Null(await fourth);
    }

    [Fact]
    public async Task Queued_request_times_out()
    {
        Assert.Null(await _limit.Enter(CancellationToken.None));
        Assert.Null(await _limit.Enter(CancellationToken.None));
        var third = _limit.Enter(CancellationToken.None);
        _clock.Advance(TimeSpan.FromSeconds(9));
        Assert.False(third.IsCompleted);
        _clock.Advance(TimeSpan.FromSeconds(1));
        Assert.Contains("timed out after 10 s in the queue", (await third)?.Text, StringComparison.Ordinal);
        AssertQueueHasRoomForTwo();
    }

    [Fact]
    public async Task Requests_are_refused_when_memory_is_low()
    {
        var none = new ConcurrencyLimit("lists", 2, 2, maxMemoryFraction: 0);
        Assert.Contains("memory", (await none.Enter(CancellationToken.None))?.Text, StringComparison.Ordinal);
    }

    private void AssertQueueHasRoomForTwo() =>
        Assert.Equal(
            [false, false, true],
            Enumerable.Range(0, 3).Select(_ => _limit.Enter(CancellationToken.None).IsCompleted).ToList()
        );
}
