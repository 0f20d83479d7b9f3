using System.Net.Sockets;
using Xunit;
using static IpvlanActors.Tests.Lab.Nat.AddressEcho;

namespace IpvlanActors.Tests.Lab.Nat;

/// <summary>Tests <c>nat=on</c> with a dockerd that has its default bridge and iptables rules.</summary>
public sealed class NatDockerTests(NatHostFixture fixture) : IClassFixture<NatHostFixture>, IAsyncLifetime
{
    private const string SharedPort = "but a process or a container on Docker's bridge uses that port too";

    public Task InitializeAsync() => fixture.Docker.Start();

    public Task DisposeAsync() => fixture.Docker.Stop();

    [NatFact]
    public async Task Manual_example_publishes_a_port_that_a_second_container_cannot_take()
    {
        var docker = fixture.Docker;
        await fixture.TypeManual("docker run");
        var container = $"/proc/{await docker.GetPid("shop")}/ns/net";
        await AssertSeenAs("192.168.1.250", container, "192.168.1.1:80");
        using (new AddressEcho(container))
        {
            Assert.Equal("192.168.1.1", await QueryPort());
            await AssertBridgeWorksAlongside(container);

            // An IPv6 client is relayed from the gateway's address, which is not on the LAN.
            Assert.Equal("10.8.0.1", await Connect(fixture.Router.Path, "[fd01::250]:8081"));
        }

        var second = await docker.Run("run -d --network shop -p 8081:81 alpine sleep 60");
        Assert.Contains("already publishes 8081:80/tcp", second.Err, StringComparison.Ordinal);
        await AssertPortIsReserved();
        await docker.RunChecked("rm -f shop");
        Assert.Equal("ConnectionRefused", await QueryPort());

        await docker.RunChecked("run -d --name any --network shop -p 80 -p 8081:80/udp alpine sleep 1000");
        Assert.Contains("61000:80/tcp", await fixture.Host.Ctl.RunChecked("endpoint ls"), StringComparison.Ordinal);
        using (new AddressEcho($"/proc/{await docker.GetPid("any")}/ns/net"))
            Assert.Equal("192.168.1.1", await QueryPort(61000));
        Assert.DoesNotContain(SharedPort, (await fixture.Host.Ctl.Run("doctor")).Out, StringComparison.Ordinal);
        await docker.RunChecked("rm -f any");
    }

    /// <summary>Docker passes the ports to the first network, and makes the first by name the gateway.</summary>
    [NatFact]
    [Trait("run", "full")]
    public async Task Published_port_works_with_other_networks_in_any_order()
    {
        var docker = fixture.Docker;
        await docker.RunChecked("network create -d ipvland --subnet 10.5.0.0/24 -o parent=eth0 -o nat=on nat");
        await docker.RunChecked("network create a");
        await docker.RunChecked("network create z");
        await docker.RunChecked("network create -d ipvland --subnet 10.4.0.0/24 -o parent=eth0 -o nat=on more");
        await docker.RunChecked("network create -d ipvland --subnet 10.3.0.0/24 -o parent=eth0 -o nat=on other");
        string[] orders = ["a-nat", "z-nat", "nat-a", "nat-z", "nat-more", "nat-other-more", "nat-other-a"];
        foreach (var name in orders)
        {
            var networks = name.Split('-');
            await docker.RunChecked($"run -d --name {name} --network {networks[0]} -p 8084:80 alpine sleep 1000");
            foreach (var network in networks[1..])
                await docker.RunChecked($"network connect {network} {name}");
            var container = $"/proc/{await docker.GetPid(name)}/ns/net";
            await AssertSeenAs("192.168.1.250", container, "192.168.1.1:80");
            using (new AddressEcho(container))
                Assert.Equal((name, "192.168.1.1"), (name, await QueryPort(8084)));
            Assert.DoesNotContain((await fixture.Host.Ctl.Doctor()).Findings, f =>
                f is { Check: "nat-traffic", Level: not "ok" }
            );
            await docker.RunChecked($"rm -f {name}");
        }

        await docker.RunChecked("network rm a z nat more other");
    }

    [NatFact]
    [Trait("run", "full")]
    public async Task VLAN_parent_works_without_a_firewall_rule()
    {
        var docker = fixture.Docker;
        await docker.RunChecked("network create -d ipvland --subnet 10.6.0.0/24 -o parent=eth0.20 -o nat=on vlan");
        await docker.RunChecked("run -d --name vlan --network vlan -p 8083:80 -p 8083:80/udp alpine sleep 1000");
        var container = $"/proc/{await docker.GetPid("vlan")}/ns/net";
        await AssertSeenAs("192.168.1.250", container, "192.168.1.1:80");
        using (new AddressEcho(container))
            await AssertSeenAs("192.168.1.1", fixture.Router.Path, "192.168.1.250:8083");
        Assert.DoesNotContain((await fixture.Host.Ctl.Doctor()).Findings, f =>
            f is { Check: "firewall" or "nat-traffic", Level: not "ok" }
        );
        await docker.RunChecked("rm -f vlan");
    }

    private async Task AssertBridgeWorksAlongside(string container)
    {
        var docker = fixture.Docker;
        await docker.RunChecked("run -d --name bridged -p 8082:80 -p 8082:80/udp alpine sleep 1000");
        var bridged = $"/proc/{await docker.GetPid("bridged")}/ns/net";
        using (new AddressEcho(bridged))
        {
            await AssertSeenAs("192.168.1.1", fixture.Router.Path, "192.168.1.250:8082");
            using var client = Open(container, ProtocolType.Tcp);
            Assert.Matches(@"^\d+\.", await Query(client, "192.168.1.250:8082"));
        }

        await AssertSeenAs("192.168.1.250", bridged, "192.168.1.1:80");
        var conflict = await docker.Run("run -d --network shop -p 8082:80 alpine sleep 60");
        Assert.Contains("a process on this host is using port 8082", conflict.Err, StringComparison.Ordinal);
        await docker.RunChecked("rm -f bridged");
    }

    /// <summary>A bridge's container can take the port only while the daemon is stopped.</summary>
    private async Task AssertPortIsReserved()
    {
        var (docker, host) = (fixture.Docker, fixture.Host);
        var late = await docker.Run("run -d --name late -p 0.0.0.0:8081:80 alpine sleep 1000");
        Assert.Contains("address already in use", late.Err, StringComparison.Ordinal);

        await host.Daemon.Stop();
        await docker.RunChecked("start late");
        await host.Daemon.Start();
        await host.WaitForDoctor($"publishes 8081:80/tcp, {SharedPort}");
        await docker.RunChecked("rm -f late");
    }

    private async Task<string> QueryPort(int port = 8081)
    {
        using var client = Open(fixture.Router.Path, ProtocolType.Tcp);
        return await Query(client, $"192.168.1.250:{port}");
    }
}
