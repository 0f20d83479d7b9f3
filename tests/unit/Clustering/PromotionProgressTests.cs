using IpvlanActors.Domain.Clustering;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clustering;

public sealed class PromotionProgressTests
{
    [Fact]
    public void Leader_succeeds_only_with_a_confirmation_and_is_forced_once_it_has_stepped_down()
    {
        var deposed = new PromotionView { HasJoined = true, HasVoters = true };
        var leading = deposed with { HasRegistry = true, IsRegistryHere = true, ReachesMostVoters = true };
        var now = TimeSpan.FromSeconds(3);

        var asking = new PromotionProgress().Advance(leading, TimeSpan.Zero);

        Assert.False(asking.HasEnded);
        Assert.Equal(PromotionPhase.HandedOver, asking.Advance(leading with { IsConfirmed = true }, now).Phase);
        Assert.Equal(PromotionPhase.Forcing, asking.Advance(deposed, now).Phase);
    }

    [Fact]
    public void Overtaken_promotion_waits_until_the_announced_voters_are_journaled_and_then_asks_them()
    {
        var joined = new PromotionView { HasJoined = true, HasRegistry = true };
        var rejoining = new PromotionProgress().Advance(joined, TimeSpan.Zero).OnForced();
        var (overtaken, now) = (
            joined with
            {
                IsSuperseded = true,
                HasAnnouncedVoters = true,
            },
            TimeSpan.FromSeconds(3)
        );

        var waiting = rejoining.Advance(overtaken, now);

        Assert.False(waiting.HasEnded);
        Assert.True(waiting.Advance(overtaken with { HasVoters = true }, now).IsAskingVoters);
        Assert.Equal(
            PromotionPhase.TimedOut,
            waiting.Advance(overtaken with { HasVoters = true }, PromotionProgress.Timeout).Phase
        );
    }
}
