using IpvlanActors.Tests.Lab.Docker;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Policy;

/// <summary>Docker before 28 creates the namespace after the join, and does not wait for its filters.</summary>
[Trait("run", "full")]
public sealed class LateFilterTests(DockerHostFixture fixture) : DockerHostTestBase(fixture)
{
    private const string Gateway = "192.168.1.1";

    [DockerFact]
    public async Task Container_that_starts_before_its_filters_is_closed_later_and_reported()
    {
        await Docker.RunChecked(
            $"network create -d ipvland --subnet=192.168.1.0/24 --gateway={Gateway} "
                + "-o parent=eth0 -o policy=closed shop"
        );
        var id = await Docker.RunChecked("create --net=shop --name=web --stop-signal=KILL -i alpine /bin/sh");
        var hostnameFile = $"{(await Docker.Get("/info"))!["DockerRootDir"]}/containers/{id}/hostname";

        // dockerd writes that file after its last call to the driver, and then needs containerd for the namespace.
        await Docker.SetContainerdSuspended(true);
        var start = Docker.RunChecked("start web");
        try
        {
            await Eventually.IsTrue(() => File.Exists(hostnameFile), "dockerd did not finish the join", 20, Host);
            Assert.Empty(await GetWarnings());
            await Host.Daemon.WhileSuspended(async () =>
            {
                await Docker.SetContainerdSuspended(false);
                await start;
                Assert.True(await Docker.CanPing("web", Gateway));
            });
        }
        finally
        {
            await Docker.SetContainerdSuspended(false);
        }

        var endpoint = Assert.Single(await Host.Ctl.Endpoints());
        await Eventually.Holds(
            async () => Assert.Matches($"endpoint ({endpoint.Name}|web) ", Assert.Single(await GetWarnings())),
            20,
            Host
        );
        Assert.False(await Docker.CanPing("web", Gateway, seconds: 0));
    }

    private async Task<IEnumerable<string>> GetWarnings() =>
        (await Host.Ctl.Status()).Conditions.Where(c => c.Code == "policy-restored").Select(c => c.Text);
}
