using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Dhcp;

/// <summary>Tests the main path of <c>addresses=dhcp</c> against dnsmasq.</summary>
public sealed class DhcpTests(SingleHostFixture fixture) : DhcpTestBase(fixture)
{
    [DhcpFact]
    public async Task Manual_example_leases_and_releases_an_address()
    {
        await Server.StartDnsmasq("--dhcp-host=web,192.168.1.50");
        await TypeManual("ipvlanctl network create");
        Assert.Matches("192.168.1.50 web ff:00:00:00:01:00:04:", Server.Leases);
        Assert.Contains("192.168.1.50/24", await Host.Ctl.RunChecked("endpoint ls"), StringComparison.Ordinal);
        Assert.Contains("web", await Host.Ctl.RunChecked("whois 192.168.1.50"), StringComparison.Ordinal);
        Assert.Matches(
            "Lease:? +bound, from 192.168.1.1",
            await Host.Ctl.RunChecked("endpoint inspect web --format table")
        );
        await Host.WaitForMetric("leases.*current", "1");
        Assert.Equal(Support.Ctl.Refused, (await Host.Ctl.Run("network rm lan")).ExitCode);

        await TypeManual("network rm");
        await Eventually.IsTrue(() => Server.Leases.Length == 0, "the lease was not released", 10, Host);
    }

    [DhcpFact]
    public async Task Two_containers_keep_their_leases_across_restarts_of_the_daemon_and_the_server()
    {
        string[] options =
        [
            "--dhcp-option=option:T1,3",
            "--dhcp-option=option:mtu,1400",
            "--dhcp-option=option:router,192.168.1.2",
            "--dhcp-option=option:classless-static-route,0.0.0.0/0,192.168.1.1,10.20.0.0/16,192.168.1.3",
            "--dhcp-option=option:dns-server,192.168.1.53",
            "--dhcp-option=option:domain-search,a.example.test,b.example.test",
        ];
        await Server.StartDnsmasq(options);
        await CreateNetwork();
        Container[] containers = [await Host.RunContainer("lan"), await Host.RunContainer("lan")];
        var addresses = await Task.WhenAll(containers.Select(GetAddress));
        Assert.NotEqual(addresses[0], addresses[1]);

        await Host.Daemon.Kill();
        await Server.StartDnsmasq(options);
        await Host.Daemon.Start();

        foreach (var (container, address) in containers.Zip(addresses))
        {
            await WaitForRenewal(container);
            await container.AssertConfiguration(
                [$"{address}/24"],
                [
                    "default via 192.168.1.1 dev eth0",
                    "10.20.0.0/16 via 192.168.1.3 dev eth0",
                    $"192.168.1.0/24 dev eth0 proto kernel scope link src {address}",
                ],
                mtu: 1400
            );
            await container.AssertCanPing(["192.168.1.1", .. addresses]);
            var lease = await GetLease(container);
            Assert.Equal(["192.168.1.53"], lease.DnsServers);
            Assert.Equal(["a.example.test", "b.example.test"], lease.SearchDomains);
            Assert.Contains($"DHCPACK(eth0) {address}", Server.Log, StringComparison.Ordinal);
        }

        Assert.DoesNotContain("DHCPDISCOVER", Server.Log, StringComparison.Ordinal);
        (
            await Shell.Run($"{Machine.BinDirectory}/ipvland", ["journal", "verify", "--data", Host.Daemon.Data])
        ).EnsureSuccess();
    }

    private async Task TypeManual(string text)
    {
        var script = $"""
            export PATH="{Machine.BinDirectory}:$PATH" IPVLAND_SOCKET="{Host.Daemon.Socket}"
            {Manual.GetCommands("dhcp.md", text)}
            """;
        var result = await Shell.Run("nsenter", [$"--net={Host.Namespace.Path}", "bash", "-exc", script], seconds: 60);
        Assert.True(result.ExitCode == 0, $"{result}\n{Host.Daemon.LogTail()}\n{Server.Log}");
    }
}
