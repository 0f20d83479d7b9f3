using IpvlanActors.Tests.Lab.Docker;
using IpvlanActors.Tests.Lab.Document;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Policy;

/// <summary>Tests the filters that a restarted daemon writes before it has queried dockerd.</summary>
public sealed class PolicyRestartTests
{
    private const string Db = "10.7.0.9";
    private const string Web = "10.7.0.10";

    [DockerFact]
    public async Task Restart_drops_no_packet_that_is_allowed_by_Dockers_name_or_comes_from_the_host()
    {
        await using var underlay = await Underlay.Create(("host", ["192.168.1.250/24"]));
        var netns = underlay.Hosts[0];
        var docker = new Dockerd(netns);
        await using var host = LabHost.On(netns, new("h1") { Docker = $"enabled = on, api = \"{docker.Socket}\"" });
        await using var stopsBeforeItsPlugin = docker;
        await docker.Start();
        host.Daemon.NsenterArguments = () => docker.NsenterArguments;
        await host.Daemon.Start();
        await docker.RunChecked(
            "network create -d ipvland --ipam-driver ipvland --subnet 10.7.0.0/24 -o parent=eth0 -o nat=on "
                + "-o policy=closed shop"
        );
        await docker.RunChecked($"run -d --net shop --ip {Db} --stop-signal KILL --name db alpine sleep 1d");
        await docker.RunChecked($"run -d --net shop --ip {Web} --stop-signal KILL --name web alpine sleep 1d");
        await host.Ctl.RunChecked("policy allow shop/web shop/db icmp");
        Assert.True(await docker.CanPing("web", Db));
        using (var fromWeb = new PingLoop($"/proc/{await docker.GetPid("web")}/ns/net", Db))
        using (var fromHost = new PingLoop(netns.Path, Db))
        {
            await Task.WhenAll(fromWeb.WaitForReplies(), fromHost.WaitForReplies());

            await host.Daemon.Restart();

            await host.Ctl.RunChecked("policy allow shop/web shop/db 80"); // It returns once the filters are current.
            await Task.WhenAll(fromWeb.WaitForReplies(), fromHost.WaitForReplies());
            Assert.Empty(fromWeb.Lost);
            Assert.Empty(fromHost.Lost);
        }

        Assert.False(await docker.CanPing("db", Web, seconds: 1));

        // The cache may be lost, and without a Docker container the journal lacks the name too.
        await docker.RunChecked("rm -f web db");
        var network = (await host.Ctl.RunChecked("network ls --format {{.name}}")).Trim();
        await host.RunContainer($"{network} --alias db --address {Db}");
        var web = await host.RunContainer($"{network} --alias web");
        await web.AssertCanPing(Db); // A rule with a name applies shortly after the join has returned.
        using var withoutDocker = new PingLoop(web.Namespace.Path, Db);
        await withoutDocker.WaitForReplies();
        Assert.Empty(withoutDocker.Lost);

        await RestartWithoutCacheWhileDockerdIsSlow(host, docker);

        await host.Ctl.RunChecked("policy allow shop/web shop/db 81");
        await withoutDocker.WaitForReplies();
        Assert.Empty(withoutDocker.Lost);
    }

    /// <summary>Suspends dockerd until the daemon has logged that it is late, or has started without it.</summary>
    private static async Task RestartWithoutCacheWhileDockerdIsSlow(LabHost host, Dockerd docker)
    {
        var pid = await File.ReadAllTextAsync(Path.Join(Path.GetDirectoryName(docker.Socket), "pid"));
        (await Shell.Run("kill", ["-STOP", pid])).EnsureSuccess();
        var restart = host.Daemon.Restart(() =>
            Directory.Delete(Path.Join(host.Daemon.Data, "endpoints"), recursive: true)
        );
        try
        {
            await Eventually.IsTrue(
                () => restart.IsCompleted || host.Daemon.Log.Contains("for dockerd to list", StringComparison.Ordinal),
                "the daemon neither starts nor waits for dockerd",
                30,
                host
            );
        }
        finally
        {
            await Shell.Run("kill", ["-CONT", pid]);
        }

        await restart;
    }
}
