using IpvlanActors.Tests.Lab.Docker;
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
        await near.AssertCanPing("10.9.0.200", "fd09:9::200");
        using var server = new AddressEcho(far.Namespace.Path);

        await AssertSeenAs("10.9.0.10", near.Namespace.Path, "10.9.0.200:80");
        await AssertSeenAs("fd09:9::10", near.Namespace.Path, "[fd09:9::200]:80");
        await AssertSeenAs("10.1.0.1", near.Namespace.Path, "10.2.0.3:8080");
        await AssertSeenAs("fd01::1", near.Namespace.Path, "[fd02::3]:8080");

        // No process has bound the tunnel's port.
        var join = LabHost.JoinCommand(await H1.NewContainer(), "web_net --publish 4055:80/udp");
        Assert.Contains("ipvland itself uses port 4055", (await H1.Ctl.Run(join)).Err, StringComparison.Ordinal);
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
}
