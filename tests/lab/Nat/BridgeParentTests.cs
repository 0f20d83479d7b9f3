using System.Net.Sockets;
using IpvlanActors.Tests.Lab.Support;
using Xunit;
using static IpvlanActors.Tests.Lab.Nat.AddressEcho;

namespace IpvlanActors.Tests.Lab.Nat;

/// <summary>Tests NAT on a host whose uplink is a bridge, as with libvirt or Proxmox.</summary>
[Trait("run", "by name")]
public sealed class BridgeParentTests(NatHostFixture fixture) : IClassFixture<NatHostFixture>
{
    private LabHost Host => fixture.Host;

    [NatFact(needsIpvlan: false)]
    public async Task NAT_works_and_obeys_bans_whether_or_not_bridged_packets_pass_netfilter()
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
        await Host.CreateNetwork("--subnet 10.9.0.0/24 --subnet fd09::/64 -o parent=br0 -o nat=on shop");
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
        await guest.Ip("link set eth0 up", "addr add 192.168.1.77/24 dev eth0", "addr add fd01::77/64 dev eth0 nodad");
        await AssertSeenAs("192.168.1.77", guest.Path, "192.168.1.1:80");
        await AssertSeenAs("fd01::77", guest.Path, "[fd01::1]:80");

        await Nft("table ip bans { chain forward { type filter hook forward priority 0; }; }");
        await Nft("add rule ip bans forward iifname br0 ip saddr 192.168.1.1 drop");
        Assert.Equal(nameof(SocketError.TimedOut), await Connect(fixture.Router.Path, "192.168.1.250:8080"));
    }

    private async Task Nft(string script) => (await Host.Namespace.Run("nft", script)).EnsureSuccess();
}
