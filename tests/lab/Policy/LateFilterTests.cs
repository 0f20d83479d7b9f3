using IpvlanActors.Tests.Lab.Docker;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Policy;

/// <summary>Docker before 28 creates the namespace after the join, and does not wait for its filters.</summary>
public sealed class LateFilterTests(DockerHostFixture fixture) : DockerHostTestBase(fixture)
{
    private const string Gateway = "192.168.1.1";

    [DockerFact]
    public Task Container_that_starts_before_its_filters_is_blocked_and_reported() =>
        StartLate($"--subnet=192.168.1.0/24 --gateway={Gateway}");

    [DockerFact]
    [Trait("run", "full")]
    public async Task Routed_container_that_starts_before_its_filters_is_blocked_too()
    {
        await Router.Ip("route replace 10.77.0.0/24 via 192.168.1.250");
        await StartLate("--subnet=10.77.0.0/24 -o ipvlan_mode=l3");
    }

    [DockerFact]
    [Trait("run", "full")]
    public Task NAT_container_that_starts_before_its_filters_is_cut_off_from_its_siblings_too() =>
        StartLate("--subnet=10.78.0.0/24 -o nat=on -o dns=off", hasSibling: true);

    private async Task StartLate(string options, bool hasSibling = false)
    {
        await Host.Daemon.Restart(); // The warning of an earlier test lasts for minutes.
        await Docker.RunChecked($"network create -d ipvland {options} -o parent=eth0 -o policy=closed shop");
        if (hasSibling)
        {
            // The sibling's own filters must not be what stops the packets.
            await Docker.RunChecked("run -d --net=shop --ip=10.78.0.99 --name=db --stop-signal=KILL alpine sleep 1d");
            await Host.Ctl.RunChecked("policy allow shop shop icmp");
            await Host.Daemon.Restart();
        }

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
                var received = await CountPings(Router.Run("cat", "/proc/net/snmp"));
                Assert.False(await Docker.CanPing("web", Gateway, seconds: 0));
                Assert.Equal(received, await CountPings(Router.Run("cat", "/proc/net/snmp")));
                var address = await Docker.RunChecked("inspect -f {{.NetworkSettings.Networks.shop.IPAddress}} web");
                Assert.False(await Router.PingOnce(address));
                if (hasSibling)
                {
                    Assert.False(await Docker.CanPing("web", "10.78.0.99", seconds: 0));
                    Assert.False(await Docker.CanPing("db", address, seconds: 0));
                    Assert.Equal(0, await CountPings(Docker.Run("exec db cat /proc/net/snmp")));
                }

                Assert.Equal(0, await CountPings(Docker.Run("exec web cat /proc/net/snmp")));
            });
        }
        finally
        {
            await Docker.SetContainerdSuspended(false);
        }

        var endpoint = Assert.Single(await Host.Ctl.Endpoints(), e => !e.Addresses.Contains("10.78.0.99/24"));
        await Eventually.Holds(
            async () => Assert.Matches($"endpoint ({endpoint.Name}|web) ", Assert.Single(await GetWarnings())),
            20,
            Host
        );
        Assert.False(await Docker.CanPing("web", Gateway, seconds: 0));
        Assert.DoesNotContain("quarantine", (await Host.Namespace.Run("nft", "list tables")).Out);

        await Host.Ctl.RunChecked($"policy allow shop/web {Gateway}");
        Assert.True(await Docker.CanPing("web", Gateway));
        await Host.Ctl.RunChecked($"policy rm shop/web {Gateway}");
        if (hasSibling)
        {
            Assert.True(await Docker.CanPing("web", "10.78.0.99"));
            await Host.Ctl.RunChecked("policy rm shop shop");
        }
    }

    /// <summary>Returns the number of echo requests that a namespace has received.</summary>
    private static async Task<int> CountPings(Task<ShellResult> snmp)
    {
        var rows = (await snmp).Out.Split('\n').Where(l => l.StartsWith("Icmp:", StringComparison.Ordinal)).ToList();
        var column = Array.IndexOf(rows[0].Split(' '), "InEchos");
        return int.Parse(rows[1].Split(' ')[column], System.Globalization.CultureInfo.InvariantCulture);
    }

    private async Task<IEnumerable<string>> GetWarnings() =>
        (await Host.Ctl.Status()).Conditions.Where(c => c.Code == "policy-restored").Select(c => c.Text);
}
