using IpvlanActors.Domain.Networks;
using Xunit;
using static IpvlanActors.Tests.Unit.Support.Domains;

namespace IpvlanActors.Tests.Unit.Runtime;

public sealed class LabelUpdateTests
{
    [Fact]
    public async Task Label_update_succeeds_without_reading_the_kernel()
    {
        await using var host = new TestHost();
        var node = await host.Start();
        var network = await node.Create("web", "192.168.1.0/24", ("parent", "eth0"));
        node.KernelGate.BeforeObserve = () => throw new IOException("the kernel was read");
        var labels = new NetworkChange { Add = Request() with { Labels = Request().Labels.Add("team", "a") } };

        var reply = await node.AssertSuccess<NetworkUpdatedReply>(new UpdateNetworkCommand("web", labels));

        Assert.Empty(reply.Warnings);
        Assert.Equal("a", node.View.Networks[network].Spec!.Labels["team"]);
    }
}
