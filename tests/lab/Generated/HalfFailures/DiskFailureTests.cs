using IpvlanActors.Tests.Lab.Kernel;
using Xunit;

namespace IpvlanActors.Tests.Lab.Generated.HalfFailures;

[Trait("run", "by name")]
public sealed class DiskFailureTests : HalfFailureTestBase
{
    [KernelFact]
    public Task Leader_restarts_while_the_disk_of_a_follower_hangs() =>
        Run("hung follower", "3 Load: Stall F1; Check; Restart L; Check");

    [KernelFact]
    public Task Leader_loses_power_while_all_disks_are_slow() => Run("slow disks", "3: Slow * 1000; PowerOff L; Check");

    [KernelFact]
    public Task Leader_with_a_slow_disk_hands_over() => Run("slow leader", "3: Slow L 4000; Check");

    [KernelFact]
    public Task Voter_restarts_on_a_full_disk() => Run("full disk", "3: Fill F1; Restart F1 1; Restart F1 2; Check");

    [KernelFact]
    public Task Disk_of_the_leader_hangs_in_a_cluster_with_agents() => Run("hung leader", "8: Stall L; Check");
}
