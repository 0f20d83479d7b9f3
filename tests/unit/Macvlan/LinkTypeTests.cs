using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Macvlan;

/// <summary>Tests the commands whose result depends on the type of a network's links, in the fake kernel.</summary>
public sealed class LinkTypeTests : IAsyncLifetime
{
    private static readonly KernelFeatures WithoutIpvlan = new("no ipvlan", null, null, null);
    private static readonly KernelFeatures WithoutMacvlan = new(null, "no macvlan", null, null);
    private readonly TestHost _host = new();
    private TestNode _node = null!;

    public async Task InitializeAsync() => _node = await _host.Start();

    public Task DisposeAsync() => _host.DisposeAsync().AsTask();

    [Theory]
    [InlineData("ipvlan", "Another ipvlan link on the parent has it")]
    [InlineData("macvlan", "MAC address already in use")]
    public async Task Repair_names_the_kind_of_address_that_is_in_use(string link, string expected)
    {
        await _node.Create("lan", "10.9.0.0/24", ("parent", "eth0"), ("link", link));
        var container = _host.Container("a");
        await _node.AssertSuccess<EndpointReply>(new JoinEndpointCommand("lan", container, "a", null, null, "eth0"));
        _host.Kernel.SetSandboxLink("/run/netns/a", "eth0", up: false);
        _host.Kernel.FailNext(op => op is RepairSlave, Errno.Fault(Errno.EADDRINUSE, "ip link set eth0 up"));

        var refusal = await _node.AssertRefused(new RepairEndpointCommand("a"));

        Assert.Contains(expected, refusal.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task MAC_address_is_unique_within_a_NAT_network_only()
    {
        const string Mac = "02:aa:00:00:00:01";
        await _node.Create("shop", "10.7.0.0/24", ("parent", "eth0"), ("nat", "on"));
        await _node.Create("blog", "10.8.0.0/24", ("parent", "eth0"), ("nat", "on"));
        await _node.Create("lan", "10.9.0.0/24", ("parent", "eth0"), ("link", "macvlan"));
        var derived = (await _node.AssertSuccess<EndpointReply>(Join("shop", "a", null))).Mac;

        foreach (var network in new[] { "shop", "lan", "blog" })
            Assert.Equal(Mac, (await _node.AssertSuccess<EndpointReply>(Join(network, network, Mac))).Mac);

        Assert.Equal(RefusalCodes.AddressInUse, (await _node.AssertRefused(Join("shop", "b", Mac))).Code);
        Assert.Contains(
            "in use by endpoint a ",
            (await _node.AssertRefused(Join("shop", "c", derived))).Text,
            StringComparison.Ordinal
        );

        JoinEndpointCommand Join(string network, string name, string? mac) =>
            new(network, _host.Container(name), name, null, null, "eth0") { Spec = new() { Mac = mac } };
    }

    [Fact]
    public async Task Network_check_probes_the_kernel_only_while_the_link_type_is_missing()
    {
        await _node.Create("lan", "10.9.0.0/24", ("parent", "eth0"), ("link", "macvlan"));
        var check = new CheckNetworkCommand("lan", null);
        _host.Kernel.Features = WithoutMacvlan;
        Assert.Equal(RefusalCodes.KernelLacks, (await _node.AssertRefused(check)).Code);

        _host.Kernel.Features = WithoutIpvlan;
        await _node.AssertSuccess<NetworkReply>(check);

        _host.Kernel.Features = WithoutMacvlan; // Another probe would refuse the check.
        await _node.AssertSuccess<NetworkReply>(check);
    }
}
