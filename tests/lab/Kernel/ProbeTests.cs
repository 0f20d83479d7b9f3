using Xunit;

namespace IpvlanActors.Tests.Lab.Kernel;

[Collection("kernel")]
public sealed class ProbeTests : IDisposable
{
    private readonly KernelHost _host = new();

    public void Dispose() => _host.Dispose();

    [MissingModuleFact]
    public void Probe_suggests_modprobe_for_each_missing_module()
    {
        var features = _host.Kernel.Probe();
        Assert.NotEmpty(features.Problems);
        Assert.All(features.Problems, p => Assert.Contains("modprobe", p, StringComparison.Ordinal));
    }

    [KernelFact(Needs.Ipvlan | Needs.Vlan | Needs.Dummy)]
    public void Probe_passes_when_all_modules_exist() => Assert.Empty(_host.Kernel.Probe().Problems);

    [KernelFact]
    public void Kernel_feature_probe_leaks_no_links()
    {
        _host.Kernel.Probe();
        Assert.Equal(["eth0", "peer0"], _host.GetLinkNames());
    }

    private sealed class MissingModuleFactAttribute : FactAttribute
    {
        public MissingModuleFactAttribute() =>
            Skip = Requires.GetSkipReason(Needs.Ipvlan | Needs.Vlan | Needs.Dummy) is null
                ? "needs a kernel that lacks ipvlan, 802.1q or dummy links"
                : Requires.GetSkipReason(Needs.Root);
    }
}
