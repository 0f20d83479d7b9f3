using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Health;
using IpvlanActors.Runtime.Watching;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Nat;

/// <summary>Tests the NAT state of a node after a container or the nftables table is lost.</summary>
public sealed class NatRecoveryTests : IAsyncLifetime
{
    private readonly TestHost _host = new();
    private TestNode _node = null!;

    public async Task InitializeAsync()
    {
        _node = await _host.Start();
        await _node.Create("web", "10.9.0.0/24", ("parent", "eth0"), ("nat", "on"));
        _host.Container("a");
        await _node.AssertSuccess<EndpointReply>(TestNode.BuildJoin("web", "a", "a") with { Publish = ["53:53/udp"] });
    }

    public Task DisposeAsync() => _host.DisposeAsync().AsTask();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Ports_and_conntrack_entries_are_removed_when_a_container_ends_without_leaving(bool isNodeRunning)
    {
        if (!isNodeRunning)
            await _host.Stop();
        _host.EndContainer("a");
        if (!isNodeRunning)
            _node = await _host.Start();
        await _node.Reconcile();

        await Eventually.True(() => _node.View.Endpoints.Count == 0, "the endpoint is removed");
        Assert.Empty(_host.Kernel.Nat!.Forwards);
        Assert.Contains("conntrack -D (10.9.0.2)", _host.Kernel.Log);
    }

    [Fact]
    public async Task Health_reports_an_error_while_the_table_cannot_be_restored()
    {
        _node.KernelGate.BeforeApply = ops =>
        {
            if (ops.Any(op => op is SetNat))
                _host.Kernel.FailNext(op => op is SetNat, new(FaultClass.Unsupported, 0, "no nft"));
        };
        _host.Kernel.FlushRuleset();
        await _node.Reconcile();
        Assert.Contains(NetworkConditions.Evaluate(_node.Context.ReadModels), IsAboutNft);
        var network = _node.View.Networks.Keys.Single();
        Assert.Equal(("degraded", "no nft"), StateItems.GetNetworkState(network, _node.Context.ReadModels));

        _node.KernelGate.BeforeApply = _ => { };
        await _node.Reconcile();
        Assert.Single(_host.Kernel.Nat!.Forwards);
        Assert.DoesNotContain(NetworkConditions.Evaluate(_node.Context.ReadModels), IsAboutNft);

        static bool IsAboutNft(HealthCondition condition) =>
            condition == HealthCondition.Error(HealthCodes.KernelRefused, "kernel operation failed: no nft");
    }
}
