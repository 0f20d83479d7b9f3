using Akka.Actor;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Endpoints;
using IpvlanActors.Domain.Registry;
using IpvlanActors.Runtime;
using IpvlanActors.Runtime.Clustering.Protocol;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Kills a node at each crash point and restarts it with the same journal and kernel.</summary>
public sealed class CrashTests : IAsyncLifetime
{
    private const string Subnet = "10.1.0.0/24";
    private readonly TestHost _host = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _host.DisposeAsync().AsTask();

    [Theory]
    [InlineData("network-create.reserved")]
    [InlineData("network-create.created")]
    [InlineData("network-create.attached")]
    [InlineData("network-create.linked")]
    public async Task Network_creation_is_atomic_across_a_crash(string point)
    {
        var create = TestNode.BuildCreate("web", Subnet, ("parent", "eth0.10"), ("ipvlan_mode", "l3"));
        var node = await CrashAndRestart(await _host.Start(), point, create);

        // Either the name is still free, or the network exists and is fully usable.
        if (await node.Ask(create) is Refused refused)
            Assert.Equal("network-exists", Assert.Single(refused.Reasons).Code);
        await node.Join("web", _host.Container("c1"));
        await node.WaitUntilConsistent();
    }

    [Theory]
    [InlineData("block-claim.journaled")]
    [InlineData("endpoint-join.granted")]
    [InlineData("endpoint-join.allocated")]
    [InlineData("endpoint-join.journaled")]
    [InlineData("endpoint-join.plugged")]
    public async Task Join_is_atomic_across_a_crash_and_succeeds_on_retry(string point)
    {
        var first = await _host.Start();
        await first.Create("web", Subnet, ("parent", "eth0"), ("ipvlan_mode", "l3"));
        var join = TestNode.BuildJoin("web", _host.Container("c1"));

        var node = await CrashAndRestart(first, point, join);

        var endpoint = Assert.IsType<EndpointReply>(await node.Ask(join)).Endpoint;
        Assert.Equal("10.1.0.2/24", Assert.Single(endpoint.Addresses).ToString());
        await node.WaitUntilConsistent();
        Assert.Single(node.View.Endpoints);
    }

    [Theory]
    [InlineData("endpoint-leave.unplugged", false)]
    [InlineData("endpoint-leave.unplugged", true)]
    [InlineData("endpoint-rm.journaled", true)]
    [InlineData("endpoint-rm.released", true)]
    public async Task Endpoint_leave_or_removal_completes_on_retry_after_a_crash(string point, bool isRemoval)
    {
        var first = await _host.Start();
        await first.Create("web", Subnet, ("parent", "eth0"), ("ipvlan_mode", "l3"));
        await first.Join("web", _host.Container("c1"));
        INodeCommand command = isRemoval ? new RemoveEndpointCommand("c1") : new LeaveEndpointCommand("c1");

        var node = await CrashAndRestart(first, point, command);

        if (await node.Ask(command) is Refused refused)
            Assert.Equal("endpoint-unknown", Assert.Single(refused.Reasons).Code);
        await node.WaitUntilConsistent();
        Assert.DoesNotContain("ipvlan", _host.Kernel.ToString(), StringComparison.Ordinal);
        Assert.Equal(isRemoval ? 0 : 1, node.View.Endpoints.Count);
        Assert.Equal(
            "10.1.0.2/24",
            Assert.Single((await node.Join("web", _host.Container("c2"), "c1")).Addresses).ToString()
        );
    }

    [Theory]
    [InlineData("network-rm.surrendered")]
    [InlineData("network-rm.removed")]
    [InlineData("network-rm.freed")]
    [InlineData("network-rm.detached")]
    [InlineData("network-rm.unlinked")]
    public async Task Network_removal_completes_on_retry_after_a_crash(string point)
    {
        var first = await _host.Start();
        var before = _host.Kernel.ToString();
        await first.Create("web", Subnet, ("parent", "eth0.10"), ("ipvlan_mode", "l3"));
        await first.Join("web", _host.Container("c1"));
        await first.Ask(new RemoveEndpointCommand("c1"));
        _host.EndContainer("c1");

        var node = await CrashAndRestart(first, point, new RemoveNetworkCommand("web"));

        if (await node.Ask(new RemoveNetworkCommand("web")) is Refused refused)
            Assert.Equal("network-unknown", Assert.Single(refused.Reasons).Code);
        await node.WaitUntilConsistent();
        Assert.Equal(before, _host.Kernel.ToString());
        Assert.Empty((await node.Catalogue()).Networks);
        await node.Create("web", Subnet, ("parent", "eth0.10"), ("ipvlan_mode", "l3"));
    }

    [Theory]
    [InlineData("cluster-leave.surrendered")]
    [InlineData("host-forget.journaled")]
    [InlineData("host-forget.taken")]
    public async Task Host_is_usable_after_crashing_while_leaving_the_cluster(string point)
    {
        var first = await _host.Start();
        await first.Create("web", Subnet, ("parent", "eth0"), ("ipvlan_mode", "l3"));
        await first.Join("web", _host.Container("c1"));
        await first.Ask(new RemoveEndpointCommand("c1"));

        var node = await CrashAndRestart(first, point, new LeaveClusterCommand());

        Assert.Equal(
            "10.1.0.2/24",
            Assert.Single((await node.Join("web", _host.Container("c2"))).Addresses).ToString()
        );
        await node.WaitUntilConsistent();
    }

    [Theory]
    [InlineData("block-lost.journaled")]
    [InlineData("endpoint-fence.journaled")]
    public async Task Endpoint_in_a_block_taken_from_the_host_stays_disconnected_after_a_crash(string point)
    {
        var first = await _host.Start();
        var network = await first.Create("web", Subnet, ("parent", "eth0"), ("ipvlan_mode", "l3"));
        await first.Join("web", _host.Container("c1"));
        var catalogue = await first.Catalogue();
        var entry = catalogue.Networks[network];
        first.CrashAt(point);

        first.Networks.Tell(
            new CatalogueUpdate(
                catalogue with
                {
                    Version = catalogue.Version + 1,
                    Networks = catalogue.Networks.SetItem(
                        network,
                        entry with
                        {
                            Blocks = PrefixMap<BlockOwner>.Empty,
                            LastEpoch = entry.LastEpoch + 1,
                        }
                    ),
                }
            )
        );

        await first.WaitForCrash();
        var node = await _host.Start();
        Assert.DoesNotContain("ipvlan", _host.Kernel.ToString(), StringComparison.Ordinal); // deleted at startup
        await Eventually.True(
            () => node.View.Endpoints.Values.Single().Stage == EndpointStage.Left,
            "the endpoint has lost its link"
        );
        Assert.Equal("fenced", (await node.AssertRefused(TestNode.BuildJoin("web", "c1"))).Code);
        Assert.Single(node.View.Networks[network].Lost);
        await node.Ask(new RemoveEndpointCommand("c1"));
        Assert.Empty(node.View.Networks[network].Lost);
        await node.Join("web", "c1");
        await node.WaitUntilConsistent();
    }

    /// <summary>
    /// Crashes the node during the command, restarts it, and checks that it matches the kernel before any further
    /// command.
    /// </summary>
    private async Task<TestNode> CrashAndRestart(TestNode node, string point, INodeCommand command)
    {
        node.CrashAt(point);
        var pendingReply = node.Ask(command);
        await node.WaitForCrash();
        var next = await _host.Start();
        await next.WaitUntilConsistent();
        var isDone =
            pendingReply.IsCompletedSuccessfully
            && await pendingReply
                is not Refused
                {
                    Reasons: [
                        { Code: RefusalCodes.JournalFailed or RefusalCodes.OutcomeUnknown or RefusalCodes.NotReady },
                    ]
                };
        Assert.False(isDone, $"{command} returned a final result although the node crashed at {point}");
        return next;
    }
}
