using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Docker;

[Trait("run", "full")]
public sealed class DaemonOutageTests(DockerHostFixture fixture) : DockerHostTestBase(fixture)
{
    [DockerFact]
    public Task Container_that_exits_while_the_daemon_is_down_runs_again_afterwards() =>
        AssertStartedAfter(async () =>
            (await Shell.Run("kill", ["-KILL", $"{await Docker.GetPid("web")}"])).EnsureSuccess()
        );

    [DockerFact]
    public Task Container_of_a_dockerd_that_starts_while_the_daemon_is_down_runs_afterwards() =>
        AssertStartedAfter(async () =>
        {
            await Docker.PowerOff();
            await Docker.Start();
        });

    private async Task AssertStartedAfter(Func<Task> failStart)
    {
        await Docker.RunChecked(
            "network create -d ipvland --ipam-driver ipvland --subnet=192.168.1.0/24 -o parent=eth0 lan"
        );
        await Docker.RunChecked("run -d --name web --restart=always --stop-signal KILL --net lan alpine sleep 1000");
        await Host.Daemon.Stop();
        try
        {
            await failStart();
            await Eventually.Holds(
                async () => Assert.Contains("ipvland", await Docker.RunChecked("inspect -f {{.State.Error}} web")),
                seconds: 180,
                Host
            );
        }
        finally
        {
            await Host.Daemon.Start();
        }

        await Eventually.Holds(async () => Assert.True(await Docker.CanPing("web", "192.168.1.1")), seconds: 90, Host);
    }
}
