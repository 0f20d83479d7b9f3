using System.Text.Json;
using IpvlanActors.Api.Docker;
using IpvlanActors.Daemon.Runtimes.Docker;
using Xunit;

namespace IpvlanActors.Tests.Unit.Docker;

public sealed class AdoptedPortsTests
{
    [Theory]
    [InlineData("{}", "", true)]
    [InlineData("""{"PublishAllPorts":true}""", "", false)]
    [InlineData("""{"PortBindings":{"80/tcp":[{"HostIp":"","HostPort":"8080"}]}}""", "8080:80/tcp", true)]
    [InlineData("""{"PortBindings":{"53/udp":[{"HostIp":"fd00::1","HostPort":"5"}]}}""", "[fd00::1]:5:53/udp", true)]
    [InlineData("""{"PortBindings":{"80/tcp":[{"HostPort":""},{"HostPort":"81"}]}}""", "81:80/tcp", false)]
    [InlineData("""{"PortBindings":{"80/tcp":[{"HostPort":"8000-8009"}],"1/tcp":null}}""", "", false)]
    public void Only_fixed_host_ports_are_restored(string hostConfig, string expected, bool isComplete)
    {
        var config = JsonSerializer.Deserialize(hostConfig, EngineJson.Default.DockerHostConfig)!;

        var (mappings, areAll) = DockerDecider.GetFixedPorts(config);

        Assert.Equal((expected, isComplete), (string.Join(' ', mappings), areAll));
    }
}
