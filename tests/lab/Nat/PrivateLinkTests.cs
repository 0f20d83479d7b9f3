using IpvlanActors.Tests.Lab.Support;
using Xunit;
using static IpvlanActors.Tests.Lab.Nat.AddressEcho;

namespace IpvlanActors.Tests.Lab.Nat;

/// <summary>Tests the links of NAT containers on two hosts. It needs no ipvlan.</summary>
public sealed class PrivateLinkTests()
    : LabCluster(new(2) { SkipReason = new NatFactAttribute(needsIpvlan: false).Skip })
{
    private const string Subnets = "--subnet 10.9.0.0/24 --subnet fd09::/64";

    [NatFact(needsIpvlan: false)]
    public async Task Containers_have_the_links_of_a_bridge()
    {
        await H1.Namespace.Ip("link add other link eth0 up type macvlan");
        await CreateNetwork($"{Subnets} -o parent=eth0 -o nat=on shop");
        var app = await H1.RunContainer("shop --ip 10.9.0.10 --ip6 fd09::10");
        var vpn = await H1.RunContainer("shop --ip 10.9.0.11 --ip6 fd09::11 --mac-address 02:00:00:00:00:11");
        Assert.Contains(
            "02:00:00:00:00:11",
            (await vpn.Namespace.Run("ip", "link", "show", "eth0")).Out,
            StringComparison.Ordinal
        );

        // The addresses are in a block of h1, which its containers have on-link.
        var far = await H2.RunContainer("shop --ip 10.9.0.12 --ip6 fd09::12");
        await app.AssertCanPing("10.9.0.12", "fd09::12");
        await far.AssertCanPing("10.9.0.11", "fd09::11");

        await AssertRouteThroughSiblingIsObeyed(app, vpn);
        await AssertSiblingCannotTakeAnAddress(far, app, vpn);

        // A sibling that knows the MAC address follows the container to another host.
        await H1.RemoveContainer(vpn);
        var moved = await H2.RunContainer("shop --ip 10.9.0.11 --ip6 fd09::11");
        await app.AssertCanPing("10.9.0.11", "fd09::11");

        // Deleting the pair also deletes the containers' links.
        var gateway = (await H2.Namespace.Snapshot()).Links.Single(l =>
            l.Name.StartsWith("ipvnat-", StringComparison.Ordinal)
        );
        await H2.Namespace.Ip($"link del {gateway.Name}");
        await Eventually.Holds(() => moved.AssertAddresses("10.9.0.11/24", "fd09::11/64"), 10, H2);
        await app.AssertCanPing(moved);

        await H2.Namespace.Ip("link set eth0 down");
        await far.AssertCanPing("10.9.0.11", "fd09::11", "10.9.0.1", "fd09::1");
    }

    private static async Task AssertRouteThroughSiblingIsObeyed(Container app, Container vpn)
    {
        await vpn.Namespace.Ip("addr add 198.51.100.1/32 dev lo", "addr add 2001:db8:5::1/128 dev lo");
        await app.Namespace.Ip("route add 198.51.100.0/24 via 10.9.0.11", "route add 2001:db8:5::/64 via fd09::11");
        using var server = new AddressEcho(vpn.Namespace.Path);
        Assert.Equal("10.9.0.10", await Connect(app.Namespace.Path, "198.51.100.1:80"));
        Assert.Equal("fd09::10", await Connect(app.Namespace.Path, "[2001:db8:5::1]:80"));
    }

    private static async Task AssertSiblingCannotTakeAnAddress(Container client, Container owner, Container sibling)
    {
        await sibling.Namespace.Ip("addr add 10.9.0.10/32 dev eth0", "neigh flush all");
        await sibling.Namespace.Run("ping", "-c1", "-w1", "-I", "10.9.0.10", "10.9.0.1");
        using var server = new AddressEcho(owner.Namespace.Path);
        await AssertSeenAs("10.9.0.12", client.Namespace.Path, "10.9.0.10:80");
        await sibling.Namespace.Ip("addr del 10.9.0.10/32 dev eth0");
    }
}
