using System.Text.RegularExpressions;
using IpvlanActors.Tests.Lab.Dns;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Dhcp;

/// <summary>Tests <c>addresses=dhcp</c> with Kea, and with servers that refuse, fail or are misconfigured.</summary>
[Trait("run", "full")]
public sealed class DhcpServerTests(SingleHostFixture fixture) : DhcpTestBase(fixture)
{
    private const string FrequentRenewals = "--dhcp-option=option:T1,3";

    [DhcpFact(DhcpLan.Kea)]
    public async Task Kea_renews_two_leases_after_restarts_and_accepts_a_release()
    {
        const string Settings = """ "valid-lifetime": 3600, "renew-timer": 3, "rebind-timer": 10 """;
        await Server.StartKea(Settings);
        await CreateNetwork();
        var (first, second) = (await Host.RunContainer("lan"), await Host.RunContainer("lan"));

        await Host.Daemon.Stop();
        await Server.StartKea(Settings);
        await Host.Daemon.Start();
        await WaitForRenewal(first);
        await WaitForRenewal(second);
        await first.AssertAddresses("192.168.1.100/24");
        await second.AssertAddresses("192.168.1.101/24");
        await first.AssertCanPing("192.168.1.1", "192.168.1.101");

        await Host.RemoveContainer(first);
        await Eventually.Holds(() => AssertLogged("DHCP4_RELEASE .*192.168.1.100"), 10, Host);
        await WaitForRenewal(second);
    }

    [DhcpFact(DhcpLan.Kea)]
    public async Task Lease_that_expired_while_the_daemon_was_stopped_is_requested_again()
    {
        await Server.StartKea(""" "valid-lifetime": 8 """);
        await CreateNetwork();
        var container = await Host.RunContainer("lan");

        await Host.Daemon.Stop();
        await Task.Delay(TimeSpan.FromSeconds(8));
        await Host.Daemon.Start();

        await WaitForRenewal(container);
        await container.AssertAddresses("192.168.1.100/24");
    }

    [DhcpFact]
    public async Task Unanswered_renewal_is_reported_and_the_container_stays_connected()
    {
        await Server.StartDnsmasq(FrequentRenewals);
        await CreateNetwork();
        var container = await Host.RunContainer("lan");

        await Server.Stop();

        await Eventually.Holds(
            async () => Assert.Matches("192.168.1.1 does not respond", (await Host.Ctl.Run("status")).Out),
            30,
            Host
        );
        await container.AssertCanPing("192.168.1.1");
    }

    [DhcpFact(DhcpLan.Kea)]
    public async Task Lease_is_rebound_when_its_server_has_a_new_identifier()
    {
        const string Settings = """ "valid-lifetime": 3600, "renew-timer": 2, "rebind-timer": 3 """;
        await Server.StartKea(Settings);
        await CreateNetwork();
        var container = await Host.RunContainer("lan");

        await Host.Daemon.Stop();
        await Server.StartKea(
            Settings + """, "option-data": [ { "name": "dhcp-server-identifier", "data": "192.168.1.9" } ]"""
        );
        await Host.Daemon.Start();

        await Eventually.Holds(async () => Assert.Equal("192.168.1.9", (await GetLease(container)).Server), 30, Host);
    }

    [DhcpFact]
    public async Task Join_fails_when_no_server_responds()
    {
        await CreateNetwork();
        await AssertJoinFails("no DHCP server responded");
    }

    [DhcpFact]
    public async Task Second_join_fails_when_dnsmasq_ignores_client_identifiers()
    {
        await Server.StartDnsmasq(FrequentRenewals, "--dhcp-ignore-clid");
        await AssertOnlyFirstJoinSucceeds();
    }

    [DhcpFact(DhcpLan.Kea)]
    public async Task Second_join_fails_when_Kea_ignores_client_identifiers()
    {
        await Server.StartKea(""" "valid-lifetime": 3600, "renew-timer": 3, "match-client-id": false """);
        await AssertOnlyFirstJoinSucceeds();
    }

    [DhcpFact]
    public async Task Hosts_own_address_is_neither_assigned_nor_declined_nor_released()
    {
        var mac = (await Host.Namespace.Run("ip", "-br", "link", "show", "eth0")).Out.Split(
            ' ',
            StringSplitOptions.RemoveEmptyEntries
        )[2];
        await Server.StartDnsmasq($"--dhcp-host={mac},192.168.1.250");
        await CreateNetwork();

        await AssertJoinFails("192.168.1.250, which belongs to this host");

        Assert.DoesNotMatch("DHCP(REQUEST|DECLINE|RELEASE)", Server.Log);
    }

    [DhcpFact("/usr/bin/busybox")]
    public async Task Hosts_own_client_keeps_its_lease_while_containers_come_and_go()
    {
        await Server.StartDnsmasq();
        await CreateNetwork();
        var own = await RunHostClient();

        var container = await Host.RunContainer("lan");
        var address = await GetAddress(container);
        Assert.NotEqual(own, address);
        Assert.Equal(own, await RunHostClient());
        await Host.RemoveContainer(container);

        await Eventually.IsTrue(
            () => Server.Leases.Length > 0 && !Server.Leases.Contains($" {address} ", StringComparison.Ordinal),
            "no release",
            10,
            Host
        );
        Assert.Contains($" {own} ", Server.Leases, StringComparison.Ordinal);
    }

    [DhcpFact(DhcpLan.Kea)]
    public async Task Address_that_another_device_uses_is_declined()
    {
        await Server.StartKea(""" "valid-lifetime": 3600 """);
        await CreateNetwork();
        await Netns.Batch("netns add dhcp-device");
        try
        {
            await Router.Ip("link add device link eth0 type macvlan mode bridge", "link set device netns dhcp-device");
            await Shell.Run(
                "sh",
                ["-c", "ip -n dhcp-device addr add 192.168.1.100/24 dev device; ip -n dhcp-device link set device up"]
            );

            var container = await Host.RunContainer("lan");

            await container.AssertAddresses("192.168.1.101/24");
            await Eventually.Holds(() => AssertLogged("DHCP4_DECLINE_LEASE .*192.168.1.100"), 10, Host);
        }
        finally
        {
            await Netns.Batch("netns del dhcp-device");
        }
    }

    [DhcpFact]
    public async Task Concurrent_joins_get_distinct_addresses_and_a_recreated_endpoint_gets_its_own_again()
    {
        await Server.StartDnsmasq();
        await CreateNetwork();
        Container[] containers = [await Host.NewContainer(), await Host.NewContainer(), await Host.NewContainer()];
        await Task.WhenAll(containers.Select(c => Host.Ctl.RunChecked(LabHost.JoinCommand(c, "lan"))));
        Assert.Equal(3, (await Task.WhenAll(containers.Select(GetAddress))).Distinct().Count());
        var before = (await GetAddress(containers[2]), (await GetLease(containers[2])).ClientId);

        foreach (var container in containers)
            await Host.Ctl.RunChecked($"endpoint rm {container.Name}");
        await Host.Join(containers[2], "lan");

        Assert.Equal(before, (await GetAddress(containers[2]), (await GetLease(containers[2])).ClientId));
    }

    [DhcpFact]
    public async Task Host_access_endpoint_has_a_lease_of_its_own_while_there_are_containers()
    {
        await Server.StartDnsmasq(FrequentRenewals);
        await Host.CreateNetwork("-o parent=eth0 -o addresses=dhcp -o host_access=true lan");
        var container = await Host.RunContainer("lan");
        var address = await GetAddress(container);

        await Eventually.Holds(async () => Assert.True(await Host.Namespace.PingOnce(address)), 20, Host);
        await WaitForRenewal(new(Host.Namespace, "@host"));
        Assert.True(await Host.Namespace.CanReach(address));

        await Host.RemoveContainer(container);
        await Eventually.IsTrue(() => Server.Leases.Length == 0, "a lease was not released", 20, Host);
    }

    [DnsFact]
    public async Task Dual_stack_endpoint_resolves_by_name_and_keeps_its_lease_without_a_link()
    {
        await Server.StartDnsmasq(FrequentRenewals);
        await Host.CreateNetwork("--subnet fd07::/64 -o parent=eth0 -o addresses=dhcp -o dns=on lan");
        var container = await Host.RunContainer("lan");
        var address = await GetAddress(container);
        await Eventually.Holds(
            async () =>
                Assert.Equal(
                    [address],
                    await container.Namespace.Resolve(DnsTools.Local, $"{container.Name}.lan.ipvland.internal")
                ),
            10,
            Host
        );

        await Host.Ctl.RunChecked($"endpoint leave {container.Name}");
        await Router.Ip("neigh flush dev eth0");
        await WaitForRenewal(container);
        await Host.Ctl.RunChecked(LabHost.JoinCommand(container, "lan"));

        await container.AssertAddresses($"{address}/24", "fd07::2/64");
    }

    private async Task AssertOnlyFirstJoinSucceeds()
    {
        await CreateNetwork();
        var first = await Host.RunContainer("lan");

        await AssertJoinFails($"belongs to endpoint {first.Name}.*ignores client identifiers");

        await WaitForRenewal(first);
        Assert.DoesNotMatch("DECLINE|RELEASE", Server.Log);
    }

    /// <summary>Obtains a lease for the host with udhcpc, without configuring it, and returns the address.</summary>
    private async Task<string> RunHostClient()
    {
        var result = await Host.Namespace.Run("busybox", "udhcpc", "-fqn", "-i", "eth0", "-s", "/bin/true");
        return (result.EnsureSuccess().Out + result.Err).Split("lease of ")[1].Split(' ')[0];
    }

    private Task AssertLogged(string pattern)
    {
        var log = Server.Log;
        Assert.True(Regex.IsMatch(log, pattern), $"The server did not log '{pattern}':\n{log}");
        return Task.CompletedTask;
    }
}
