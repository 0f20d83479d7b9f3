using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Cni;

public sealed partial class PodmanTests
{
    private const string OutageSubnet = """{"subnet":"10.1.0.0/16"}""";
    private const string OutageOptions = """{"parent":"eth0","mode":"l3"}""";

    [Fact]
    public async Task Setup_after_a_power_cut_is_held_but_CNI_status_reports_the_wait()
    {
        var network = await CreateNetwork(OutageSubnet, OutageOptions);
        _cni.Host.Container("c1");
        (await Run(Container(network), "setup", "/run/netns/c1")).Result();
        await _cni.KillNode();
        _cni.Host.EndContainer("c1");
        var boot = new RebootedHost(_cni.Host);
        await _cni.StartNode();
        await boot.Fence(_cni.Node);
        _cni.Host.Container("c2");

        var status = await _cni.GetStatusWarnings(_cni.Conf("1.1.0", ("mode", "l3")));
        var setup = await boot.AssertHeld(Run(Container(network), "setup", "/run/netns/c2"));

        Assert.Contains("this host has rebooted", status, StringComparison.Ordinal);
        Assert.NotNull(setup.Result()["interfaces"]!["eth0"]);
    }

    /// <summary>Podman does not tell plugins about <c>network rm</c>, so they see only a second create.</summary>
    [Theory]
    [InlineData("db_net")]
    [InlineData("shared")]
    public async Task Network_is_created_again_without_the_registry(string clusterName)
    {
        await _cni.Node.Create(clusterName, "10.1.0.0/16", ("parent", "eth0"), ("ipvlan_mode", "l3"));
        await CreateNetwork(OutageSubnet, OutageOptions);
        await _cni.Node.Join(clusterName, _cni.Host.Container("c1"));
        await _cni.KillNode();
        _cni.Host.IsRegistryUnreachable = true;
        await _cni.StartNode();

        var network = await CreateNetwork(OutageSubnet, OutageOptions);

        _cni.Host.Container("c2");
        Assert.NotNull((await Run(Container(network), "setup", "/run/netns/c2")).Result()["interfaces"]!["eth0"]);
    }
}
