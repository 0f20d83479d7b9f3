using System.Net.Sockets;
using IpvlanActors.Tests.Lab.Cni;
using Xunit;
using static IpvlanActors.Tests.Lab.Nat.AddressEcho;

namespace IpvlanActors.Tests.Lab.Nat;

/// <summary>Publishes ports with real Podman, through netavark and through its CNI backend.</summary>
public sealed class NatPodmanTests(NatHostFixture fixture) : IClassFixture<NatHostFixture>
{
    private const string Mac = "02:00:5e:00:53:07";

    [NatNetavarkFact]
    public async Task Podman_publishes_ports_until_the_container_is_removed()
    {
        await using var podman = new NetavarkPodman(fixture.Host);
        await podman.Install();
        await podman.RunChecked("network create -d ipvland --subnet 10.5.0.0/24 --subnet fd05::/64 -o nat=on shop");
        await podman.RunChecked("network create -d ipvland --subnet 10.3.0.0/24 --internal -o nat=on back");
        await podman.RunChecked(
            $"run -d --name shop --network back --network shop:mac={Mac} -p 8084:80 -p 8084:80/udp alpine sleep 1000"
        );
        Assert.Contains(Mac, await podman.RunChecked("exec shop ip link"), StringComparison.Ordinal);
        var container = $"/proc/{await podman.GetPid("shop")}/ns/net";
        await AssertSeenAs("192.168.1.250", container, "192.168.1.1:80");
        using (new AddressEcho(container))
        {
            await AssertSeenAs("192.168.1.1", fixture.Router.Path, "192.168.1.250:8084");
            await AssertSeenAs("fd01::1", fixture.Router.Path, "[fd01::250]:8084");
            await AssertSeenAs("10.5.0.1", fixture.Host.Namespace.Path, "127.0.0.1:8084");
        }

        await podman.RunChecked("rm -f -t 0 shop");
        await AssertClosed("192.168.1.250:8084");
        await fixture.Host.Ctl.RunChecked("network rm shop back");
        Assert.Equal("0", await fixture.Host.Namespace.Sysctl("ipv4/ip_forward"));
    }

    [NatCniFact]
    [Trait("run", "full")]
    public async Task CNI_runtime_publishes_its_port_mappings_until_the_container_is_removed()
    {
        using var podman = new CniPodman();
        await podman.Install(
            $$"""
            {"type":"ipvland","socket":"{{fixture.Host.Daemon.Socket}}","master":"eth0","nat":true,
             "capabilities":{"portMappings":true},"ipam":{"type":"ipvland","subnet":"10.4.0.0/24"} }
            """
        );
        await podman.RunChecked($"{CniPodman.RunCommand} -d --name a -p 8085:80 -p 8085:80/udp busy sleep 1000");
        using (new AddressEcho($"/proc/{await podman.RunChecked("inspect -f {{.State.Pid}} a")}/ns/net"))
            await AssertSeenAs("192.168.1.1", fixture.Router.Path, "192.168.1.250:8085");
        await podman.RunChecked("rm -f -t 0 a");
        await AssertClosed("192.168.1.250:8085");
    }

    private async Task AssertClosed(string port)
    {
        using var client = Open(fixture.Router.Path, ProtocolType.Tcp);
        Assert.Equal("ConnectionRefused", await Query(client, port));
    }

    private sealed class NatNetavarkFactAttribute : FactAttribute
    {
        public NatNetavarkFactAttribute() =>
            Skip = NatFactAttribute.SkipReason ?? NetavarkFactAttribute.GetSkipReason();
    }

    private sealed class NatCniFactAttribute : FactAttribute
    {
        public NatCniFactAttribute() =>
            Skip = NatFactAttribute.SkipReason ?? (File.Exists("/usr/bin/podman") ? null : "needs podman");
    }
}
