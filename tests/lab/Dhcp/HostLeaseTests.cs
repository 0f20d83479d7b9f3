using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Dhcp;

/// <summary>Tests joins on a host that leases its own address with the MAC address that the endpoints share.</summary>
public sealed class HostLeaseTests(SingleHostFixture fixture) : DhcpTestBase(fixture)
{
    private const string HostAddress = "192.168.1.250";

    /// <summary>The option of udhcpc that omits the client identifier.</summary>
    private const string NoIdentifier = "-C";

    [DhcpFact(DhcpLan.Dhcpd)]
    public async Task Host_without_a_client_identifier_keeps_its_dhcpd_lease_while_containers_join()
    {
        await Server.StartDhcpd();
        await AssertJoinsLeaveHostLease(NoIdentifier);
    }

    [DhcpFact(DhcpLan.Dhcpd)]
    [Trait("run", "full")]
    public async Task Host_keeps_its_lease_when_dhcpd_pings_each_address()
    {
        await Server.StartDhcpd();
        await AssertHostGetsItsAddress(NoIdentifier, "-r", HostAddress); // The host would respond to the ping.
        await Server.StartDhcpd("ping-check true;");
        await AssertJoinsLeaveHostLease(NoIdentifier);
    }

    [DhcpFact(DhcpLan.Dhcpd)]
    [Trait("run", "full")]
    public async Task Host_keeps_its_lease_when_the_server_ignores_the_other_hardware_type()
    {
        await Server.StartDhcpd("""class "ring" { match if substring(hardware, 0, 1) = 06; ignore booting; }""");
        await AssertJoinsLeaveHostLease(NoIdentifier);
    }

    [DhcpFact(DhcpLan.Dhcpd)]
    [Trait("run", "full")]
    public async Task Server_that_accepts_only_the_hosts_MAC_address_serves_containers_if_the_host_has_an_identifier()
    {
        await StartWithAllowList();
        await AssertJoinsLeaveHostLease();
    }

    [DhcpFact(DhcpLan.Dhcpd)]
    [Trait("run", "full")]
    public async Task Join_is_refused_when_only_the_hosts_lease_is_on_offer()
    {
        await StartWithAllowList();
        await CreateNetwork();
        await AssertHostGetsItsAddress(NoIdentifier, "-r", HostAddress);

        await AssertJoinFails("could end the host's lease.*dhclient -i");

        await AssertHostGetsItsAddress(NoIdentifier);
    }

    [DhcpFact]
    [Trait("run", "full")]
    public async Task Join_is_refused_when_dnsmasq_matches_the_hosts_lease_by_MAC_address()
    {
        await Server.StartDnsmasq($"--dhcp-range={HostAddress},{HostAddress},1h");
        await CreateNetwork();
        await AssertHostGetsItsAddress(NoIdentifier, "-r", HostAddress);
        var leases = Server.Leases;

        await AssertJoinFails("belongs to this host.*make the host's own DHCP client send one");

        Assert.Equal(leases, Server.Leases);
    }

    [DhcpFact]
    public async Task Dnsmasq_reservation_is_requested_only_if_the_hosts_lease_has_an_identifier()
    {
        await Server.StartDnsmasq($"--dhcp-range={HostAddress},{HostAddress},1h", "--dhcp-host=web,192.168.1.50");
        await CreateNetwork();
        await AssertHostGetsItsAddress(NoIdentifier, "-r", HostAddress);
        var join = $"endpoint join lan --netns {(await Host.NewContainer()).Namespace.Path} --name web";

        var refused = await Host.Ctl.Run(join);

        await AssertHostGetsItsAddress(NoIdentifier);
        Assert.Matches("would end the host's lease.*dhclient -i", refused.Err);
        await AssertHostGetsItsAddress();
        await Host.Ctl.RunChecked(join);
        Assert.Equal(["192.168.1.50/24"], (await Host.Ctl.Endpoint("web")).Addresses);
        await AssertHostGetsItsAddress();
    }

    [DhcpFact]
    [Trait("run", "full")]
    public async Task Server_that_ignores_the_test_client_grants_a_reservation()
    {
        await Server.StartDnsmasq("--dhcp-ignore=tag:!known", "--dhcp-host=web,192.168.1.50");
        await CreateNetwork();

        await Host.Ctl.RunChecked($"endpoint join lan --netns {(await Host.NewContainer()).Namespace.Path} --name web");

        Assert.Equal(["192.168.1.50/24"], (await Host.Ctl.Endpoint("web")).Addresses);
    }

    private async Task AssertJoinsLeaveHostLease(params string[] options)
    {
        await CreateNetwork();
        await AssertHostGetsItsAddress([.. options, "-r", HostAddress]);

        var (first, second) = (await Host.RunContainer("lan"), await Host.RunContainer("lan"));

        await AssertHostGetsItsAddress(options);
        await second.AssertCanPing("192.168.1.1", await GetAddress(first));
        Assert.Contains(
            $"DHCPACK on {await GetAddress(first)} to {await GetMac()}",
            Server.Log,
            StringComparison.Ordinal
        );
    }

    private async Task StartWithAllowList() =>
        await Server.StartDhcpd($"deny unknown-clients; host h1 {{ hardware ethernet {await GetMac()}; }}");

    private async Task<string> GetMac() =>
        (await Host.Namespace.Run("ip", "-br", "link", "show", "eth0")).Out.Split(
            ' ',
            StringSplitOptions.RemoveEmptyEntries
        )[2];

    /// <summary>Obtains the host's lease with udhcpc, without configuring it.</summary>
    private async Task AssertHostGetsItsAddress(params string[] options)
    {
        var result = await Host.Namespace.Run(["busybox", "udhcpc", "-fqn", "-i", "eth0", "-s", "true", .. options]);
        Assert.True(
            (result.Out + result.Err).Contains($"lease of {HostAddress} ", StringComparison.Ordinal),
            $"{result}\n{Server.Log}"
        );
    }
}
