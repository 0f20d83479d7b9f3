using IpvlanActors.Api.Docker;
using IpvlanActors.Tests.Unit.Ctl;
using Microsoft.AspNetCore.Http;
using Xunit;

namespace IpvlanActors.Tests.Unit.Docker;

/// <summary>Tests the requests sent to dockerd and API version negotiation.</summary>
public sealed class DockerApiTests : IAsyncLifetime
{
    private FakeNode _dockerd = null!;
    private DockerApi _api = null!;

    public async Task InitializeAsync()
    {
        _dockerd = await FakeNode.Start();
        _api = new(_dockerd.Socket);
    }

    public async Task DisposeAsync()
    {
        _api.Dispose();
        await _dockerd.DisposeAsync();
    }

    [Theory]
    [InlineData("1.41", "/v1.41")]
    [InlineData("1.52", "/v1.48")]
    [InlineData(null, "")]
    public async Task Client_negotiates_a_common_API_version(string? serverVersion, string path)
    {
        SetApiVersion(serverVersion);
        _dockerd.On($"GET {path}/networks", """[{"Id":"a","Name":"web","Driver":"ipvland","Labels":null}]""");
        Assert.Equal("web", Assert.Single(await _api.ListNetworks()).Name);
    }

    [Fact]
    public async Task Client_omits_the_API_version_when_dockerd_rejects_it_as_too_old()
    {
        SetApiVersion("1.90");
        _dockerd.On("GET /v1.48/_ping", context =>
        {
            context.Response.StatusCode = StatusCodes.Status400BadRequest;
            return context.Response.WriteAsync("""{"message":"client version 1.48 is too old"}""");
        });
        _dockerd.On("GET /networks", """[{"Id":"a","Name":"web","Driver":"ipvland","Labels":null}]""");
        Assert.Equal("web", Assert.Single(await _api.ListNetworks()).Name);
        Assert.Equal(new Version(1, 90), await _api.GetVersion());
    }

    [Theory]
    [InlineData("""["bridge","host","ipvland:latest"]""", "ipvland:latest")]
    [InlineData("""["bridge","registry.example:5000/team/ipvland:0.9"]""", "registry.example:5000/team/ipvland:0.9")]
    [InlineData("""["bridge","ipvlan","ipvland"]""", "ipvland")]
    [InlineData("""["bridge","ipvlan","other:latest"]""", "ipvland")]
    public async Task Managed_plugin_uses_the_driver_name_reported_by_dockerd(string drivers, string name)
    {
        SetApiVersion("1.48");
        _dockerd.On("GET /v1.48/info", $$"""{"Plugins":{"Network":{{drivers}} } }""");
        Assert.Equal(name, await _api.GetDriverName("ipvland"));
    }

    private void SetApiVersion(string? version) => _dockerd.On("GET /_ping", context =>
        {
            if (version is not null)
                context.Response.Headers["Api-Version"] = version;
            return context.Response.WriteAsync("OK");
        });
}
