using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

public sealed class DeletedParentTests
{
    [Fact]
    public async Task Container_joins_immediately_after_the_VLAN_parent_was_deleted()
    {
        await using var host = new TestHost();
        var node = await host.Start();
        await node.Create("web", "10.1.0.0/24", ("parent", "eth0.10"), ("ipvlan_mode", "l3"));
        await node.Join("web", host.Container("first"));

        // A join usually precedes the reconciliation that the deletion triggers, but not always.
        for (var round = 0; round < 3; round++)
        {
            await node.Reconcile();
            host.Kernel.RemoveLink("eth0.10");
            var endpoint = await node.Join("web", host.Container($"c{round}"));
            Assert.Single(host.Kernel.Observe([endpoint.Sandbox!]).Sandboxes.Single().Slaves);
        }
    }
}
