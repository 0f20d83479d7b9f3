using IpvlanActors.Api.Docker;
using IpvlanActors.Daemon.Jobs;
using IpvlanActors.Daemon.Runtimes.Docker;
using IpvlanActors.Tests.Unit.Ctl;
using IpvlanActors.Tests.Unit.Runtime;
using Xunit;

namespace IpvlanActors.Tests.Unit.Docker;

[Trait("run", "ci")]
public class DockerReconcilerTests
{
    [Fact]
    public async Task Reconciler_continues_after_a_failed_poll()
    {
        await using var host = new TestHost();
        var node = await host.Start();
        await using var dockerd = await FakeNode.Start();
        dockerd.On("GET /networks", "[null]"); // never sent by dockerd, so it causes an unexpected error
        var (api, log) = (new DockerApi(dockerd.Socket), node.System.Log);
        await using var jobs = new JobRunner(node.DaemonNode);
        var reconciler = new DockerReconciler(
            new(node.DaemonNode),
            node.Context.ReadModels,
            api,
            "ipvland",
            new(null),
            log
        )
        {
            IsMirroring = true,
        };
        jobs.Start(reconciler.Job);
        await Eventually.True(
            () => dockerd.Requests.Count(r => r.Request == "GET /networks") > 1,
            "dockerd is polled again"
        );
    }

    /// <summary>Throwing instead would make every host without Docker report an error at startup.</summary>
    [Fact]
    public async Task Version_is_null_when_dockerd_is_absent()
    {
        using var api = new DockerApi("/nonexistent/docker.sock");
        Assert.Null(await api.GetVersion());
    }
}
