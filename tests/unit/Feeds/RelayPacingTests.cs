using IpvlanActors.Domain.Feeds;
using Xunit;

namespace IpvlanActors.Tests.Unit.Feeds;

public sealed class RelayPacingTests
{
    private readonly RelayPacing _pacing = new();

    [Theory]
    [InlineData(2, 2, 500, 320)]
    [InlineData(30_000, 2, 500, 320)]
    [InlineData(400, 400, 2000, 2000)]
    public void Only_widespread_slowness_lengthens_the_pause(int slowest, int others, int pause, int endpointPause)
    {
        Stream(slowest, others);

        Assert.Equal(pause, _pacing.Pause.TotalMilliseconds);
        Assert.Equal(endpointPause, _pacing.GetEndpointPause(receivers: 40).TotalMilliseconds);
    }

    [Fact]
    public void Pause_shrinks_when_receivers_recover_and_when_changes_stop()
    {
        Stream(400, 400);

        Stream(2, 2);
        Assert.Equal(500, _pacing.Pause.TotalMilliseconds);
        _pacing.OnSent(TimeSpan.FromSeconds(3));
        Assert.Equal(10, _pacing.Pause.TotalMilliseconds);
    }

    /// <summary>Sends continuous changes to 40 receivers, with response times in milliseconds.</summary>
    private void Stream(int slowest, int others)
    {
        for (var batch = 0; batch < 12; batch++)
        {
            foreach (var time in Enumerable.Repeat(others, 39).Append(slowest))
                _pacing.OnAcknowledged(TimeSpan.FromMilliseconds(time));
            _pacing.OnSent(_pacing.Pause);
        }
    }
}
