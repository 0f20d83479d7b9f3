using IpvlanActors.Client.Remoting;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace IpvlanActors.Tests.Unit.Remoting;

public sealed class ReconnectBackoffTests
{
    [Fact]
    public void Delay_doubles_with_jitter_up_to_the_limit_and_restarts_after_a_reset()
    {
        var (clock, limit) = (new FakeTimeProvider(), TimeSpan.FromSeconds(1));
        var backoff = new ReconnectBackoff(clock, new(1));
        var delays = new HashSet<TimeSpan>();
        int[] ceilings = [200, 400, 800, 1000, 1000, 1000];
        foreach (var ceiling in ceilings)
        {
            Assert.Equal(TimeSpan.Zero, backoff.GetNextAttempt().Delay);
            backoff.RecordFailure(limit);
            var delay = backoff.GetNextAttempt().Delay;
            Assert.InRange(delay.TotalMilliseconds, ceiling / 2, ceiling);
            Assert.True(delays.Add(delay));
            clock.Advance(delay);
        }

        backoff.Reset();
        backoff.RecordFailure(limit);
        Assert.InRange(backoff.GetNextAttempt().Delay.TotalMilliseconds, 100, 200);
    }
}
