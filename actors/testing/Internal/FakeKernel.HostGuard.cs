using IpvlanActors.Domain.HostGuard;
using IpvlanActors.Domain.Kernel;

namespace IpvlanActors.Testing.Internal;

public sealed partial class FakeKernel
{
    /// <summary>The installed table, which has no subnets if there is none.</summary>
    public SetHostGuard HostGuard { get; private set; } = new([]);

    public bool IsInstalled(SetHostGuard guard) => guard == HostGuard;

    private KernelFault? Set(SetHostGuard op)
    {
        HostGuard = op;
        return null;
    }
}
