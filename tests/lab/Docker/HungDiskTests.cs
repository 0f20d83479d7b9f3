using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Docker;

[Trait("run", "full")]
public sealed class HungDiskTests(DockerHostFixture fixture) : DockerHostTestBase(fixture)
{
    [DockerFact]
    public async Task Container_that_exits_while_the_disk_hangs_is_reported_and_runs_again_afterwards()
    {
        var faults = Host.Daemon.Preload;
        await Host.Daemon.Restart();
        await Docker.RunChecked(
            "network create -d ipvland --ipam-driver ipvland --subnet=192.168.1.0/24 -o parent=eth0 lan"
        );
        await Docker.RunChecked("run -d --name web --restart=always --stop-signal KILL --net lan alpine sleep 1000");
        var process = await Docker.GetPid("web");

        faults.SetSyncDelay(TimeSpan.FromMinutes(5));
        try
        {
            (await Shell.Run("kill", ["-KILL", $"{process}"])).EnsureSuccess();
            await Eventually.Holds(
                async () => Assert.Contains("web is stopped because the journal", (await Host.Ctl.Run("status")).Out),
                seconds: 180,
                Host
            );
        }
        finally
        {
            faults.SetSyncDelay(TimeSpan.Zero);
        }

        await Eventually.Holds(async () => Assert.True(await Docker.CanPing("web", "192.168.1.1")), seconds: 90, Host);
    }
}
