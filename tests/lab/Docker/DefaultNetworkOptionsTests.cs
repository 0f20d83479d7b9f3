using IpvlanActors.Tests.Lab.Nat;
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

        foreach (var command in new[] { "up -d", "scale web=1", "watch" })
        {
            var result = await Docker.RunPlaced(Host, DockerHostFixture.Driver, command);

            Assert.Equal(1, result.ExitCode);
            Assert.Contains(Loopback, result.Err, StringComparison.Ordinal);
            Assert.Contains("each published port of web an address", result.Err, StringComparison.Ordinal);
        }

        Assert.Equal(networks, await Docker.RunChecked("network ls --quiet"));
        await AssertEmpty();
        if (NatFactAttribute.SkipReason is not null)
            return;

        await File.WriteAllTextAsync(
            Docker.ComposeFile,
            """services: {web: {image: alpine, command: sleep 1d, ports: ["127.0.0.1:8080:80"]}}"""
        );
        (await Docker.RunPlaced(Host, DockerHostFixture.Driver, "scale web=1")).EnsureSuccess();
        Assert.Contains("127.0.0.1:8080", await Host.Ctl.RunChecked("endpoint ls"), StringComparison.Ordinal);
    }
}
