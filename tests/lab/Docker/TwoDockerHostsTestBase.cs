using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Docker;

/// <summary>
/// A two-host cluster with a dockerd on each host. The drivers have different names because both hosts share one plugin
/// directory.
/// </summary>
/// <param name="autoCreate">
/// Whether the first host auto-creates cluster networks in Docker. The second always does.
/// </param>
public abstract class TwoDockerHostsTestBase(bool autoCreate) : IAsyncLifetime
{
    /// <summary>The server that containers use by default, in place of this machine's.</summary>
    private protected const string DnsServer = "10.7.0.1";

    private protected static readonly string[] Drivers = ["ipvland", "ipvland2"];
    private Underlay? _underlay;

    private protected List<LabHost> Hosts { get; } = [];

    private protected List<Dockerd> Dockers { get; } = [];

    public async Task InitializeAsync()
    {
        if (Machine.DockerSkipReason is not null)
            return;
        _underlay = await Underlay.Create(("h1", ["10.0.0.1/24"]), ("h2", ["10.0.0.2/24"]));
        foreach (var (n, netns) in _underlay.Hosts.Index())
        {
            var docker = new Dockerd(netns);
            Dockers.Add(docker);
            Hosts.Add(
                LabHost.On(
                    netns,
                    DaemonConfig.InCluster($"h{n + 1}", $"10.0.0.{n + 1}", "10.0.0.1", "10.0.0.2") with
                    {
                        Docker = $"""
                        enabled = on
                        socket = "/run/docker/plugins/{Drivers[n]}.sock"
                        api = "{docker.Socket}"
                        auto-create = {(autoCreate || n == 1 ? "on" : "off")}
                        """,
                    }
                )
            );
            await Hosts[n].CaptureBaseline();
            await Hosts[n].Daemon.Start();
            await docker.Start($"--dns {DnsServer}");
        }
    }

    public async Task DisposeAsync()
    {
        foreach (var docker in Dockers)
            await docker.DisposeAsync();
        foreach (var host in Hosts)
            await host.DisposeAsync();
        if (_underlay is not null)
            await _underlay.DisposeAsync();
    }

    private protected Task WaitForCluster() =>
        Eventually.Holds(
            async () =>
                Assert.Equal(
                    2,
                    (await Hosts[0].Ctl.Cluster()).Members.Count(m => m is { Status: "Up", Reachable: true })
                ),
            30,
            [.. Hosts]
        );
}
