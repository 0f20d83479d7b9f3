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

        var containers = await Task.WhenAll(Hosts.SelectMany(host => new[] { host, host }).Select(Run));

        var addresses = await Task.WhenAll(containers.Select(container => container.GetAddresses()));
        Assert.Equal(8, addresses.Select(all => all[0]).Distinct().Count());

        static Task<Container> Run(LabHost host) => host.RunContainer("lan");
    }
}
