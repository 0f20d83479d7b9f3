using IpvlanActors.Domain.Deciding;
using IpvlanActors.Domain.Networks;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Tests networks on a parent that has another program's L3 ipvlan link.</summary>
public sealed class ForeignLinkTests : IAsyncLifetime
{
    private readonly TestHost _host = new();
    private TestNode _node = null!;

    public async Task InitializeAsync()
    {
        _host.Container("other");
        _host.Kernel.AddForeignSlave("/run/netns/other", "old", "eth0", IpvlanMode.L3);
        _node = await _host.Start();
    }

    public Task DisposeAsync() => _host.DisposeAsync().AsTask();

    [Fact]
    public async Task Create_is_refused_for_another_mode_and_names_the_link()
    {
        var refusal = await _node.AssertRefused(TestNode.BuildCreate("web", "10.1.0.0/24", ("parent", "eth0")));
        Assert.Equal(RefusalCodes.ParentInUse, refusal.Code);
        Assert.Contains("link old in /run/netns/other in mode l3/bridge", refusal.Text, StringComparison.Ordinal);
        Assert.Empty(_node.View.Networks);
    }

    [Fact]
    public async Task Create_succeeds_for_the_same_mode_and_an_update_to_another_mode_is_refused()
    {
        await _node.Create("web", "10.1.0.0/24", ("parent", "eth0"), ("ipvlan_mode", "l3"));
        var refusal = await _node.AssertRefused(
            new UpdateNetworkCommand("web", new() { RemoveOptions = ["ipvlan_mode"] })
        );
        Assert.Equal(RefusalCodes.ParentInUse, refusal.Code);
    }
}
