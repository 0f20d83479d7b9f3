using IpvlanActors.Journal.Inspection;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Docker;

/// <summary>
/// Verifies that stopping or killing dockerd or ipvland, even mid-operation, is recoverable and leaks nothing.
/// </summary>
public partial class DockerTests
{
    private static readonly string OrphanedEndpointId = new('f', 64);

    private const string CreateNetworkCommand =
        "network create -d ipvland --ipam-driver ipvland --subnet=10.6.0.0/24 -o parent=eth0.40 -o ipvlan_mode=l3 net";

    [DockerFact]
    [Trait("run", "full")]
    public async Task Nothing_leaks_when_ipvland_or_dockerd_is_killed()
    {
        await Docker.RunChecked(CreateNetworkCommand);
        await Docker.RunChecked("run --net=net --name=web -id alpine /bin/sh");
        var process = await Docker.GetPid("web");

        // Kill ipvland while a container runs. The container is unaffected, and dockerd uses the new process.
        await Host.Daemon.Kill();
        await Host.Daemon.Start();
        Assert.Equal(["10.6.0.2/24"], (await Netns.SnapshotProcess(process)).Link("eth0").GlobalAddresses);
        Assert.Single(await Host.Ctl.Endpoints());

        // Crash ipvland during "docker run". dockerd cannot resend the request, so it rolls back. Starting the
        // container again succeeds.
        await Host.Daemon.Stop();
        await Host.Daemon.Start("endpoint-handover.journaled");
        var runTask = Docker.Run("run --net=net --name=second -id alpine /bin/sh");
        await Host.Daemon.WaitForExit(60);
        await Host.Daemon.Start();
        Assert.Contains("Retry the command", (await runTask).Err, StringComparison.Ordinal);
        Assert.Single(await Host.Ctl.Endpoints());
        await Docker.RunChecked("start second");
        Assert.Matches(
            "^10.6.0.[0-9]+/24$",
            Assert.Single((await Docker.Snapshot("second")).Link("eth0").GlobalAddresses)
        );

        // Create an endpoint that dockerd will never delete, as happens when its calls arrive while ipvland is down.
        await Dockerd.CallPlugin(
            "NetworkDriver.CreateEndpoint",
            $$"""{"NetworkID":"{{await GetNetworkId("net")}}","EndpointID":"{{OrphanedEndpointId}}","Interface":{"Address":"10.6.0.77/24"} }"""
        );
        await Dockerd.CallPlugin(
            "NetworkDriver.Join",
            $$"""{"NetworkID":"{{await GetNetworkId("net")}}","EndpointID":"{{OrphanedEndpointId}}","SandboxKey":"/run/docker/netns/lost"}"""
        );
        Assert.Equal(3, (await Host.Ctl.Endpoints()).Count);
        Assert.Single((await Host.Namespace.Snapshot()).Links, l => l.Kind == "ipvlan");
        await Host.Daemon.Stop(); // The daemon checks for orphaned endpoints at startup.
        await Host.Daemon.Start();
        await Eventually.Holds(async () => Assert.Equal(2, (await Host.Ctl.Endpoints()).Count), 20, Host);
        Assert.DoesNotContain((await Host.Namespace.Snapshot()).Links, l => l.Kind == "ipvlan");

        // Kill dockerd. It removes its stale endpoints when it restarts.
        await Docker.Kill();
        await Docker.Start();
        await Eventually.Holds(async () => Assert.Empty(await Host.Ctl.Endpoints()), 40, Host);
        await Docker.RunChecked("start web");
        Assert.Single(await Host.Ctl.Endpoints());
        Assert.Equal(
            ["default via 10.6.0.1 dev eth0"],
            (await Docker.Snapshot("web")).RouteTexts.Where(r => r.StartsWith("default", StringComparison.Ordinal))
        );

        await Docker.RunChecked("rm -f web second");
        await Docker.RunChecked("network rm net");
        await Host.WaitForBaseline();
        Assert.Empty(JournalCheck.Run(Host.Daemon.Journal).Checks.SelectMany(c => c.Problems));
    }

    private async Task<string> GetNetworkId(string network) =>
        (await Docker.Get($"/networks/{network}"))!["Id"]!.GetValue<string>();
}
