using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;
using IpvlanActors.Domain.Networks;
using IpvlanActors.Netlink;
using IpvlanActors.Tests.Lab.Docker;
using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Support;
using Xunit;
using static IpvlanActors.Tests.Lab.Nat.AddressEcho;

namespace IpvlanActors.Tests.Lab.Nat;

public sealed class NatRackTests() : LabCluster(new(3) { HasTwoRacks = true })
{
    [NatFact]
    public async Task Containers_keep_their_addresses_between_racks_and_use_the_hosts_for_other_traffic()
    {
        await CreateNetwork("--subnet 10.9.0.0/24 --subnet fd09:9::/64 -o parent=eth0 -o nat=on web_net");
        var near = await H1.RunContainer("web_net --ip 10.9.0.10 --ip6 fd09:9::10");
        var far = await H3.RunContainer(
            "web_net --ip 10.9.0.200 --ip6 fd09:9::200 --publish 8080:80 --publish 8080:80/udp"
        );
        await CreateNetwork("--subnet 10.7.0.0/24 -o parent=eth0 -o address_probe=off lan");
        await H3.RunContainer("lan");

        // The router drops containers' addresses, and connections of which it sees only one direction.
        const string Firewall = """
            table inet router {
              chain transit {
                type filter hook forward priority 0
                ip saddr 10.9.0.0/24 drop; ip6 saddr fd09:9::/64 drop; ct state invalid drop
              }
            }
            """;
        (await Routers[0].Run("nft", Firewall)).EnsureSuccess();
        await near.AssertCanPing("10.9.0.200", "fd09:9::200");
        await AssertLargePacketsPass(near, far);
        using var server = new AddressEcho(far.Namespace.Path);

        await AssertSeenAs("10.9.0.10", near.Namespace.Path, "10.9.0.200:80");
        await AssertSeenAs("fd09:9::10", near.Namespace.Path, "[fd09:9::200]:80");
        await AssertSeenAs("10.1.0.1", near.Namespace.Path, "10.2.0.3:8080");
        await AssertSeenAs("fd01::1", near.Namespace.Path, "[fd02::3]:8080");
        await AssertSeenAs("10.1.0.2", H2.Namespace.Path, "10.9.0.200:80");
        await AssertSeenAs("fd01::2", H2.Namespace.Path, "[fd09:9::200]:80");
        await AssertProbeFindsOnly(H2, "eth0", "10.9.0.10", "fd09:9::10");

        // No process has bound the tunnel's port.
        var join = LabHost.JoinCommand(await H1.NewContainer(), "web_net --publish 4055:80/udp");
        Assert.Contains("ipvland itself uses port 4055", (await H1.Ctl.Run(join)).Err, StringComparison.Ordinal);
    }

    [NatFact]
    [Trait("run", "full")]
    public async Task Address_probe_finds_containers_on_a_parent_without_addresses()
    {
        await CreateNetwork("--subnet 10.9.0.0/24 --subnet fd09:9::/64 -o parent=eth0.62 -o nat=on tagged");
        await H1.RunContainer("tagged --ip 10.9.0.10 --ip6 fd09:9::10");

        // The probe is refused until the new link has completed duplicate address detection for its source address.
        await Eventually.Holds(
            async () =>
            {
                var usable = await H2.Namespace.Run("ip", "-6", "address", "show", "dev", "eth0.62", "-tentative");
                Assert.Contains("fe80:", usable.Out, StringComparison.Ordinal);
            },
            seconds: 10
        );
        await AssertProbeFindsOnly(H2, "eth0.62", "10.9.0.10", "fd09:9::10");
    }

    [NatFact]
    [Trait("run", "full")]
    public async Task Docker_container_fetches_a_page_serves_a_port_and_reaches_another_rack()
    {
        await CreateNetwork("--subnet 10.8.0.0/24 -o parent=eth0 -o nat=on shop");
        var far = await H3.RunContainer("shop --ip 10.8.0.200");
        await using var docker = new Dockerd(H1.Namespace) { HasFirewall = true };
        await docker.Prepare();
        await H1.Daemon.Stop();
        H1.Daemon.Config = H1.Daemon.Config with { Docker = $"enabled = on, api = \"{docker.Socket}\"" };
        await H1.Daemon.Start();
        await WaitUntilSettled();
        await docker.Start();
        await docker.RunChecked("network create -d ipvland --subnet 10.8.0.0/24 -o network=shop shop");
        await docker.RunChecked(
            "run -d --name shop --network shop --ip 10.8.0.10 -p 8081:80 -p 8081:80/udp alpine sleep 1000"
        );
        var container = $"/proc/{await docker.GetPid("shop")}/ns/net";

        // The other rack's router has no route to the containers.
        using (new AddressPage(Routers[1].Path))
            Assert.Equal("10.1.0.1", await docker.RunChecked("exec shop busybox wget -q -O - http://10.2.0.254/"));
        using (new AddressEcho(container))
            await AssertSeenAs("192.0.2.2", Routers[1].Path, "10.1.0.1:8081");
        Assert.True(await docker.CanPing("shop", "10.8.0.200"));
        using (new AddressEcho(far.Namespace.Path))
            await AssertSeenAs("10.8.0.10", container, "10.8.0.200:80");
        await docker.RunChecked("rm -f shop");
    }

    /// <summary>Asserts that path MTU discovery and fragments work through the tunnel.</summary>
    internal static async Task AssertLargePacketsPass(Container from, Container to)
    {
        foreach (var address in await to.GetAddresses())
        {
            Assert.Equal(1_000_000, await TwoRacks.TunnelTests.TransferMegabyte(to, address, from));
            Assert.Matches("mtu 14[35]0", (await from.Namespace.Run("ip", "route", "get", address)).Out);
            (await from.Namespace.Run("ping", "-nc1", "-w10", "-s4000", address)).EnsureSuccess();
        }
    }

    /// <summary>Probes each address and its successor, which is unused, from another host on the segment.</summary>
    private static async Task AssertProbeFindsOnly(LabHost from, string parent, params string[] addresses)
    {
        using var kernel = KernelHost.RunInNamespace(from.Namespace.Path, () => new LinuxKernel());
        foreach (var address in addresses.Select(a => Ip.Parse(a)))
        {
            // Retry, because on a busy machine the reply may arrive after the probe times out.
            await Eventually.Holds(
                async () =>
                {
                    var replies = await kernel.ProbeAddresses(
                        LinkName.Parse(parent),
                        IpvlanMode.L3,
                        [address, address.Offset(1)],
                        ProbeOptions.Thorough
                    );
                    Assert.Equal(address, Assert.Single(replies).Address);
                },
                seconds: 10
            );
        }
    }
}

[Trait("run", "full")]
public sealed class Ipv6NatRackTests() : LabCluster(new(3) { HasTwoRacks = true, IsOverIpv6 = true })
{
    [NatFact]
    public async Task Large_packets_pass_a_tunnel_over_IPv6()
    {
        await CreateNetwork("--subnet 10.9.0.0/24 --subnet fd09:9::/64 -o parent=eth0 -o nat=on web_net");
        var (near, far) = (await H1.RunContainer("web_net"), await H3.RunContainer("web_net"));
        await near.AssertCanPing(far, seconds: 20);
        await NatRackTests.AssertLargePacketsPass(near, far);
    }
}
