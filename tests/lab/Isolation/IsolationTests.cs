using System.Buffers.Binary;
using System.Net;
using IpvlanActors.Tests.Lab.Nat;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Isolation;

public sealed partial class IsolationTests(IsolationFixture lab) : IClassFixture<IsolationFixture>
{
    private const int TunnelPort = 4055;

    private static string[] Manual =>
        [
            .. File.ReadLines(Path.Combine(Machine.Repository, "host", "manual", "concepts.md"))
                .SkipWhile(line => line != "## Reachability"),
        ];

    private Mode L3 => lab.Modes["l3"];

    private Mode L3s => lab.Modes["l3s"];

    private Mode Nat => lab.Modes["NAT"];

    [NatFact]
    public async Task Every_cell_of_the_reachability_table_in_the_manual_is_correct()
    {
        var table = ReadTable("## Reachability");
        Assert.Equal(lab.Modes.Keys, table[0].Skip(1));
        Assert.NotEmpty(table.Skip(1));
        await AssertAll(
            from row in table.Skip(1)
            from cell in table[0].Zip(row).Skip(1)
            from probe in CreateProbes(row[0], cell.First, cell.Second)
            select probe
        );
    }

    /// <summary>The neighbours have no NAT, and one of them is on the link of the host's default route.</summary>
    [NatFact]
    public Task Host_access_opens_no_path_from_another_parent() =>
        AssertAll(
            from source in lab.Modes.Values
            from target in lab.Modes.Values
            where source != target
            from probe in To(source.Neighbour, Reach.None, target.Neighbour)
            select probe
        );

    [NatFact]
    public async Task Deleted_table_that_guards_the_host_is_restored()
    {
        (await lab.H1.Namespace.Run("nft", "delete table inet ipvland_host")).EnsureSuccess();

        await Eventually.Holds(
            async () => (await lab.H1.Namespace.Run("nft", "list table inet ipvland_host")).EnsureSuccess(),
            20,
            lab.H1
        );
        await AssertAll(To(L3.Source, Reach.None, lab.GetHost(1, L3.Vlan!.Value)));
    }

    [NatFact]
    public Task Tunnel_port_is_closed_to_NAT_containers_at_every_address()
    {
        var (victim, machine) = (L3.Remote[1], lab.GetMachine(0));
        return AssertAll([
            Encapsulated(lab.H1.Namespace, "10.2.0.3", 5001, Reach.UdpArrives),
            Encapsulated(Nat.Source.Namespace, "10.2.0.3", 5002, Reach.None),
            Encapsulated(Nat.Source.Namespace, IsolationFixture.SecondAddress, 5003, Reach.None),
            ToMachine(machine.Addresses[1], TunnelPort, Reach.None),
            ToMachine(machine.Addresses[1], TunnelPort + 1, Reach.UdpArrives | Reach.UdpReturns),
            new(
                "NAT container",
                Nat.Source.Namespace,
                Nat.Remote[1].Namespace,
                Nat.Remote[1].Addresses[0],
                Reach.UdpArrives | Reach.UdpReturns
            )
            {
                Port = TunnelPort,
            },
        ]);

        Probe Encapsulated(Netns from, string host, ushort port, Reach expected) =>
            new($"VXLAN from {from.Name} to {host}", from, victim.Namespace, victim.Addresses[0], expected)
            {
                Port = port,
                Via = new(IPAddress.Parse(host), TunnelPort),
                Payload = Encapsulate(L3.Source.Addresses[0], victim.Addresses[0], port),
            };

        Probe ToMachine(string address, int port, Reach expected) =>
            new($"port {port}", Nat.Source.Namespace, machine.Namespace, address, expected) { Port = port };
    }

    [NatFact]
    public async Task Tunnel_port_is_closed_to_the_clients_that_another_program_masquerades()
    {
        var (victim, machine, client) = (L3.Remote[1], lab.GetMachine(0), lab.Bridge.Namespace);
        const string Chain = "chain out { type nat hook postrouting priority 100; ip saddr 172.17.0.2 masquerade; }";
        (await lab.H1.Namespace.Run("nft", $"table ip bridges {{ {Chain}; }}")).EnsureSuccess();
        try
        {
            await AssertAll([
                new("VXLAN from a bridge", client, victim.Namespace, victim.Addresses[0], Reach.None)
                {
                    Port = 5004,
                    Via = new(IPAddress.Parse("10.2.0.3"), TunnelPort),
                    Payload = Encapsulate(L3.Source.Addresses[0], victim.Addresses[0], 5004),
                },
                new(
                    "another port",
                    client,
                    machine.Namespace,
                    machine.Addresses[0],
                    Reach.UdpArrives | Reach.UdpReturns
                )
                {
                    Port = TunnelPort + 1,
                },
            ]);
        }
        finally
        {
            await lab.H1.Namespace.Run("nft", "delete table ip bridges");
        }
    }

    [NatFact]
    public async Task Tunnel_drops_packets_that_a_route_sends_to_a_network_of_another_parent()
    {
        var victim = L3s.Remote[1];
        await AssertAll([.. To(L3.Source, Reach.Full, L3.Remote[1]), .. To(L3s.Source, Reach.Full, victim)]);

        // Only the first parent's containers use this table.
        await lab.H1.Namespace.Ip(
            $"route add {victim.Addresses[0]} via 10.2.0.3 dev eth0.20 onlink table 9",
            "rule add pref 9 oif eth0.20 lookup 9"
        );
        try
        {
            await AssertAll([
                new("misrouted", L3.Source.Namespace, victim.Namespace, victim.Addresses[0], Reach.None),
                .. To(L3.Source, Reach.Full, L3.Remote[1]),
            ]);
        }
        finally
        {
            await lab.H1.Namespace.Ip("rule del pref 9");
        }
    }

    /// <summary>Returns the cells of the first table after a heading.</summary>
    private static List<string[]> ReadTable(string heading) =>
        [
            .. Manual
                .SkipWhile(line => line != heading)
                .SkipWhile(line => !line.StartsWith('|'))
                .TakeWhile(line => line.StartsWith('|'))
                .Where(line => line.StartsWith("| ", StringComparison.Ordinal))
                .Select(line => line.Replace("`", "", StringComparison.Ordinal).Trim('|', ' ').Split(" | ")),
        ];

    private static IEnumerable<Probe> To(Target from, Reach expected, params Target[] targets) =>
        targets.SelectMany(
            t => t.Addresses,
            (t, address) => new Probe($"from {from.Addresses[0]}", from.Namespace, t.Namespace, address, expected)
        );

    private static Reach Parse(string cell, bool isIpv6) =>
        cell switch
        {
            "Yes" => Reach.Full,
            "No" => Reach.None,
            "One way" => Reach.UdpArrives,
            "IPv4 only" => isIpv6 ? Reach.None : Reach.Full,
            "IPv4 one way" => isIpv6 ? Reach.None : Reach.UdpArrives,
            _ => throw new LabException($"The reachability table has the unknown value '{cell}'."),
        };

    /// <summary>Creates the VXLAN payload that hosts of every version send to h3 for a UDP datagram.</summary>
    private static byte[] Encapsulate(string source, string destination, ushort port)
    {
        byte[] ip =
        [
            .. Convert.FromHexString("4500001D0000000040110000"),
            .. IPAddress.Parse(source).GetAddressBytes(),
            .. IPAddress.Parse(destination).GetAddressBytes(),
        ];
        var sum = ip.Chunk(2).Sum(word => BinaryPrimitives.ReadUInt16BigEndian(word));
        BinaryPrimitives.WriteUInt16BigEndian(ip.AsSpan(10), (ushort)~(sum % 0xFFFF));
        var (vxlan, ethernet, udp) = ("080000000000D500", "4A760A0200030200000000010800", $"0009{port:X4}0009000000");
        return [.. Convert.FromHexString(vxlan + ethernet), .. ip, .. Convert.FromHexString(udp)];
    }

    private Task AssertAll(IEnumerable<Probe> probes) => Probe.AssertAll([.. probes], lab.H1);

    private IEnumerable<Probe> CreateProbes(string row, string column, string cell)
    {
        var mode = lab.Modes[column];
        var (source, targets) = (row, column) switch
        {
            ("Its host, with host_access", _) => (mode.Neighbour, GetTargets(row, mode)),
            ("Its host's addresses on the parent", "l2") => (
                lab.OtherL2,
                [lab.GetHost(1, IsolationFixture.OtherL2Vlan)]
            ),
            _ => (mode.Source, GetTargets(row, mode)),
        };
        Assert.True(targets.Length == 0 == (cell == "n/a"), $"{column} to '{row}' has {targets.Length} targets");
        return from target in targets
            from address in target.Addresses
            let expected = Parse(cell, address.Contains(':', StringComparison.Ordinal))
            select new Probe($"{column} to '{row}'", source.Namespace, target.Namespace, address, expected);
    }

    private Target[] GetTargets(string row, Mode mode)
    {
        var (l2, otherVlan) = (lab.Modes["l2"], mode == L3 ? 30 : 20);
        var routed = new[] { L3, L3s, Nat }.Where(m => m != mode);
        return (row, mode.Vlan) switch
        {
            ("Its network, on its host", _) => [mode.Sibling],
            ("Its network, on another host", _) => mode.Remote,
            ("Another network on its parent, without NAT", var vlan) => vlan is null ? [] : [mode.Neighbour],
            ("An L3 or L3S network on another parent, or another NAT network", _) =>
            [
                lab.OtherNat,
                .. routed.SelectMany(m => m.Remote.Append(m.Sibling)),
            ],
            ("An L2 network on another parent, on its host", _) => [mode == l2 ? lab.OtherL2 : l2.Sibling],
            // HostAccessTests covers an address of the parent within an L2 subnet.
            ("Its host, with host_access", var vlan) when vlan is null || mode == l2 => [mode.HostEndpoint],
            ("Its host, with host_access", { } vlan) => mode == Nat ? [] : [mode.HostEndpoint, lab.GetHost(1, vlan)],
            ("Its host's addresses on the parent", { } vlan) => [lab.GetHost(1, vlan)],
            ("The same, if another network on the parent has host_access", { } vlan) => mode == Nat
                ? [lab.GetHost(1, vlan), mode.HostEndpoint]
                : [lab.GetHost(1, vlan)],
            ("That network's host_access address", { }) => mode == Nat ? [] : [mode.HostEndpoint],
            ("Its host's addresses on other links", _) => [lab.GetHost(1, otherVlan)],
            ("Its host's loopback addresses", _) => [new(lab.H1.Namespace, "127.0.0.1", "::1")],
            ("Another host's address on the parent", { } vlan) => mode == l2
                ? [lab.GetHost(2, vlan)]
                : [lab.GetHost(2, vlan), lab.GetHost(3, vlan)],
            ("Other addresses of a host on the parent's segment", _) => [lab.GetHost(2, otherVlan)],
            ("Another machine on the parent's segment", { } vlan) => [lab.GetMachine(vlan)],
            ("Machines, L2 containers and hosts in other racks that its host reaches through another link", _) =>
            [
                lab.GetMachine(otherVlan),
                .. mode == l2 ? [] : l2.Remote,
                .. mode == Nat ? [] : new[] { lab.GetHost(3, 0) },
            ],
            (_, null) => [],
            _ => throw new LabException($"The reachability table has the unknown row '{row}'."),
        };
    }
}
