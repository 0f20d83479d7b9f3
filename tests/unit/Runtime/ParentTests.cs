using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>
/// Tests two hosts whose parent links differ, appear late, go down, are deleted or are renamed. Only kernel events
/// trigger reconciliation.
/// </summary>
[Trait("run", "ci")]
public sealed class ParentTests : IAsyncLifetime
{
    private readonly ClusterHost _one;
    private readonly ClusterHost _two;

    public ParentTests()
    {
        var (first, second) = (FreePort.Next(), FreePort.Next());
        _one = new("h1", "10.0.0.1", first, first);
        _two = new("h2", "10.0.0.2", second, first);
    }

    public async Task InitializeAsync()
    {
        await _one.Start();
        await _two.Start();
        await Eventually.True(() => _two.ReadModels.Catalogue.Current.Hosts.Count == 2, "both hosts are registered");
    }

    public async Task DisposeAsync()
    {
        await _two.DisposeAsync();
        await _one.DisposeAsync();
    }

    [Fact]
    public async Task Host_waits_for_a_missing_parent_and_then_installs_routes_through_it()
    {
        var network = await Create(("parent", "eth0"), ("parent@h2", "ens5"));
        await Eventually.True(
            () => _two.ReadModels.AttachFailures.Current.ContainsKey(network),
            "h2 reports the attach failure"
        );
        var reason = _two.ReadModels.AttachFailures.Current[network];
        Assert.Equal(RefusalCodes.ParentMissing, reason.Code);
        Assert.Contains("ens5", reason.Text, StringComparison.Ordinal);
        _two.Kernel.AddSandbox("/run/netns/c0");
        var refused = Assert.IsType<Refused>(await _two.Ask(TestNode.BuildJoin("web", "c0")));
        Assert.Equal(RefusalCodes.NetworkDegraded, Assert.Single(refused.Reasons).Code);
        var here = await _one.Join("web", "c1");

        _two.Kernel.AddLink("ens5", "10.0.0.3/24");

        await Eventually.True(
            () => _two.View.Networks.ContainsKey(network) && _two.ReadModels.AttachFailures.Current.IsEmpty,
            "h2 has attached the network"
        );
        var there = await _two.Join("web", "c2");
        await WaitUntilKernelHas(_two, $"{here} via 10.0.0.1 dev ens5");
        await WaitUntilKernelHas(_one, $"{there} via 10.0.0.3 dev eth0");
    }

    [Fact]
    public async Task Routes_are_withdrawn_while_the_parent_is_down_or_missing()
    {
        var network = await Create(("parent", "eth0"));
        await Eventually.True(() => _two.View.Networks.ContainsKey(network), "h2 has attached the network");
        var there = await _two.Join("web", "c2");
        await WaitUntilKernelHas(_one, $"{there} via 10.0.0.2 dev eth0");

        _two.Kernel.SetLink("eth0", up: false);
        await WaitUntilKernelLacks(_one, "via 10.0.0.2");
        Assert.Contains("eth0 is down", Problem(_two, network), StringComparison.Ordinal);
        _two.Kernel.SetLink("eth0", up: true);
        await WaitUntilKernelHas(_one, $"{there} via 10.0.0.2 dev eth0");
        await WaitUntilHealthy(network);

        _two.Kernel.RenameLink("eth0", "lan0");
        await WaitUntilKernelLacks(_one, "via 10.0.0.2");
        Assert.Contains("eth0 is missing", Problem(_two, network), StringComparison.Ordinal);
        _two.Kernel.RenameLink("lan0", "eth0");
        await WaitUntilKernelHas(_one, $"{there} via 10.0.0.2 dev eth0");
        await WaitUntilHealthy(network);

        _two.Kernel.RemoveLink("eth0");
        await WaitUntilKernelLacks(_one, "via 10.0.0.2");
        Assert.Single(_two.View.Endpoints); // the endpoint is kept until the parent returns
        _two.Kernel.AddLink("eth0", "10.0.0.2/24");
        await WaitUntilKernelHas(_one, $"{there} via 10.0.0.2 dev eth0");
        await WaitUntilKernelHas(_two, "type ipvlan");
        await WaitUntilHealthy(network);
    }

    [Fact]
    public async Task Parent_address_change_is_advertised_immediately()
    {
        await Create(("parent", "eth0"));
        await Eventually.True(() => !_two.View.Networks.IsEmpty, "h2 has attached the network");
        var there = await _two.Join("web", "c2");
        await WaitUntilKernelHas(_one, $"{there} via 10.0.0.2 dev eth0");
        _two.Kernel.AddAddress("eth0", "10.0.0.9/24");
        _two.Kernel.RemoveAddress("eth0", "10.0.0.2/24");
        await WaitUntilKernelHas(_one, $"{there} via 10.0.0.9 dev eth0");
    }

    private async Task<NetworkId> Create(params (string Key, string Value)[] parents) =>
        Assert
            .IsType<NetworkReply>(
                await _one.Ask(TestNode.BuildCreate("web", "10.1.0.0/16", [("ipvlan_mode", "l3"), .. parents]))
            )
            .Network;

    private static string Problem(ClusterHost host, NetworkId network) =>
        Assert.Single(host.ReadModels.Kernel.Current.Problems, p => p.Networks.Contains(network)).Text;

    private Task WaitUntilHealthy(NetworkId network) =>
        Eventually.True(
            () => !_two.ReadModels.Kernel.Current.Problems.Any(p => p.Networks.Contains(network)),
            "the network's problems clear"
        );

    private static Task WaitUntilKernelHas(ClusterHost host, string text) =>
        Eventually.True(
            () => host.Kernel.ToString().Contains(text, StringComparison.Ordinal),
            $"'{text}' in\n{host.Kernel}"
        );

    private static Task WaitUntilKernelLacks(ClusterHost host, string text) =>
        Eventually.True(() => !host.Kernel.ToString().Contains(text, StringComparison.Ordinal), $"'{text}' is gone");
}
