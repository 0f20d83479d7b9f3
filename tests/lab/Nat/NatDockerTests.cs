using System.Net.Sockets;
using Xunit;
using static IpvlanActors.Tests.Lab.Nat.AddressEcho;

namespace IpvlanActors.Tests.Lab.Nat;

/// <summary>Tests <c>nat=on</c> with a dockerd that has its default bridge and iptables rules.</summary>
public sealed class NatDockerTests(NatHostFixture fixture) : IClassFixture<NatHostFixture>, IAsyncLifetime
{
    public Task InitializeAsync() => fixture.Docker.Start();

    public Task DisposeAsync() => fixture.Docker.Stop();

    [NatFact]
    public async Task Manual_example_publishes_a_port_that_a_second_container_cannot_take()
    {
        var docker = fixture.Docker;
        await fixture.TypeManual("docker run", script =>
            script.Replace("nat=only", "nat=on", StringComparison.Ordinal)
        );
        var container = $"/proc/{await docker.GetPid("shop")}/ns/net";
        await AssertSeenAs("192.168.1.250", container, "192.168.1.1:80");
        using (new AddressEcho(container))
        {
            Assert.Equal("192.168.1.1", await QueryPort());
            await AssertBridgeWorksAlongside(container);
        }

        var second = await docker.Run("run -d --network shop -p 8081:81 alpine sleep 60");
        Assert.Contains("already publishes 8081:80/tcp", second.Err, StringComparison.Ordinal);
        await docker.RunChecked("rm -f shop");
        Assert.Equal("ConnectionRefused", await QueryPort());

        await docker.RunChecked("run -d --name any --network shop -p 80 alpine sleep 1000");
        Assert.Contains(" 61000:80/tcp", await fixture.Host.Ctl.RunChecked("endpoint ls"), StringComparison.Ordinal);
        using (new AddressEcho($"/proc/{await docker.GetPid("any")}/ns/net"))
            Assert.Equal("192.168.1.1", await QueryPort(61000));
        await docker.RunChecked("rm -f any");
    }

    /// <summary>Docker passes the ports to the first network, and makes the first by name the gateway.</summary>
    [NatFact]
    [Trait("run", "full")]
    public async Task Published_port_works_with_a_bridge_in_any_order()
    {
        var docker = fixture.Docker;
        await docker.RunChecked("network create -d ipvland --subnet 10.5.0.0/24 -o parent=eth0 -o nat=on nat");
        await docker.RunChecked("network create a");
        await docker.RunChecked("network create z");
        foreach (var (first, second) in new[] { ("a", "nat"), ("z", "nat"), ("nat", "a"), ("nat", "z") })
        {
            var name = $"{first}-{second}";
            await docker.RunChecked($"run -d --name {name} --network {first} -p 8084:80 alpine sleep 1000");
            await docker.RunChecked($"network connect {second} {name}");
            var container = $"/proc/{await docker.GetPid(name)}/ns/net";
            await AssertSeenAs("192.168.1.250", container, "192.168.1.1:80");
            using (new AddressEcho(container))
                Assert.Equal((name, "192.168.1.1"), (name, await QueryPort(8084)));
            await docker.RunChecked($"rm -f {name}");
        }

        await docker.RunChecked("network rm a z nat");
    }

    [NatFact]
    [Trait("run", "full")]
    public async Task VLAN_parent_works_once_the_rule_that_doctor_suggests_is_added()
    {
        const string Rule = "iptables -t filter -A FORWARD -d 10.6.0.0/24 -j ACCEPT";
        var docker = fixture.Docker;
        await docker.RunChecked("network create -d ipvland --subnet 10.6.0.0/24 -o parent=eth0.20 -o nat=on vlan");
        await docker.RunChecked("run -d --name vlan --network vlan -p 8083:80 -p 8083:80/udp alpine sleep 1000");
        Assert.Contains(Rule, (await fixture.Host.Ctl.Run("doctor")).Out, StringComparison.Ordinal);

        (await fixture.Host.Namespace.Run(Rule.Split(' '))).EnsureSuccess();
        var container = $"/proc/{await docker.GetPid("vlan")}/ns/net";
        await AssertSeenAs("192.168.1.250", container, "192.168.1.1:80");
        using (new AddressEcho(container))
            await AssertSeenAs("192.168.1.1", fixture.Router.Path, "192.168.1.250:8083");
        Assert.DoesNotContain(Rule, (await fixture.Host.Ctl.Run("doctor")).Out, StringComparison.Ordinal);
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

        const string Finding = "publishes 8081:80/tcp, but a process or a container on Docker's bridge";
        Assert.DoesNotContain(Finding, (await fixture.Host.Ctl.Run("doctor")).Out, StringComparison.Ordinal);
        await docker.RunChecked("run -d --name late -p 0.0.0.0:8081:80 alpine sleep 1000");
        Assert.Contains(Finding, (await fixture.Host.Ctl.Run("doctor")).Out, StringComparison.Ordinal);
        await docker.RunChecked("rm -f late");
    }

    private async Task<string> QueryPort(int port = 8081)
    {
        using var client = Open(fixture.Router.Path, ProtocolType.Tcp);
        return await Query(client, $"192.168.1.250:{port}");
    }
}
