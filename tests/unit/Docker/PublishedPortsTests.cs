using System.Text.Json;
using IpvlanActors.Daemon.Runtimes.Docker;
using Xunit;

namespace IpvlanActors.Tests.Unit.Docker;

public sealed class PublishedPortsTests
{
    /// <summary>
    /// Endpoint text fields have a length limit, and thousands of ports must not prevent a container from starting.
    /// </summary>
    [Fact]
    public void Large_port_range_is_abbreviated()
    {
        var range = Enumerable
            .Range(1000, 3000)
            .Select(p => new Dictionary<string, int>
            {
                ["Proto"] = 6,
                ["Port"] = p,
                ["HostPort"] = p,
            });
        var options = new Dictionary<string, JsonElement>
        {
            ["com.docker.network.portmap"] = JsonSerializer.SerializeToElement(range),
        };
        Assert.EndsWith("1009:1009/tcp and 2990 more", DockerJson.PublishedPorts(options));
    }
}
