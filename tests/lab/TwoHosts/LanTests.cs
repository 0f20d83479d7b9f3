using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.TwoHosts;

/// <summary>Tests L2 networks on a LAN whose other devices use some of the addresses, or have cached them.</summary>
public sealed class LanTests(TwoHostCluster cluster) : ClusterTestBase<TwoHostCluster>(cluster)
{
    private static readonly string[] Moved = ["10.78.0.50", "2001:db8:78::50"];

    [LabFact]
    public async Task Addresses_of_a_LAN_device_are_skipped_and_refused()
    {
        var printer = await Cluster.AddRouter("10.79.0.2/24", "10.79.0.50/24", "2001:db8:79::2/64");
        await H1.CreateNetwork("--subnet=10.79.0.0/24 --subnet=2001:db8:79::/64 -o parent=eth0 lan");

        var container = await H1.RunContainer("lan");
        await container.AssertAddresses("10.79.0.3/24", "2001:db8:79::3/64");
        var mac = await GetMac(printer);
        await H1.AssertJoinRefused("lan --ip 10.79.0.50", $"10.79.0.50 is used by the device {mac}");
        await H1.AssertJoinRefused("lan --ip6 2001:db8:79::2", $"2001:db8:79::2 is used by the device {mac}");
        Assert.DoesNotContain("10.0.0.1", (await printer.Run("ip", "neigh")).Out, StringComparison.Ordinal);
    }

    [LabFact]
    public async Task Device_is_found_on_a_new_VLAN_parent_without_an_address()
    {
        var printer = await Cluster.AddRouter();
        await printer.Ip("link add link eth0 name eth0.83 up type vlan id 83", "addr add 10.83.0.2/24 dev eth0.83");
        await H1.CreateNetwork("--subnet=10.83.0.0/24 -o parent=eth0.83 lan");
        await (await H1.RunContainer("lan")).AssertAddresses("10.83.0.3/24");
    }

    [LabFact]
    public async Task Address_of_a_foreign_ipvlan_link_is_available_as_soon_as_the_link_is_deleted()
    {
        var foreign = (await H1.NewContainer()).Namespace;
        await H1.Namespace.Ip($"link add link eth0 name other0 netns {foreign.Name} type ipvlan mode l2");
        await foreign.Ip("addr add 10.80.0.2/24 dev other0", "link set other0 up");
        await H1.CreateNetwork("--subnet=10.80.0.0/24 -o parent=eth0 lan");

        await (await H1.RunContainer("lan")).AssertAddresses("10.80.0.3/24");
        await H1.AssertJoinRefused("lan --ip 10.80.0.2", $"the link other0 in {foreign.Path}");
        await foreign.Ip("link del other0");
        await (await H1.RunContainer("lan --ip 10.80.0.2")).AssertAddresses("10.80.0.2/24");
    }

    [LabFact]
    public async Task Router_that_replies_for_every_address_does_not_hide_a_device()
    {
        var router = await Cluster.AddRouter("10.81.0.1/24");
        await router.Ip("route add local 10.81.0.0/24 dev lo"); // Unlike proxy_arp, this also replies to ARP probes.
        await Cluster.AddRouter("10.81.0.2/24");
        await H1.CreateNetwork("--subnet=10.81.0.0/24 -o parent=eth0 lan");

        await (await H1.RunContainer("lan")).AssertAddresses("10.81.0.3/24");
        await (await H1.RunContainer("lan --ip 10.81.0.50")).AssertAddresses("10.81.0.50/24");
    }

    [LabFact]
    [Trait("run", "full")]
    public async Task Device_that_takes_a_container_address_later_is_reported()
    {
        await H1.CreateNetwork("--subnet=10.82.0.0/24 -o parent=eth0 lan");
        await H1.RunContainer("lan --ip 10.82.0.50");
        var mac = await GetMac(await Cluster.AddRouter("10.82.0.50/24"));
        await Eventually.Holds(
            async () => Assert.Contains(mac, (await H1.Ctl.Run("status")).Out, StringComparison.Ordinal),
            seconds: 70,
            H1
        );
    }

    [LabFact]
    public async Task Neighbour_caches_are_updated_when_an_address_moves_to_another_host()
    {
        await Cluster.CreateNetwork("--subnet=10.78.0.0/16 --subnet=2001:db8:78::/64 -o parent=eth0 lan");
        var neighbour = await H2.RunContainer("lan");
        var previousOwner = await H2.RunContainer($"lan --ip {Moved[0]} --ip6 {Moved[1]}");
        await neighbour.AssertCanPing(Moved);
        await AssertCachedMac(neighbour, Cluster.GetMac(H2));

        await H2.RemoveContainer(previousOwner);
        await H1.RunContainer($"lan --ip {Moved[0]} --ip6 {Moved[1]}");
        await Eventually.Holds(() => AssertCachedMac(neighbour, Cluster.GetMac(H1)), seconds: 2, H1, H2);
        foreach (var address in Moved)
            Assert.True(await neighbour.Namespace.PingOnce(address), $"The first ping to {address} got no reply.");
    }

    /// <summary>
    /// Asserts the cached MAC address without sending traffic that would trigger neighbour discovery.
    /// </summary>
    private static async Task AssertCachedMac(Container neighbour, string mac)
    {
        foreach (var address in Moved)
        {
            Assert.Contains(
                $"lladdr {mac}",
                (await neighbour.Namespace.Run("ip", "neigh", "show", address)).EnsureSuccess().Out,
                StringComparison.Ordinal
            );
        }
    }

    private static async Task<string> GetMac(Netns device) =>
        (await device.Run("ip", "-br", "link", "show", "eth0"))
            .EnsureSuccess()
            .Out.Split(' ', StringSplitOptions.RemoveEmptyEntries)[2];
}
