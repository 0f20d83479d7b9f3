using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using IpvlanActors.Tests.Lab.Cni;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Dhcp;

/// <summary>Tests the recovery from lost leases in plain namespaces, with CNI and with Podman.</summary>
public sealed class LeaseRecoveryTests(SingleHostFixture fixture) : DhcpTestBase(fixture)
{
    private const string FrequentRenewals = "--dhcp-option=option:T1,3";

    [DhcpFact]
    public async Task Container_regains_its_address_from_a_router_that_has_forgotten_its_leases()
    {
        await Server.StartDnsmasq(FrequentRenewals);
        await CreateNetwork();
        var container = await Host.RunContainer("lan");
        var (address, index) = (await GetAddress(container), (await container.Snapshot()).Link("eth0").Index);

        await Host.Daemon.Kill(); // A renewal that found no server would not be retried for a long time.
        await Server.ForgetLeases();
        Server.IsAuthoritative = false;
        await Server.StartDnsmasq();
        await Host.Daemon.Start();

        await Eventually.IsTrue(() => Regex.IsMatch(Server.Log, "(?s)DHCPNAK.*DHCPACK"), "no new lease", 20, Host);
        await Host.WaitForHealthyLeases();
        await Eventually.Holds(() => AssertConnected(container, $"{address}/24"), 10, Host);
        Assert.Equal(index, (await container.Snapshot()).Link("eth0").Index);
    }

    [DhcpFact]
    public async Task Container_that_a_restored_journal_lacks_is_adopted_and_its_lease_is_renewed()
    {
        await Server.StartDnsmasq(FrequentRenewals);
        await CreateNetwork();
        var backup = Host.Daemon.Data + ".backup";
        (await Host.Ctl.Journal($"backup {backup}")).EnsureSuccess();
        var container = await Host.RunContainer("lan");
        var (address, lease) = (await GetAddress(container), await GetLease(container));
        await WaitForRenewal(container);

        await Host.Daemon.RestoreJournal(backup);
        await Host.Daemon.Start();

        await Eventually.Holds(async () => Assert.Equal(lease.ClientId, (await GetAdoptedLease()).ClientId), 20, Host);
        var adopted = await GetAdoptedLease();
        await Eventually.Holds(async () => Assert.True((await GetAdoptedLease()).Expires > adopted.Expires), 40, Host);
        await AssertConnected(container, $"{address}/24");
        await Host.WaitForHealthyLeases();
        await Host.Ctl.RunChecked($"endpoint rm {container.Id}");
        await Host.DeleteNamespace(container);
        await Eventually.IsTrue(() => Server.Log.Contains("DHCPRELEASE", StringComparison.Ordinal), "no release", 10);

        // An adopted endpoint keeps its ID, but takes the name of its namespace.
        async Task<EndpointLease> GetAdoptedLease() => (await Host.Ctl.Endpoint(container.Id)).Lease!;
    }

    [DhcpFact]
    [Trait("run", "full")]
    public async Task Refused_lease_is_replaced_in_a_namespace_and_a_CNI_container_waits_for_its_own_address()
    {
        await Server.StartDnsmasq(FrequentRenewals);
        await CreateNetwork();
        var (plain, pod) = (await Host.RunContainer("lan"), await Host.NewContainer());
        var conf = JsonNode.Parse(await DhcpRuntimeExamples.Read("CNI"))!.AsObject();
        conf["socket"] = Host.Daemon.Socket;
        var runtime = new CniRuntime(Host);
        var result = await runtime.Add(conf, pod);
        var podName = (await Host.Ctl.Endpoints()).Single(e => e.Name != plain.Name).Name;
        var podLease = (await Host.Ctl.Endpoint(podName)).Lease!;
        var podAddress = (string)result["ips"]![0]!["address"]!;
        var reservation = $"--dhcp-host=id:{(await GetLease(plain)).ClientId},192.168.1.60";
        var index = (await pod.Snapshot()).Link("eth0").Index;

        await Host.ReplaceServer(Server, reservation, $"--dhcp-host=id:{podLease.ClientId},192.168.1.61");

        await Host.WaitForStatus("now offers 192.168.1.61.*Restart container");
        Assert.Empty((await pod.Snapshot()).Link("eth0").GlobalAddresses);
        await Eventually.Holds(() => AssertConnected(plain, "192.168.1.60/24"), 20, Host);

        await Server.StartDnsmasq(reservation);

        await Eventually.Holds(() => AssertConnected(pod, podAddress), 30, Host);
        Assert.Equal(index, (await pod.Snapshot()).Link("eth0").Index);
        await Host.WaitForHealthyLeases();
        Assert.Equal((0, ""), await runtime.Check(conf, result, pod));
        Assert.Contains(plain.Name, await Host.Ctl.RunChecked("whois 192.168.1.60"), StringComparison.Ordinal);
        (
            await Shell.Run($"{Machine.BinDirectory}/ipvland", ["journal", "verify", "--data", Host.Daemon.Data])
        ).EnsureSuccess();
        await runtime.Delete(conf, pod);
    }

    [DhcpFact(DhcpLan.Kea)]
    [Trait("run", "full")]
    public async Task Expired_leases_are_regained_across_a_daemon_restart_and_IPv6_keeps_working()
    {
        await Server.StartKea(""" "valid-lifetime": 10 """);
        await Host.CreateNetwork("--subnet fd07::/64 -o parent=eth0 -o addresses=dhcp -o host_access=true lan");
        var container = await Host.RunContainer("lan");
        await Eventually.Holds(async () => Assert.True(await Host.Namespace.PingOnce("192.168.1.100")), 20, Host);

        await Server.Stop();

        await Host.WaitForStatus("192.168.1.100 .* is lost: it expired");
        await Eventually.Holds(() => container.AssertAddresses("fd07::2/64"), 10, Host);
        Assert.True(await Host.Namespace.CanReach("fd07::2"));
        var again = await Host.Ctl.Run(LabHost.JoinCommand(container, "lan"));
        Assert.Contains("lost its lease", again.Err, StringComparison.Ordinal);

        await Host.Daemon.Kill();
        await Host.Daemon.Start();
        await Server.StartKea(""" "valid-lifetime": 3600 """);

        await Host.WaitForHealthyLeases();
        await Eventually.Holds(() => container.AssertAddresses("192.168.1.100/24", "fd07::2/64"), 10, Host);
        await container.AssertCanPing("192.168.1.1");
        Assert.True(await Host.Namespace.CanReach("192.168.1.100"));
    }

    [DhcpFact]
    [Trait("run", "full")]
    public async Task Renewal_without_a_parent_blames_the_parent_and_resumes_when_it_is_back()
    {
        await Server.StartDnsmasq(FrequentRenewals);
        await Host.Namespace.Ip("link add spare link eth0 type macvlan mode bridge", "link set spare up");
        await Host.CreateNetwork("-o parent=spare -o addresses=dhcp lan");
        var container = await Host.RunContainer("lan");

        await Host.Namespace.Ip("link set spare down", "link set spare name away");

        await Host.WaitForStatus("lease-unrenewed: .*, and spare is missing.* Check the parent link");
        await Host.Namespace.Ip("link set away name spare", "link set spare up");
        await Host.WaitForHealthyLeases();
        await Host.RemoveContainer(container);
        await Host.RemoveNetwork("lan");
        await Host.Namespace.Ip("link del spare");
    }

    [NetavarkFact(DhcpLan.Dnsmasq)]
    [Trait("run", "full")]
    public async Task Podman_container_starts_before_the_server_and_gets_its_address_later()
    {
        await Server.StartDnsmasq(DhcpRuntimeExamples.ServerOptions);
        await using (var podman = new NetavarkPodman(Host))
        {
            await podman.Install();
            await podman.RunChecked("network create -d ipvland --ipam-driver dhcp -o parent=eth0 lan");
            await podman.RunChecked("run -d --name web --restart=always --network lan alpine sleep 1000");
            await podman.RunChecked("stop -t 0 web");
            await Server.Stop();

            // This is the command of podman-restart.service.
            var started = (await podman.Run("start --all --filter restart-policy=always")).EnsureSuccess();

            Assert.Contains("no DHCP server responded", started.Err, StringComparison.Ordinal);
            var pid = await podman.GetPid("web");
            Assert.Empty((await Netns.SnapshotProcess(pid)).Link("eth0").GlobalAddresses);
            await Host.WaitForStatus("endpoint web .* no server responded when the container started");

            await Server.StartDnsmasq(DhcpRuntimeExamples.ServerOptions);

            await Eventually.Holds(
                async () => DhcpRuntimeExamples.AssertConfigured(await Netns.SnapshotProcess(pid), "192.168.1.50/24"),
                30,
                Host
            );
            Assert.True(await Router.CanReach("192.168.1.50"));
            await Host.WaitForHealthyLeases();
            await podman.RunChecked("network reload web");
            Assert.Equal(
                "192.168.1.50",
                await podman.RunChecked("inspect -f {{.NetworkSettings.Networks.lan.IPAddress}} web")
            );
        }

        await Host.RemoveNetwork("lan");
    }

    private static async Task AssertConnected(Container container, string address)
    {
        var snapshot = await container.Snapshot();
        Assert.Equal([address], snapshot.Link("eth0").GlobalAddresses);
        Assert.Contains("default via 192.168.1.1 dev eth0", snapshot.RouteTexts);
        await container.AssertCanPing("192.168.1.1");
    }
}
