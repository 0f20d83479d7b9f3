using System.Net.Sockets;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Docker.Long;

/// <summary>
/// Tests the daemon as a Docker managed plugin. Run <c>host/docker-plugin/build</c> first to create its root file
/// system.
/// </summary>
[Trait("run", "by name")]
public class ManagedPluginTests
{
    private const string Folder = "out/docker-plugin";

    [DockerFact]
    public async Task Managed_plugin_connects_containers_and_leaks_no_links()
    {
        await using var underlay = await Underlay.Create(("host", ["192.168.1.250/24"]));
        var router = await underlay.AddRouter((null, "192.168.1.1/24"));
        await using var docker = new Dockerd(underlay.Hosts[0]);
        await StartWithPlugin(docker);
        await docker.RunChecked("plugin enable --timeout 120 ipvland");
        var before = await underlay.Hosts[0].Snapshot();

        await docker.RunChecked(
            "network create -d ipvland:latest --ipam-driver ipvland:latest --subnet=192.168.1.0/24 "
                + "--gateway=192.168.1.1 -o parent=eth0 -o dns=on -o service_address=192.168.1.80@web pub"
        );
        await docker.RunChecked("run --net=pub --name=c1 --network-alias=web --dns=192.168.1.1 -id alpine /bin/sh");
        Assert.True(await router.CanReach("192.168.1.80", 20));
        await docker.RunChecked("run --net=pub --name=c2 --network-alias=web --ip=192.168.1.99 -id alpine /bin/sh");
        Assert.Equal("ipvlan", (await docker.Snapshot("c1")).Link("eth0").Kind);
        Assert.True(await docker.CanPing("c1", "192.168.1.99", seconds: 20));
        await Eventually.Holds(() => docker.RunChecked("exec c1 ping -c 1 -W 5 c2.pub.ipvland.internal"), 10);
        await docker.RunChecked("rm -f c1");
        Assert.True(await router.CanReach("192.168.1.80", 20));
        await docker.RunChecked("rm -f c2");
        await docker.RunChecked("network rm pub");
        Assert.Equal(before.Links.Select(l => l.Name), (await underlay.Hosts[0].Snapshot()).Links.Select(l => l.Name));
        await docker.RunChecked("plugin disable -f ipvland");
        await docker.RunChecked("plugin rm ipvland");
    }

    [DockerFact]
    public async Task Container_whose_plugin_call_timed_out_runs_again_afterwards()
    {
        await using var underlay = await Underlay.Create(("host", ["192.168.1.250/24"]));
        await underlay.AddRouter((null, "192.168.1.1/24"));
        await using var docker = new Dockerd(underlay.Hosts[0]);
        await StartWithPlugin(docker);
        await docker.RunChecked("plugin enable ipvland");
        await docker.RunChecked(
            "network create -d ipvland:latest --ipam-driver ipvland:latest --subnet=192.168.1.0/24 -o parent=eth0 lan"
        );
        await docker.RunChecked("run -d --name web --restart=always --stop-signal KILL --net lan alpine sleep 1000");
        var (plugin, container) = (await GetPluginPid(), await docker.GetPid("web"));

        (await Shell.Run("kill", ["-STOP", $"{plugin}"])).EnsureSuccess();
        try
        {
            (await Shell.Run("kill", ["-KILL", $"{container}"])).EnsureSuccess();

            // Each call of the teardown and of the start takes 30 s, and an inspection would wait for them.
            await Eventually.Holds(async () => Assert.NotEmpty(await docker.RunChecked("ps -qf status=exited")), 300);
            Assert.Contains("IpamDriver.RequestAddress", await docker.RunChecked("inspect -f {{.State.Error}} web"));
        }
        finally
        {
            (await Shell.Run("kill", ["-CONT", $"{plugin}"])).EnsureSuccess();
        }

        await Eventually.Holds(async () => Assert.True(await docker.CanPing("web", "192.168.1.1")), 90);
        await docker.RunChecked("rm -f web");
        await docker.RunChecked("network rm lan");
        await docker.RunChecked("plugin rm -f ipvland");
    }

    [DockerFact]
    public async Task Longer_plugin_timeout_lets_a_container_wait_for_more_than_30_seconds()
    {
        await using var underlay = await Underlay.Create(("host", ["192.168.1.250/24"]));
        await underlay.AddRouter((null, "192.168.1.1/24"));
        await using var docker = new Dockerd(underlay.Hosts[0]);
        await StartWithPlugin(docker);
        await docker.RunChecked("plugin enable --timeout 180 ipvland");
        await docker.RunChecked(
            "network create -d ipvland:latest --ipam-driver ipvland:latest --subnet=192.168.1.0/24 -o parent=eth0 lan"
        );
        await docker.RunChecked("create --name web --stop-signal KILL --net lan alpine sleep 1000");
        var plugin = await GetPluginPid();

        (await Shell.Run("kill", ["-STOP", $"{plugin}"])).EnsureSuccess();
        var start = docker.Run("start web", seconds: 180);
        await Task.Delay(TimeSpan.FromSeconds(40));
        var hasWaited = !start.IsCompleted;
        (await Shell.Run("kill", ["-CONT", $"{plugin}"])).EnsureSuccess();

        (await start).EnsureSuccess();
        Assert.True(hasWaited);
        Assert.True(await docker.CanPing("web", "192.168.1.1"));
        await docker.RunChecked("rm -f web");
        await docker.RunChecked("network rm lan");
        await docker.RunChecked("plugin rm -f ipvland");
    }

    private static async Task<int> GetPluginPid()
    {
        const int SolSocket = 1;
        const int SoPeerCred = 17;
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await socket.ConnectAsync(new UnixDomainSocketEndPoint("/run/ipvland/api.sock"));
        var pid = new byte[sizeof(int)];
        socket.GetRawSocketOption(SolSocket, SoPeerCred, pid);
        return BitConverter.ToInt32(pid);
    }

    private static async Task StartWithPlugin(Dockerd docker)
    {
        Assert.True(Directory.Exists(Folder), $"{Folder} not found. Run 'host/docker-plugin/build' first.");
        Directory.CreateDirectory("/var/lib/ipvland");
        Directory.CreateDirectory("/run/ipvland");
        Directory.CreateDirectory("/etc/ipvland");

        // As under systemd, the plugin must see the namespaces that dockerd mounts later.
        (await Shell.Run("mount", ["--make-rshared", "/run"])).EnsureSuccess();
        await docker.Start();
        await docker.RunChecked($"plugin create ipvland {Path.GetFullPath(Folder)}");
        await docker.RunChecked($"plugin set ipvland IPVLAND_DOCKER_API=/host{docker.Socket}");
    }
}
