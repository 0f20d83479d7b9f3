using IpvlanActors.Tests.Lab.Kernel;
using Xunit;

namespace IpvlanActors.Tests.Lab.Generated.HalfFailures;

[Trait("run", "by name")]
public sealed class PathFailureTests : HalfFailureTestBase
{
    [KernelFact]
    public Task Leader_loses_a_path_and_then_its_power() =>
        Run("two steps", "3: Split L F1; Wait 10; Check; PowerOff L; Check");

    [KernelFact]
    public Task Agent_works_without_a_path_to_the_leader_and_two_voters_re_form_the_cluster() =>
        Run("nine hosts", "9: BlackHole L F8; SplitDaemons L F7; Wait 5; Check; Heal; PowerOff *; Start F1 F2; Check");

    [KernelFact]
    public Task Hosts_agree_and_keep_a_retirement_after_a_promotion_during_a_split() =>
        Run("promotion in a split", "9: Secede F3 F7 F4 1");
}
