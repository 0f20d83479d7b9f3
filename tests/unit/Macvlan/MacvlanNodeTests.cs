using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Macvlan;

/// <summary>Tests how a node chooses MAC addresses, in the fake kernel.</summary>
public sealed class MacvlanNodeTests : IAsyncLifetime
{
    private const string Fixed = "02:00:5e:00:53:02";

    private static readonly (string, string)[] Options = [("parent", "eth0"), ("link", "macvlan")];
    private readonly TestHost _host = new();
    private TestNode _node = null!;

    public async Task InitializeAsync() => _node = await _host.Start();

    public Task DisposeAsync() => _host.DisposeAsync().AsTask();

    [Fact]
    public async Task Fixed_address_is_free_once_its_container_is_gone_and_is_not_remembered()
    {
        await _node.Create("lan", "10.9.0.0/24", Options);
        var derived = (await _node.AssertSuccess<EndpointReply>(Join("a", null))).Mac;
        await _node.AssertSuccess<EndpointReply>(new RemoveEndpointCommand("a"));
        var again = new JoinEndpointCommand("lan", "a", "a", null, null, "eth0");
        await _node.AssertSuccess<EndpointReply>(again with { Spec = new() { Mac = Fixed } });
        var second = Join("b", Fixed);
        var refusal = await _node.AssertRefusedWithoutChanges(second);
        Assert.Contains("in use by endpoint a on this host", refusal.Text, StringComparison.Ordinal);

        _host.EndContainer("a");
        Assert.Equal(Fixed, (await _node.AssertSuccess<EndpointReply>(second)).Mac);
        await _node.AssertSuccess<EndpointReply>(new RemoveEndpointCommand("b"));

        Assert.Equal(derived, (await _node.AssertSuccess<EndpointReply>(Join("a", null))).Mac);
    }

    [Fact]
    public async Task Address_can_repeat_on_another_VLAN_but_not_in_another_network_on_the_same_parent()
    {
        await _node.Create("lan", "10.9.0.0/24", Options);
        await _node.Create("same", "10.8.0.0/24", Options);
        await _node.Create("iot", "10.7.0.0/24", ("parent", "eth0.30"), ("link", "macvlan"));
        await _node.AssertSuccess<EndpointReply>(Join("a", Fixed));

        var refusal = await _node.AssertRefusedWithoutChanges(Join("b", Fixed) with { Network = "same" });

        Assert.Contains("in use by endpoint a", refusal.Text, StringComparison.Ordinal);
        Assert.Equal(Fixed, (await _node.AssertSuccess<EndpointReply>(Join("c", Fixed) with { Network = "iot" })).Mac);
    }

    private JoinEndpointCommand Join(string name, string? mac) =>
        new("lan", _host.Container(name), name, null, null, "eth0") { Spec = new() { Mac = mac } };
}
