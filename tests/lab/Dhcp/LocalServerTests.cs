using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Dhcp;

/// <summary>Tests DHCP servers that run on the ipvland host, or in a container on the same parent.</summary>
public sealed class LocalServerTests(SingleHostFixture fixture) : DhcpTestBase(fixture)
{
    [DhcpFact]
    public Task Dnsmasq_on_the_host_grants_renews_and_releases_a_lease() => AssertDnsmasqServes(inContainer: false);

    [DhcpFact]
    public Task Dnsmasq_in_a_container_grants_renews_and_releases_a_lease() => AssertDnsmasqServes(inContainer: true);

    [DhcpFact(DhcpLan.Kea)]
    [Trait("run", "full")]
    public async Task Kea_grants_renews_and_releases_a_lease_on_the_host_and_in_a_container()
    {
        foreach (var inContainer in new[] { false, true })
        {
            await AssertServes(
                inContainer,
                server => server.StartKea(""" "valid-lifetime": 3600, "renew-timer": 2 """),
                "DHCP4_RELEASE .*address {0} was released"
            );
        }
    }

    [DhcpFact(DhcpLan.Dhcpd)]
    [Trait("run", "full")]
    public async Task Dhcpd_grants_renews_and_releases_a_lease_on_the_host_and_in_a_container()
    {
        foreach (var inContainer in new[] { false, true })
        {
            await AssertServes(
                inContainer,
                server => server.StartDhcpd("option dhcp-renewal-time 2;"),
                @"DHCPRELEASE of {0} .*\(found\)"
            );
        }
    }

    private Task AssertDnsmasqServes(bool inContainer) =>
        AssertServes(
            inContainer,
            server => server.StartDnsmasq("--dhcp-option=option:T1,3"),
            @"DHCPRELEASE\(eth0\) {0} \S+ *\n"
        );

    /// <param name="release">The pattern of the server's log line for a release, with {0} for the address.</param>
    private async Task AssertServes(bool inContainer, Func<DhcpLan, Task> start, string release)
    {
        var netns = Host.Namespace;
        if (inContainer)
        {
            await Host.CreateNetwork("--subnet 192.168.1.0/24 --ip-range 192.168.1.48/28 -o parent=eth0 fixed");
            netns = (await Host.RunContainer("fixed --ip 192.168.1.53")).Namespace;
        }

        await using (var server = new DhcpLan(netns))
        {
            await start(server);
            await CreateNetwork();

            var container = await Host.RunContainer("lan");

            Assert.Equal(inContainer ? "192.168.1.53" : "192.168.1.250", (await GetLease(container)).Server);
            await container.AssertCanPing("192.168.1.1");
            await WaitForRenewal(container);
            var pattern = release.Replace("{0}", await GetAddress(container), StringComparison.Ordinal);
            await Host.RemoveContainer(container);
            await Eventually.Holds(() => Task.Run(() => Assert.Matches(pattern, server.Log)), 10, Host);
        }

        await LabHost.Clear(Host);
    }
}
