using IpvlanActors.Domain.Kernel;
using Xunit;

namespace IpvlanActors.Tests.Unit.Runtime;

/// <summary>Tests default routes with a metric, and routes that discard traffic.</summary>
public sealed class CustomRouteTests : IAsyncLifetime
{
    private readonly TestHost _host = new();
    private TestNode _node = null!;

    public async Task InitializeAsync()
    {
        _node = await _host.Start();
        await _node.Create("one", "192.168.1.0/24", ("parent", "eth0"));
        await _node.Create("two", "192.168.2.0/24", ("parent", "eth0"));
        _host.Container("c1");
    }

    public Task DisposeAsync() => _host.DisposeAsync().AsTask();

    [Theory]
    [InlineData(100, 2)]
    [InlineData(200, 1)]
    public async Task Second_network_adds_its_default_route_only_if_the_metric_differs(int metric, int expected)
    {
        await Join("one", "eth0", "default metric 200");
        await Join("two", "eth1", $"default metric {metric}");
        await _node.WaitUntilConsistent();
        Assert.Equal(expected, GetRoutes("default").Count);
        Assert.Single(GetRoutes("default"), r => r.Contains($"metric {metric}", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Default_route_has_the_requested_metric_in_L3_mode()
    {
        await _node.Create("routed", "192.168.3.0/24", ("ipvlan_mode", "l3"), ("parent", "eth0.3"));
        await Join("routed", "eth0", "default metric 200");
        Assert.Equal(["default dev eth0 proto 3 metric 200"], GetRoutes("default"));
    }

    [Fact]
    public async Task Discard_route_is_deleted_with_the_last_endpoint_that_has_it_even_after_a_restart()
    {
        await Join("one", "eth0", "prohibit 10.0.0.0/8", "prohibit 2001:db8::/32");
        await Join("two", "eth1", "prohibit 10.0.0.0/8");
        await _node.Stop();
        _node = await _host.Start();
        await _node.WaitUntilConsistent();
        Assert.Equal(2, GetRoutes("prohibit").Count);

        await _node.AssertSuccess<EndpointReply>(new RemoveEndpointCommand("one"));
        Assert.Equal(["prohibit 10.0.0.0/8 proto 3"], GetRoutes("prohibit"));
        await _node.AssertSuccess<EndpointReply>(new RemoveEndpointCommand("two"));
        Assert.Empty(GetRoutes("prohibit"));
    }

    [Theory]
    [InlineData("blackhole 10.0.0.0/8 metric 5", true)]
    [InlineData("unreachable ::/0 table 7", true)]
    [InlineData("blackhole", false)]
    [InlineData("blackhole 10.0.0.0/8 via 192.168.1.1", false)]
    [InlineData("prohibit 10.0.0.0/8 mtu 1400", false)]
    public void Discard_route_accepts_only_a_metric_and_a_table(string text, bool isValid) =>
        Assert.Equal(isValid ? text : null, GivenRoute.TryParse(text, out var route) ? route.ToString() : null);

    private Task<EndpointReply> Join(string network, string link, params string[] routes) =>
        _node.AssertSuccess<EndpointReply>(
            new JoinEndpointCommand(network, "c1", network, null, null, link) { Routes = [.. routes] }
        );

    private List<string> GetRoutes(string prefix) =>
        [
            .. _host
                .Kernel.ToString()
                .Split('\n')
                .Where(l => l.Contains($"route add {prefix}", StringComparison.Ordinal))
                .Select(l => l[l.IndexOf(prefix, StringComparison.Ordinal)..]),
        ];
}
