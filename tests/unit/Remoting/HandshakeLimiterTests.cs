using IpvlanActors.Client.Remoting;
using Xunit;

namespace IpvlanActors.Tests.Unit.Remoting;

[Trait("run", "ci")]
public sealed class HandshakeLimiterTests
{
    private readonly List<MemoryStream> _connections = [];

    [Fact]
    public async Task Source_with_many_stalled_handshakes_displaces_only_its_own()
    {
        var limiter = new HandshakeLimiter(8, TimeSpan.FromHours(1));
        await Enter(limiter, source: 1);
        for (var i = 0; i < 50; i++)
            await Enter(limiter, source: 2);
        await Enter(limiter, source: 3);

        Assert.Equal([0, 45, 46, 47, 48, 49, 50, 51], GetOpen());
    }

    [Fact]
    public async Task Distinct_sources_wait_for_a_free_slot()
    {
        var limiter = new HandshakeLimiter(1, TimeSpan.FromHours(1));
        var first = await Enter(limiter, source: 1);
        var second = Enter(limiter, source: 2);
        Assert.False(second.IsCompleted);

        first.Dispose();
        await second;
        Assert.Equal([0, 1], GetOpen());
    }

    [Fact]
    public async Task Oldest_handshake_is_evicted_after_the_grace_period()
    {
        var limiter = new HandshakeLimiter(2, TimeSpan.FromMilliseconds(20));
        for (var source = 1; source <= 3; source++)
            await Enter(limiter, source);
        Assert.Equal([1, 2], GetOpen());
    }

    private IEnumerable<int> GetOpen() => _connections.Index().Where(c => c.Item.CanRead).Select(c => c.Index);

    private Task<IDisposable> Enter(HandshakeLimiter limiter, long source)
    {
        _connections.Add(new());
        return limiter.Enter(new(source), _connections[^1], default).WaitAsync(RemoteSystem.Timeout);
    }
}
