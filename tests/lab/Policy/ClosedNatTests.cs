using System.Net;
using System.Net.Sockets;
using IpvlanActors.Tests.Lab.Nat;
using IpvlanActors.Tests.Lab.Support;
using IpvlanActors.Tests.Policy.Model;
using Xunit;

namespace IpvlanActors.Tests.Lab.Policy;

/// <summary>Tests what a private link and the isolation of NAT networks add to a closed network.</summary>
[Trait("run", "full")]
public sealed class ClosedNatTests(ThreeHostCluster cluster) : IClassFixture<ThreeHostCluster>
{
    private const string Shop = "-o policy=closed shop";

    [NatFact]
    public async Task Gateway_is_the_host_and_a_rule_opens_only_a_closed_network()
    {
        await using var lab = await PolicyLab.Create(cluster, "-o nat=on", Shop, "other");
        var (web, db) = (await lab.Run(0, "shop", "web"), await lab.Run(0, "shop", "db"));
        var (near, far) = (await lab.Run(0, "other", "near"), await lab.Run(1, "other", "far"));
        var gateway = lab.Matrix.Add(CreateParty("gateway", "10.1.0.1", "fd01::1"), cluster.H1.Namespace);
        await lab.SetRules(0, [new("shop", "shop", "80"), new("shop", "other", "80"), new("other", "shop/web", "80")]);

        await lab.Matrix.AssertEventually(
            [.. Between(web, db), .. Between(gateway, web), .. Between(near, web), .. Between(far, web)],
            [.. Between(web, gateway), .. Between(web, near), .. Between(web, far), .. Between(near, db)],
            lab.Hosts
        );
        var suggested = await cluster.H1.Ctl.RunChecked("policy suggest --denied");
        Assert.Matches("""\n  - {from: "shop/web", to: "10.1.0.1", ports: \[80/tcp]}""", suggested);

        // A sibling's packets do not pass the host, so the sender checks them too.
        (await lab.Matrix[db].Run("nft", "flush", "ruleset")).EnsureSuccess();
        await lab.Matrix.AssertNow([.. Between(web, db), .. Between(web, db, 81)], f => f.Port == 80, "unfiltered db");

        await lab.Matrix[web].Ip("neigh flush all");
        await lab.SetRules(0, [new("shop", "any@outside", "80")]);
        await lab.Matrix.AssertEventually(Between(web, gateway), Between(web, db), lab.Hosts);
    }

    [NatFact]
    public async Task Container_advertises_neither_a_router_nor_another_address()
    {
        await using var lab = await PolicyLab.Create(cluster, "-o nat=on", Shop);
        var (web, db) = (await lab.Run(0, "shop", "web"), await lab.Run(0, "shop", "db"));
        await lab.SetRules(0, [new("shop", "any", "all")]);
        await lab.Matrix.AssertEventually(Between(web, db), [], lab.Hosts);
        using Socket sender = Open(web),
            receiver = Open(db);
        var own = Advertise(web.Addresses[1]);

        foreach (
            var message in new[]
            {
                [134, .. new byte[15]],
                Advertise(IPAddress.Parse("fd01::1")),
                Advertise(db.Addresses[1]),
                own,
            }
        )
        {
            try
            {
                await sender.SendToAsync(message, new IPEndPoint(db.Addresses[1], 0));
            }
            catch (SocketException) when (message != own)
            {
                // The kernel may report the drop.
            }
        }

        var received = new byte[100];
        await receiver.ReceiveAsync(received).WaitAsync(Machine.ScaleTimeout(5));
        Assert.Equal(own[4..], received[4..own.Length]);

        Socket Open(Party party) =>
            lab.Matrix[party]
                .Enter(() => new Socket(AddressFamily.InterNetworkV6, SocketType.Raw, ProtocolType.IcmpV6));

        static byte[] Advertise(IPAddress target) => [136, .. new byte[7], .. target.GetAddressBytes()];
    }

    [NatFact]
    public async Task Routed_client_needs_a_rule_of_its_own_and_gains_nothing_from_its_entry_host()
    {
        await using var lab = await PolicyLab.Create(cluster, "-o nat=on", Shop);
        var (web, db) = (await lab.Run(0, "shop", "web"), await lab.Run(1, "shop", "db"));
        var (entry, vpn) = (CreateParty("h2", "10.0.0.2", "fd00::2"), await AddVpnClient(lab, cluster.H2));
        await lab.Matrix[lab.Machine]
            .Ip($"route replace {web.Addresses[0]} via 10.0.0.2", $"route replace {web.Addresses[1]} via fd00::2");
        var (fromLan, toLocal, toRemote) = (Between(lab.Machine, web), Between(vpn, db), Between(vpn, web));

        await Allow(lab.Machine, vpn);
        await lab.Matrix.AssertEventually([.. fromLan, .. toLocal], toRemote, lab.Hosts);
        await Allow(vpn, entry);
        await lab.Matrix.AssertEventually([.. toLocal, .. toRemote], fromLan, lab.Hosts);
        await Allow(entry);
        await lab.Matrix.AssertEventually([], [.. fromLan, .. toLocal, .. toRemote], lab.Hosts);

        await cluster.H2.Daemon.Kill();
        var unknown = await lab.Run(0, "shop", "unknown");
        lab.Matrix.Add(entry, cluster.H2.Namespace);
        await lab.Matrix.AssertEventually(Between(entry, unknown), Between(vpn, unknown), cluster.H1);

        Task Allow(params Party[] clients) =>
            lab.SetRules(0, clients.SelectMany(c => c.Addresses).Select(a => new TypedRule($"{a}", "shop", "80")));
    }

    private static async Task<Party> AddVpnClient(PolicyLab lab, LabHost host)
    {
        var space = (await host.NewContainer()).Namespace;
        await host.Namespace.Ip(
            $"link add vpn0 up type veth peer name eth0 netns {space.Name}",
            "addr add 172.30.0.1/24 dev vpn0",
            "addr add fd30::1/64 dev vpn0 nodad"
        );
        await host.Namespace.EnableForwarding();
        await space.Ip(
            "link set eth0 up",
            "addr add 172.30.0.2/24 dev eth0",
            "addr add fd30::2/64 dev eth0 nodad",
            "route add default via 172.30.0.1",
            "route add default via fd30::1"
        );
        return lab.Matrix.Add(CreateParty("vpn", "172.30.0.2", "fd30::2"), space);
    }

    private static Party CreateParty(string name, params string[] addresses) =>
        new(name, null, [.. addresses.Select(IPAddress.Parse)]);

    /// <summary>Returns a TCP connection in each family.</summary>
    private static Flow[] Between(Party client, Party server, int port = 80) =>
        [.. client.Addresses.Zip(server.Addresses, (from, to) => new Flow(client, from, server, to, "tcp", port))];
}
