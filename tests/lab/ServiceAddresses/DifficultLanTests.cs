using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.ServiceAddresses;

/// <summary>Service addresses on hosts with failing disks, and on LANs that answer ARP for other machines.</summary>
public sealed class DifficultLanTests : ServiceTestBase
{
    private const string Network =
        "--subnet=10.0.0.0/24 --ip-range=10.0.0.128/26 --gateway=10.0.0.254 --subnet=fd00::/64 "
        + "--ip-range=fd00::1:0/112 --gateway=fd00::fe -o parent=eth0 "
        + "-o service_address=10.0.0.80:80@web,[fd00::80]:80@web lan";

    private static readonly string[] Addresses = ["10.0.0.80", "fd00::80"];

    [LabFact]
    public async Task Address_moves_once_per_failure_while_disks_hang_and_proxies_reply()
    {
        var disks = new List<Preload>();
        await StartCluster(new(2), () =>
        {
            disks.AddRange(Hosts.Select(host => host.Daemon.Preload));
            return Task.CompletedTask;
        });
        var client = await AddRouter("10.0.0.254/24", "fd00::fe/64");
        await CreateNetwork(Network);
        var first = await StartMember(H1, "lan --alias web");
        await first.WaitUntilServes(client, Addresses);
        var second = await StartStandby(H2, "lan --alias web", ready: 2);
        await WaitForHolder(H2, first, Addresses);

        disks.ForEach(disk => disk.SetSyncDelay(TimeSpan.FromHours(1)));
        first.Dispose();
        await second.WaitUntilServes(client, Addresses, seconds: 2);
        await H1.WaitForCondition("disk-hung");
        first.Listen();
        await WaitForReadyMembers(H1, 2); // A member whose disk hangs is still ready.
        disks.ForEach(disk => disk.SetSyncDelay(TimeSpan.Zero));
        await WaitForHistory("h2 h1");

        await StartProxies(client);
        second.Dispose();
        await WaitForHolder(H2, first, Addresses, seconds: 5);
        second.Listen();
        await WaitForReadyMembers(H2, 2);
        await WaitForHistory("h1 h2 h1");

        // The switch keeps the port up and its entries, as for a machine that hangs.
        await SuppressFor(H1);
        await H1.Daemon.Kill();
        await first.Container.Namespace.Ip("link set eth0 down");
        await Eventually.Holds(
            async () => Assert.Equal(Addresses, Addresses.Intersect(await second.Container.GetAddresses())),
            seconds: 5,
            H2
        );
    }

    /// <summary>Has the router reply for its whole subnet, and the switch for the holder on h2.</summary>
    private async Task StartProxies(Netns router)
    {
        foreach (var setting in new[] { "ipv4/ip_forward", "ipv4/conf/eth0/proxy_arp_pvlan" })
            await router.SetSysctl(setting, "1");
        await router.SetSysctl("ipv4/conf/eth0/send_redirects", "0");
        await Segments[0].Switch.SetSysctl("ipv6/conf/br0/disable_ipv6", "0");
        await SuppressFor(H2);
    }

    private async Task SuppressFor(LabHost host)
    {
        var link = await host.Namespace.Run("ip", "-brief", "link", "show", "eth0");
        var mac = link.Out.Split(' ', StringSplitOptions.RemoveEmptyEntries)[2];
        await Segments[0]
            .Switch.Ip([
                .. Addresses.Select(address => $"neigh replace {address} lladdr {mac} dev br0 nud permanent"),
                $"link set p{Array.IndexOf(Hosts, host)} type bridge_slave neigh_suppress on",
            ]);
    }

    /// <param name="hosts">The holders' hosts, starting with the latest.</param>
    private Task WaitForHistory(string hosts) =>
        Eventually.Holds(
            async () =>
            {
                foreach (var address in Addresses)
                {
                    var holders = await H2.Ctl.RunChecked($"whois {address} --format {{{{.host}}}}");
                    Assert.Equal(hosts, holders.Replace('\n', ' '));
                }
            },
            seconds: 20,
            Hosts
        );
}
