using System.Net.Sockets;
using IpvlanActors.Tests.Lab.Support;
using Xunit;
using static IpvlanActors.Tests.Lab.Nat.AddressEcho;

namespace IpvlanActors.Tests.Lab.Nat;

/// <summary>Tests NAT on a host whose uplink is a bridge, as with libvirt or Proxmox.</summary>
[Trait("run", "by name")]
public sealed class BridgeParentTests(NatHostFixture fixture) : IClassFixture<NatHostFixture>
{
    private const string TimedOut = nameof(SocketError.TimedOut);

    private LabHost Host => fixture.Host;

    [NatFact]
    public async Task Full_NAT_works_and_obeys_bans_whether_or_not_bridged_packets_pass_netfilter()
    {
        await Host.Namespace.Ip(
            "addr flush dev eth0",
            "link add br0 up type bridge",
            "link set eth0 master br0",
            "addr add 192.168.1.250/24 dev br0",
            "addr add fd01::250/64 dev br0 nodad",
            "route replace default via 192.168.1.1 dev br0",
            "route replace default via fd01::1 dev br0"
        );
        await Host.Namespace.SetSysctl("ipv6/conf/all/forwarding", "1");
        await Host.CreateNetwork("--subnet 10.9.0.0/24 --subnet fd09::/64 -o parent=br0 -o nat=only shop");
        var web = await Host.RunContainer("shop --publish 8080:80 --publish 8080:80/udp");
        using var server = new AddressEcho(web.Namespace.Path);
        foreach (var isFiltered in new[] { "0", "1" })
        {
            await Host.Namespace.SetSysctl("bridge/bridge-nf-call-iptables", isFiltered);
            await Host.Namespace.SetSysctl("bridge/bridge-nf-call-ip6tables", isFiltered);
            await AssertSeenAs("192.168.1.250", web.Namespace.Path, "192.168.1.1:80");
            await AssertSeenAs("fd01::250", web.Namespace.Path, "[fd01::1]:80");
            await AssertSeenAs("192.168.1.1", fixture.Router.Path, "192.168.1.250:8080");
            await AssertSeenAs("fd01::1", fixture.Router.Path, "[fd01::250]:8080");
        }

        // Another machine on the bridge keeps its connection to the LAN, although ipvland limits forwarding.
        await using var guest = (await Netns.Create("guest"))[0];
        await Host.Namespace.Ip($"link add tap0 up master br0 type veth peer name eth0 netns {guest.Name}");
        await guest.Ip("link set eth0 up", "addr add 192.168.1.77/24 dev eth0");
        await AssertSeenAs("192.168.1.77", guest.Path, "192.168.1.1:80");

        var bypass = (await GetBypasses()).Split(' ', '@')[0];
        await Host.Namespace.Ip($"link del {bypass}");
        await Eventually.Holds(
            async () => Assert.Contains("UP", await GetBypasses(), StringComparison.Ordinal),
            10,
            Host
        );
        await Nft("table ip bans { chain forward { type filter hook forward priority 0; }; }");
        await Nft("add rule ip bans forward iifname br0 ip saddr 192.168.1.1 drop");
        Assert.Equal("192.168.1.1", await Connect());
        Assert.EndsWith($"input interface {bypass}.", Assert.Single(await GetFindings()), StringComparison.Ordinal);
        await Nft($"add rule ip bans forward iifname {bypass} ip saddr 192.168.1.1 drop");
        Assert.Equal(TimedOut, await Connect());
        Assert.Empty(await GetFindings());

        // Frames that another machine has tagged must not evade the host's rules for the bridge.
        using var service = new AddressEcho(Host.Namespace.Path);
        await AssertSeenAs("192.168.1.1", fixture.Router.Path, "192.168.1.250:80");
        await Host.Namespace.SetSysctl("ipv4/conf/all/rp_filter", "0");
        await Host.Namespace.SetSysctl($"ipv4/conf/{bypass}/rp_filter", "0");
        const string Tagging = """
            tc qdisc add dev eth0 clsact
            tc filter add dev eth0 egress protocol ip matchall action vlan push protocol 802.1ad id 0
            """;
        (await fixture.Router.Run("sh", "-ec", Tagging)).EnsureSuccess();
        Assert.Equal(TimedOut, await Connect(port: 80));

        await Host.RemoveContainer(web);
        await Host.RemoveNetwork("shop");
        await Eventually.Holds(async () => Assert.Empty(await GetBypasses()), 10, Host);
    }

    private Task<string> Connect(int port = 8080) => AddressEcho.Connect(fixture.Router.Path, $"192.168.1.250:{port}");

    private async Task Nft(string script) => (await Host.Namespace.Run("nft", script)).EnsureSuccess();

    private async Task<string> GetBypasses() =>
        (await Host.Namespace.Run("ip", "-brief", "link", "show", "type", "vlan")).Out.Trim();

    private async Task<IEnumerable<string>> GetFindings() =>
        (await Host.Ctl.Doctor())
            .Findings.Where(f => f is { Check: "firewall", Level: not "ok" })
            .Select(f => f.Advice);
}
