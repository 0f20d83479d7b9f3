using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Dhcp;

[Trait("run", "full")]
public sealed class BusyServerTests : OwnClusterTestBase
{
    [DhcpFact]
    public async Task Concurrent_joins_on_several_hosts_wait_for_a_server_that_pings()
    {
        await StartCluster(new(4) { Subnet = "192.168.1" });
        await using var server = new DhcpLan(await AddRouter("192.168.1.254/24")) { Pings = true };
        await server.StartDnsmasq();
        await CreateNetwork("-o parent=eth0 -o addresses=dhcp lan");
        List<(LabHost Host, Container Container)> created = [];
        foreach (var host in Hosts.Concat(Hosts))
            created.Add((host, await host.NewContainer()));

        var containers = await Task.WhenAll(created.Select(c => c.Host.Join(c.Container, "lan")));

        var addresses = await Task.WhenAll(containers.Select(container => container.GetAddresses()));
        Assert.Equal(8, addresses.Select(all => all[0]).Distinct().Count());
    }
}
