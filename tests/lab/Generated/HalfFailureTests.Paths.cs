using IpvlanActors.Tests.Lab.Kernel;

namespace IpvlanActors.Tests.Lab.Generated;

public partial class HalfFailureTests
{
    [KernelFact]
    public Task Leader_loses_a_path_and_then_its_power() =>
        Run("two steps", "3 Load: Split L F1; Wait 12; Check; PowerOff L; Check");
}
