using IpvlanActors.Domain.Clustering;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clustering;

public sealed class PeerPathTests
{
    private static readonly PeerPath Stalled = PeerPath.Direct.Observe(isStalled: true, At(0));
    private static readonly PeerPath Detoured = Stalled.OnProbed(isOpen: false, "m", At(2)).Next;

    [Fact]
    public void Brief_loss_causes_no_question()
    {
        Assert.False(Stalled.IsQuestionDue(At(0.9)));
        Assert.True(Stalled.IsQuestionDue(At(1)));
        Assert.True(Stalled.Observe(isStalled: false, At(0.5)).IsSettled);
    }

    [Fact]
    public void Member_must_have_reached_the_peer_since_the_stall_began() =>
        Assert.Equal((At(1.5), At(3)), (Stalled.GetSilence(At(1.5)), Stalled.GetSilence(At(100))));

    [Fact]
    public void Questions_about_a_dead_peer_become_rare()
    {
        var asked = Stalled.OnAsked(At(600));

        Assert.Equal((false, true), (asked.IsQuestionDue(At(603)), asked.IsQuestionDue(At(604))));
    }

    [Fact]
    public void Detour_needs_a_failed_direct_attempt_while_the_stall_lasts()
    {
        var recovered = Stalled.Observe(isStalled: false, At(1.5)).OnProbed(isOpen: false, "m", At(2));
        var repaired = Stalled.OnProbed(isOpen: true, "m", At(2));

        Assert.Equal("m", Detoured.Via);
        Assert.Equal((null, false), (recovered.Next.Via, recovered.Reconnects));
        Assert.Equal((null, true), (repaired.Next.Via, repaired.Reconnects));
    }

    [Fact]
    public void Detour_ends_when_the_direct_path_opens()
    {
        Assert.Equal((false, true), (Detoured.IsProbeDue(At(3)), Detoured.IsProbeDue(At(4))));
        Assert.Equal("m", Detoured.OnProbed(isOpen: false, null, At(5)).Next.Via);
        Assert.Null(Detoured.OnProbed(isOpen: true, null, At(5)).Next.Via);
    }

    [Theory]
    [InlineData("m", false, "m")]
    [InlineData("other", false, null)]
    [InlineData("m", true, null)]
    public void Detour_lasts_while_its_member_confirms_it_and_it_carries_data(string from, bool isStalled, string? via)
    {
        var path = Detoured.Observe(isStalled, At(2)).OnConfirmed(from, At(6)).Observe(isStalled, At(7));

        Assert.Equal((via, via is null), (path.Via, path.NeedsDetour(At(7))));
    }

    private static TimeSpan At(double seconds) => TimeSpan.FromSeconds(seconds);
}
