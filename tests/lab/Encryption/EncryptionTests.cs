using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Encryption;
using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Nat;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Encryption;

/// <summary>A test that is skipped unless the kernel has ipvlan, NAT and WireGuard.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class EncryptionFactAttribute : FactAttribute
{
    private static readonly Lazy<string?> Reason = new(() => NatFactAttribute.SkipReason ?? Probe());

    public EncryptionFactAttribute() => Skip = Reason.Value;

    private static string? Probe()
    {
        using var probe = System.Diagnostics.Process.Start("unshare", "--net ip link add w0 type wireguard");
        probe.WaitForExit();
        return probe.ExitCode == 0 ? null : "needs a kernel with WireGuard. Run 'tests/run nat'.";
    }
}

/// <summary>Tests host/manual/encryption.md with captures on the switches.</summary>
public sealed class EncryptionTests(PodNetworkFixture racks) : IClassFixture<PodNetworkFixture>
{
    private const string On = "-o encrypted=on";

    [EncryptionFact]
    public async Task No_plaintext_is_sent_or_accepted_once_a_network_in_use_is_encrypted()
    {
        await using var lab = await EncryptionLab.Create(racks, "-o nat=on");
        var (c1, c2, c3) = (lab.Peers[0], lab.Peers[1], lab.Peers[2]);
        await lab.AssertConnected();
        Assert.NotEqual(0, lab.CountPlaintext());
        Assert.True(await lab.ArrivesForged(c2, c1));

        await racks.H1.Ctl.RunChecked($"network update {On} red");
        await racks.H2.WaitForDoctor("WireGuard is connected to h1, h3");
        await racks.H1.WaitForDoctor("WireGuard is connected to h2, h3");
        await racks.H1.WaitForMetric("wireguard_handshake_age_seconds.*h3", @"\d+");

        await lab.AssertConnected();
        await lab.AssertConnected(size: 8000);
        foreach (var address in c3.Addresses)
            Assert.Contains("mtu 1408", (await c1.Container.Namespace.Run("ip", "route", "get", $"{address}")).Out);
        Assert.Equal(
            1_000_000,
            await TwoRacks.TunnelTests.TransferMegabyte(c3.Container, $"{c3.Addresses[1]}", c1.Container)
        );

        // The host of an unused address would quote the packet in an ICMP error.
        foreach (var address in c2.Addresses)
        {
            EncryptionLab.Send(
                c1,
                new([.. address.GetAddressBytes()[..^1], (byte)(address.GetAddressBytes()[^1] + 9)])
            );
        }
        await lab.AssertArrives(c1, c2);
        Assert.Equal(0, lab.CountPlaintext());
        Assert.False(await lab.ArrivesForged(c2, c1));
        Assert.DoesNotContain(
            "do not enter the tunnel",
            (await racks.H1.Ctl.Run("doctor")).Out,
            StringComparison.Ordinal
        );

        // At boot, a saved firewall is loaded before the WireGuard link exists.
        await Run(racks.H1, "nft list ruleset | unshare --net sh -ec 'ip link add eth0 type dummy; nft -f -'");

        // A running daemon repairs each part.
        string[] damages = ["tc qdisc del dev eth0 clsact", "nft flush ruleset", "ip link del ipvland-wg"];
        foreach (var damage in damages)
        {
            await Run(racks.H1, damage);
            await lab.AssertArrives(c1, c3);
            await lab.AssertArrives(c2, c1);
            Assert.Equal((damage, 0), (damage, lab.CountPlaintext()));
        }

        await racks.H1.Daemon.Kill();
        await racks.H2.Daemon.Kill();
        await lab.AssertConnected();
        await Run(racks.H1, "tc qdisc del dev eth0 clsact");
        await Run(racks.H2, "nft flush ruleset");
        await lab.AssertArrives(c1, c3);
        await EncryptionLab.AssertDropped(c2, c3);
        await Run(racks.H1, "ip link del ipvland-wg");
        await EncryptionLab.AssertDropped(c1, c3);
        Assert.Equal(0, lab.CountPlaintext());
        Assert.False(await lab.ArrivesForged(c2, c1) || await lab.ArrivesForged(c1, c2));
    }

    [EncryptionFact]
    [Trait("run", "full")]
    public async Task Large_datagrams_arrive_from_the_same_host()
    {
        await using var lab = await EncryptionLab.Create(racks, $"{On} -o nat=on -o nat_allow=plain");
        await lab.AddNetwork("--subnet=10.62.0.0/16 --subnet=fd62::/48 -o nat=on plain", racks.H1);
        var (encrypted, sibling) = (lab.Peers[0], lab.Peers[^1]);
        using var socket = AddressEcho.Open(racks.H1.Namespace.Path, ProtocolType.Udp);
        foreach (var size in new[] { 1450, 4000 })
        {
            await lab.AssertArrives(sibling, encrypted, size);
            await lab.AssertArrives(sibling with { Socket = socket }, encrypted, size);
        }

        var routes = (await encrypted.Container.Snapshot()).RouteTexts;
        Assert.Equal(2, await CountLimitedRoutes("-4"));
        Assert.InRange(await CountLimitedRoutes("-6"), 2, int.MaxValue);
        Assert.Contains("1408 bytes pass", await racks.H1.Ctl.RunChecked($"trace {encrypted.Addresses[0]} {Remote()}"));

        await racks.H1.Ctl.RunChecked("network update -o encrypted=off red");
        await Eventually.Holds(async () => Assert.Equal(0, await CountLimitedRoutes("-4")), 20, racks.H1);
        Assert.Equal(0, await CountLimitedRoutes("-6"));
        Assert.Equal(routes, (await encrypted.Container.Snapshot()).RouteTexts);

        IPAddress Remote() => lab.Peers[1].Addresses[0];

        async Task<int> CountLimitedRoutes(string family) =>
            Regex.Count((await encrypted.Container.Namespace.Run("ip", family, "route")).Out, "mtu 1408");
    }

    [EncryptionFact]
    [Trait("run", "full")]
    public Task L3_networks_are_encrypted() => AssertEncrypted(racks, "-o ipvlan_mode=l3 -o host_access=true");

    [EncryptionFact]
    [Trait("run", "full")]
    public Task L3S_networks_are_encrypted() => AssertEncrypted(racks, "-o ipvlan_mode=l3s -o within_rack=tunnel");

    [EncryptionFact]
    [Trait("run", "full")]
    public async Task Services_on_a_pod_network_are_encrypted()
    {
        await using var lab = await EncryptionLab.Create(
            racks,
            $"{On} -o nat=on -o ipvlan_flag=vepa -o nat_allow=blue"
        );
        await lab.AddNetwork(
            $"--subnet=10.62.0.0/16 --subnet=fd62::/48 {On} -o nat=on -o ipvlan_flag=vepa -o nat_allow=red blue",
            racks.H1
        );
        var (client, server) = (lab.Peers[0], lab.Peers[2]);
        using var echo = new AddressEcho(server.Container.Namespace.Path);
        var service = $"ip daddr 10.96.0.20 dnat ip to {server.Addresses[0]}";
        await Run(
            racks.H1,
            $"nft 'table inet proxy {{ chain pre {{ type nat hook prerouting priority -100; {service}; }}; }}'"
        );

        await lab.AssertConnected();
        await lab.AssertConnected(size: 8000);
        await AddressEcho.AssertSeenAs($"{client.Addresses[0]}", client.Container.Namespace.Path, "10.96.0.20:80");

        await Run(racks.H1, "nft delete table inet proxy");
        Assert.Equal(0, lab.CountPlaintext());
        Assert.False(await lab.ArrivesForged(server, client));

        // A host without encryption sends through the VXLAN tunnel.
        await racks.H3.Daemon.Kill();
        await Run(
            racks.H3,
            "nft delete table netdev ipvland_encryption; "
                + "for n in 207 208; do tc filter del dev eth0 egress pref $n; done"
        );
        await EncryptionLab.AssertDropped(server, client);
        Assert.NotEqual(0, lab.CountPlaintext());
    }

    [EncryptionFact]
    [Trait("run", "full")]
    public async Task Host_forwards_no_plaintext_through_another_link_or_under_its_own_address()
    {
        await using var lab = await EncryptionLab.Create(
            racks,
            "-o nat=on -o between_racks=routed -o nat_allow=10.1.0.254"
        );
        var (c1, c2, c3) = (lab.Peers[0], lab.Peers[1], lab.Peers[2]);
        using var socket = AddressEcho.Open(racks.Routers[0].Path, ProtocolType.Udp);
        var (client, local, remote) = (c1 with { Socket = socket }, OnlyIpv4(c1), OnlyIpv4(c2));
        await racks.Routers[0].Ip("route add 10.61.0.0/16 via 10.1.0.1");
        await racks.H1.Namespace.Ip(
            "link add side type dummy",
            "link set side addrgenmode none",
            "link set side up",
            $"route add {c3.Addresses[0]} dev side"
        );
        await lab.AssertArrives(client, remote);
        var leaked = await SendThroughOtherLink();
        Assert.NotEqual(0, leaked);

        await racks.H1.Ctl.RunChecked($"network update {On} red");
        await racks.H1.WaitForDoctor("WireGuard is connected to h2, h3");
        await lab.AssertArrives(c1, c2);
        await lab.AssertArrives(client, local);
        await EncryptionLab.AssertDropped(client, remote);
        Assert.Equal(leaked, await SendThroughOtherLink());

        // Traffic between the containers keeps its addresses despite a general rule of the operator.
        const string Masquerade = "chain post { type nat hook postrouting priority 100; oifname eth0 masquerade; }";
        await Run(racks.H1, $"nft 'table inet operator {{ {Masquerade}; }}'");
        using (new AddressEcho(c2.Container.Namespace.Path))
            await AddressEcho.AssertSeenAs($"{c1.Addresses[0]}", c1.Container.Namespace.Path, $"{c2.Addresses[0]}:80");

        await Run(racks.H1, "nft delete table inet operator; ip link del side");
        await racks.Routers[0].Ip("route del 10.61.0.0/16");

        static Peer OnlyIpv4(Peer peer) => peer with { Addresses = [peer.Addresses[0]] };

        async Task<int> SendThroughOtherLink()
        {
            await EncryptionLab.AssertDropped(c1, OnlyIpv4(c3));
            var sent = await Run(racks.H1, "ip -j -s link show side");
            return JsonNode.Parse(sent)![0]!["stats64"]!["tx"]!["packets"]!.GetValue<int>();
        }
    }

    [EncryptionFact]
    [Trait("run", "full")]
    public void NAT_subnet_keeps_its_tables_when_its_parent_is_deleted()
    {
        using var host = new KernelHost();
        var subnet = new EncryptedSubnet(Prefix.Parse("10.61.0.0/16"), KernelHost.Eth0, HasNat: true);
        host.ApplyChecked(new SetEncryption(new(4056, [subnet], [])));
        host.Ip("link del eth0");
        var orphaned = subnet with { Parent = null };
        Assert.Equal(orphaned, Assert.Single(host.Kernel.Observe([]).Encryption!.Subnets));

        foreach (var wanted in new[] { orphaned, subnet with { Parent = LinkName.Parse("eth1") }, orphaned })
        {
            if (wanted.Parent is not null)
                host.Ip("link add eth1 type veth");
            host.ApplyChecked(new SetEncryption(new(4056, [wanted], [])));
            var observed = host.Kernel.Observe([]).Encryption!;
            Assert.Equal((wanted, false), (Assert.Single(observed.Subnets), observed.NeedsRepair));
        }
    }

    [EncryptionFact]
    [Trait("run", "full")]
    public async Task Keys_survive_restarts_and_rotate_and_a_revoked_host_loses_access()
    {
        await using var lab = await EncryptionLab.Create(racks, $"{On} -o ipvlan_mode=l3");
        var (c1, c2, c3) = (lab.Peers[0], lab.Peers[1], lab.Peers[2]);
        await lab.AssertConnected();
        var first = await Run(racks.H1, "wg show ipvland-wg public-key");

        // The key is overdue, but h3 would not learn a new one. Nor has h3 repeated its own since h1 restarted.
        await racks.H3.Daemon.Kill();
        await racks.H1.Daemon.Kill();
        await Run(racks.H1, "ip link set ipvland-wg alias 'ipvland:encryption 1000'");
        await racks.H1.Daemon.Start();
        await racks.H1.WaitForDoctor("WireGuard is connected to h2");
        await lab.AssertConnected();
        Assert.Equal(first, await Run(racks.H1, "wg show ipvland-wg public-key"));

        await racks.Recover();
        await Eventually.Holds(
            async () => Assert.NotEqual(first, await Run(racks.H1, "wg show ipvland-wg public-key")),
            seconds: 70,
            racks.H1
        );
        await lab.AssertConnected();

        await racks.H1.Ctl.RunChecked("cluster promote"); // The registry's host cannot be revoked.
        Assert.Contains((await racks.H1.Ctl.Run("access revoke h3")).ExitCode, (int[])[0, 4]); // It may be a voter.
        await Eventually.Holds(() => EncryptionLab.AssertDropped(c3, c1), seconds: 20, racks.H1);
        await Eventually.Holds(() => EncryptionLab.AssertDropped(c3, c2), seconds: 20, racks.H2);
        await EncryptionLab.AssertDropped(c1, c3);
        await racks.H1.Ctl.RunChecked("access allow h3");
        await lab.AssertConnected();
        Assert.Equal(0, lab.CountPlaintext());
    }

    /// <summary>Only the daemon's clock is set, because other tests share the kernel.</summary>
    [EncryptionFact]
    [Trait("run", "full")]
    public async Task Key_is_replaced_when_the_clock_is_set_back()
    {
        var preload = racks.H1.Daemon.Preload;
        await racks.H1.Daemon.Restart();
        await racks.Recover();
        await using var lab = await EncryptionLab.Create(racks, $"{On} -o ipvlan_mode=l3");
        await lab.AssertConnected();
        var first = await Run(racks.H1, "wg show ipvland-wg public-key");

        preload.SetClockOffset(TimeSpan.FromMinutes(-3));
        try
        {
            await Eventually.Holds(
                async () => Assert.NotEqual(first, await Run(racks.H1, "wg show ipvland-wg public-key")),
                seconds: 70,
                racks.H1
            );
            await lab.AssertConnected();
            Assert.Equal(0, lab.CountPlaintext());
        }
        finally
        {
            preload.SetClockOffset(TimeSpan.Zero);
        }
    }

    [EncryptionFact]
    [Trait("run", "full")]
    public async Task Status_doctor_and_trace_name_a_blocked_port()
    {
        const string Advice = "Allow UDP port 4056";
        await racks
            .Routers[0]
            .Tc(
                "qdisc add dev between clsact",
                "filter add dev between egress protocol ip flower ip_proto udp dst_port 4056 action drop"
            );
        await using var lab = await EncryptionLab.Create(racks, $"{On} -o ipvlan_mode=l3");
        var trace = $"trace {lab.Peers[0].Addresses[0]} {lab.Peers[2].Addresses[0]}";
        try
        {
            Assert.Contains(
                Advice,
                await racks.H1.WaitForDoctor("no WireGuard handshake with h3"),
                StringComparison.Ordinal
            );
            Assert.Matches($"(?s)h1 has no WireGuard handshake with h3.*{Advice}", (await racks.H1.Ctl.Run(trace)).Out);
            await racks.H1.WaitForCondition("encryption", 30);
        }
        finally
        {
            await racks.Routers[0].Tc("qdisc del dev between clsact");
        }

        await lab.AssertConnected();
        Assert.Contains("reach h3 through WireGuard", await racks.H1.Ctl.RunChecked(trace), StringComparison.Ordinal);
    }

    /// <summary>Checks two encrypted networks and a plain one, and turns encryption off again.</summary>
    internal static async Task AssertEncrypted(PodNetworkFixture racks, string options)
    {
        await using var lab = await EncryptionLab.Create(racks, $"{On} {options}");
        await lab.AddNetwork($"--subnet=10.62.0.0/16 --subnet=fd62::/48 {On} {options} blue", racks.H2);
        await lab.AssertConnected();
        await lab.AssertConnected(size: 8000);
        Assert.Equal(0, lab.CountPlaintext());
        Assert.False(await lab.ArrivesForged(lab.Peers[1], lab.Peers[0]));

        await racks.H1.Ctl.RunChecked("network update -o encrypted=off blue");
        await lab.AssertConnected();
        Assert.NotEqual(0, lab.CountPlaintext());
        Assert.Equal(1500, (await lab.Peers[3].Container.Snapshot()).Link("eth0").Mtu);
    }

    private static async Task<string> Run(LabHost host, string script) =>
        (await host.Namespace.Run("sh", "-ec", script)).EnsureSuccess().Out;
}

[Trait("run", "full")]
public sealed class Ipv6EncryptionTests(Ipv6PodNetworkFixture racks) : IClassFixture<Ipv6PodNetworkFixture>
{
    [EncryptionFact]
    public Task WireGuard_runs_over_IPv6() => EncryptionTests.AssertEncrypted(racks, "-o ipvlan_mode=l3s");
}
