using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using Xunit;

namespace IpvlanActors.Tests.Lab.Kernel;

/// <summary>
/// Verifies that links keep their ownership alias when a container runtime moves them between namespaces.
/// </summary>
[Collection("kernel")]
public sealed class RuntimeLinkKernelTests : IDisposable
{
    private readonly KernelHost _host = new();

    public void Dispose() => _host.Dispose();

    [KernelFact(Needs.Ipvlan)]
    public void Link_for_a_container_runtime_is_created_down_and_keeps_its_alias_in_another_namespace()
    {
        var slave = new RuntimeLink(
            KernelHost.Network,
            EndpointId.Parse(new('e', 32)),
            KernelHost.Eth0,
            new LinkType.Ipvlan(IpvlanMode.L3, IpvlanFlag.Bridge),
            1400
        );
        _host.ApplyChecked(new CreateRuntimeLink(slave));
        Assert.Null(_host.Apply(new CreateRuntimeLink(slave))?.Text); // Creation is idempotent.
        var created = Assert.Single(_host.Kernel.Observe([]).Links, l => l.Kind == "ipvlan");
        Assert.Equal(
            (slave.Name, slave.Alias, 1400, false, IpvlanMode.L3),
            (created.Name, created.Alias, created.Mtu, created.Up, created.Mode!.Value)
        );

        var sandbox = _host.AddSandbox("c1");
        _host.Ip($"link set {slave.Name} netns {KernelText.GetNamespaceName(sandbox)}");
        _host.Ip($"link set {slave.Name} name eth0", sandbox);
        Assert.Equal(slave.Alias, Assert.Single(_host.Kernel.Observe([sandbox]).Sandboxes[0].Slaves).Link.Alias);
        Assert.Equal(FaultClass.NotFound, _host.Apply(new DeleteLink(slave.Name, slave.Alias))!.Class);
        _host.ApplyChecked(new UnplugSlave(slave.Network, slave.Endpoint, sandbox));
        Assert.Empty(_host.GetLinkNames(sandbox));
    }

    [KernelFact(Needs.Ipvlan)]
    public void Failure_to_create_a_link_for_a_container_runtime_leaves_no_link_behind()
    {
        var slave = new RuntimeLink(
            KernelHost.Network,
            EndpointId.Parse(new('e', 32)),
            LinkName.Parse("nope"),
            new LinkType.Ipvlan(IpvlanMode.L2, IpvlanFlag.Bridge),
            null
        );
        Assert.Equal(FaultClass.NotFound, _host.Apply(new CreateRuntimeLink(slave))!.Class);
        Assert.Equal(
            FaultClass.Invalid,
            _host.Apply(new CreateRuntimeLink(slave with { Parent = LinkName.Parse("lo") }))!.Class
        );
        Assert.Equal(["eth0", "peer0"], _host.GetLinkNames());
    }
}
