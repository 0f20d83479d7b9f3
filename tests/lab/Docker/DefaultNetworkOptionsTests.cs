using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Docker;

/// <summary>Runs <c>ipvlanctl compose</c> with a dockerd that restricts its bridges. Docker 20.10 cannot.</summary>
public sealed class DefaultNetworkOptionsTests(DockerHostFixture fixture) : DockerHostTestBase(fixture)
{
    private const string Loopback = "com.docker.network.bridge.host_binding_ipv4=127.0.0.1";

    [DockerFact]
    public async Task Port_that_dockerd_would_keep_on_loopback_needs_an_address()
    {
        await Docker.Stop();
        await Docker.Start($"--default-network-opt=bridge={Loopback}");
        var networks = await Docker.RunChecked("network ls --quiet");
        await File.WriteAllTextAsync(
            Docker.ComposeFile,
            """
            services:
              db: {image: alpine, ports: ["127.0.0.1:5432:5432"]}
              web: {image: alpine, ports: ["8080:80"]}
            """
        );

        var result = await Docker.RunPlaced(Host, DockerHostFixture.Driver, "up -d");

        Assert.Equal(1, result.ExitCode);
        Assert.Contains(Loopback, result.Err, StringComparison.Ordinal);
        Assert.Contains("each published port of web an address", result.Err, StringComparison.Ordinal);
        Assert.Equal(networks, await Docker.RunChecked("network ls --quiet"));
        await AssertEmpty();
    }
}
