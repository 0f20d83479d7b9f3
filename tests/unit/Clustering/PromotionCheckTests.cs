using IpvlanActors.Domain.Clustering;
using Xunit;

namespace IpvlanActors.Tests.Unit.Clustering;

public sealed class PromotionCheckTests
{
    private static readonly PromotionCheck Planned = new() { KnowsCluster = true, IsPlanned = true };

    [Fact]
    public void Refusals_name_the_cause_or_the_fix()
    {
        Refuses(Planned with { KnowsCluster = false }, "host list");
        Refuses(Planned with { IsShared = true }, "ipvland.cluster.registry = true");
        Refuses(Planned with { IsShared = true, HasDatabase = true, IsPlanned = false }, "fails over automatically");
    }

    [Fact]
    public void Unreachable_host_blocks_a_registry_move_unless_the_move_is_unplanned_or_the_database_is_shared()
    {
        var check = Planned with { Missing = ["h3"] };
        Refuses(check, "these hosts are unreachable: h3");
        Assert.Null((check with { IsPlanned = false }).Evaluate());
        Assert.Null((check with { IsShared = true, HasDatabase = true }).Evaluate());
    }

    private static void Refuses(PromotionCheck check, string text) =>
        Assert.Contains(text, check.Evaluate()?.Text, StringComparison.Ordinal);
}
