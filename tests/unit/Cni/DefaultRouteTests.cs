using Xunit;

namespace IpvlanActors.Tests.Unit.Cni;

public sealed class DefaultRouteTests : IAsyncLifetime
{
    private CniNode _cni = null!;

    public async Task InitializeAsync() => _cni = await CniNode.Start();

    public Task DisposeAsync() => _cni.DisposeAsync().AsTask();

    /// <summary>A pod's secondary network needs no default route, because its primary network provides one.</summary>
    [Fact]
    public async Task ADD_omits_the_default_route_when_defaultRoute_is_false()
    {
        _cni.Host.Container("c1");
        var result = await _cni.AddOrThrow(_cni.Conf(keys: ("defaultRoute", false)), "c1");
        Assert.Empty(result["routes"]?.AsArray() ?? []);
        var (code, text) = (await _cni.Add(_cni.Conf(keys: ("defaultRoute", "no")), "c2")).Error();
        Assert.Equal((7, "defaultRoute: must be true or false"), (code, text));
        await _cni.Node.WaitUntilConsistent();
    }
}
