using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Nat;
using IpvlanActors.Netlink;
using IpvlanActors.Netlink.Nftables;
using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Nat;

/// <summary>Tests the nftables table and conntrack against the real nft and kernel, without ipvlan.</summary>
public sealed class NatTableTests : IDisposable
{
    private static readonly NatRules Rules = new(
        [Prefix.Parse("10.9.0.0/24"), Prefix.Parse("fd09::/64")],
        [Prefix.Parse("10.8.0.1/32"), Prefix.Parse("10.9.0.0/24"), Prefix.Parse("fd09::/64")],
        [Forward("10.0.0.1:8080:80/udp", "10.0.0.1"), Forward("8080:80/udp", "2001:db8::1")]
    )
    {
        Openings =
        [
            Open("10.9.0.0/24", "10.9.0.0/24"),
            Open("0.0.0.0/0", "10.9.0.0/24"),
            Open("fd03::2/128", "fd09::/64"),
        ],
        Closed = [Prefix.Parse("10.8.0.1/32")],
        Private = [Prefix.Parse("fd09::/64")],
        Gateways = [(Prefix.Parse("fd09::/64"), Ip.Parse("fd09::1"))],
        Outgoing = [(Prefix.Parse("10.9.0.0/24"), Ip.Parse("10.0.0.1"))],
        Parents = [LinkName.Parse("eth0")],
        TunnelPort = 4055,
    };

    private readonly KernelHost _host = new();

    private INatKernel Nat => _host.Kernel.For<INatKernel>();

    public void Dispose() => _host.Dispose();

    [NatFact(needsIpvlan: false)]
    public async Task Table_is_read_back_until_another_program_changes_it()
    {
        using var changed = new SemaphoreSlim(0);
        Assert.Null(Nat.ReadNat());
        await Nft("add table inet other");
        _host.ApplyChecked(new SetNat(Rules));
        Assert.Equal(Rules, Nat.ReadNat());

        using (_host.Kernel.WatchTables(() => changed.Release()))
        {
            await Nft("flush chain inet ipvland ports");
            Assert.True(await changed.WaitAsync(Machine.ScaleTimeout(10)));
        }

        Assert.Equal(NatRules.Unknown, Nat.ReadNat());
        _host.ApplyChecked(new SetNat(null), new SetNat(null));
        Assert.Equal("table inet other\n", await Nft("list tables"));
    }

    [NatFact(needsIpvlan: false)]
    public async Task Change_of_the_ports_updates_both_tables_in_place_and_is_not_reported()
    {
        using var changed = new SemaphoreSlim(0);
        var next = Rules with { Forwards = [Forward("8081:81/tcp", "10.9.0.3")], Multihomed = [Ip.Parse("10.9.0.3")] };
        _host.ApplyChecked(new SetNat(next));
        var expected = await Nft("list ruleset");
        _host.ApplyChecked(new SetNat(null), new SetNat(Rules));
        var handles = await ListTableHandles();

        using (_host.Kernel.WatchTables(() => changed.Release()))
        {
            _host.ApplyChecked(new SetNat(next));
            Assert.Equal((handles, expected), (await ListTableHandles(), await Nft("list ruleset")));
            Assert.Equal(next, Nat.ReadNat());

            // Notifications arrive in order, so the one for this change follows any for the update.
            await Nft("add chain inet ipvland foreign");
            Assert.True(await changed.WaitAsync(Machine.ScaleTimeout(10)));
            Assert.Equal(0, changed.CurrentCount);
        }

        await Nft("flush ruleset");
        _host.ApplyChecked(new SetNat(Rules));
        Assert.Equal(Rules, Nat.ReadNat());

        async Task<string> ListTableHandles()
        {
            var listing = await Shell.Run("nsenter", [$"--net={_host.Path}", "nft", "--handle", "list", "ruleset"]);
            return string.Join('\n', Regex.Matches(listing.EnsureSuccess().Out, "(?m)^table .*"));
        }
    }

    [NatFact(needsIpvlan: false)]
    public async Task Changed_policy_or_set_and_a_reloaded_table_count_as_changes()
    {
        foreach (
            var edit in (string[])
                ["add chain inet ipvland forward { policy drop; }", "flush set inet ipvland routed4", ""]
        )
        {
            _host.ApplyChecked(new SetNat(Rules));
            Assert.Equal(Rules, Nat.ReadNat());
            var input = edit.Length > 0 ? edit : $"flush ruleset\n{await Nft("list table inet ipvland")}";
            (await Shell.Run("nsenter", [$"--net={_host.Path}", "nft", "-f", "-"], input + "\n")).EnsureSuccess();
            Assert.Equal(NatRules.Unknown, Nat.ReadNat());
        }
    }

    [NatFact(needsIpvlan: false)]
    public async Task Copy_of_the_table_survives_a_flush_and_does_not_keep_a_saved_ruleset_from_loading()
    {
        var rules = Rules with { Hosts = [Ip.Parse("10.0.0.2"), Ip.Parse("2001:db8::2")] };
        _host.ApplyChecked(new SetNat(rules));
        var (table, saved) = (await Nft("list table inet ipvland"), await Nft("list ruleset"));

        await Nft("flush ruleset");

        Assert.Equal(GetContents(table), GetContents(await Nft("list ruleset")));
        Assert.Empty(_host.Kernel.ListTables());
        (await Shell.Run("nsenter", [$"--net={_host.Path}", "nft", "-f", "-"], saved)).EnsureSuccess();
        Assert.Equal(NatRules.Table, Assert.Single(_host.Kernel.ListTables()));
        Assert.Equal(table, await Nft("list table inet ipvland"));
        Assert.Equal(NatRules.Unknown with { Hosts = rules.Hosts }, Nat.ReadNat());
        _host.ApplyChecked(new SetNat(null));
        Assert.Equal("", await Nft("list tables"));

        // The copy's NAT chains come one step earlier, so that they precede those of a saved table.
        static string GetContents(string listing) =>
            Regex.Replace(listing[listing.IndexOf("\tset ", StringComparison.Ordinal)..], "type nat hook .*", "");
    }

    [NatFact(needsIpvlan: false)]
    [Trait("run", "full")]
    public async Task Largest_port_range_is_applied_in_one_transaction()
    {
        var ports = PublishedPort.Parse("10001-11024:20001-21024")!;
        Ip[] targets = [Ip.Parse("10.9.0.2"), Ip.Parse("fd09::2")];
        var forwards = ports.SelectMany(_ => targets, (port, target) => new PortForward(port, target));
        _host.ApplyChecked(new SetNat(Rules with { Forwards = [.. forwards] }));
        Assert.Contains("[fd09::2]:21024", await Nft("list chain inet ipvland ports"), StringComparison.Ordinal);
    }

    [NatFact(needsIpvlan: false)]
    public async Task Running_UDP_flow_follows_the_port_when_it_is_published_and_withdrawn()
    {
        _host.Ip("link set lo up");
        using var server = new AddressEcho(_host.Path);
        foreach (var (address, port) in new[] { ("10.0.0.1", "10.0.0.1:8080"), ("2001:db8::1", "[2001:db8::1]:8080") })
        {
            using var client = AddressEcho.Open(_host.Path, ProtocolType.Udp);
            _host.ApplyChecked(new SetNat(Rules with { Forwards = [] }));
            Assert.Equal("ConnectionRefused", await AddressEcho.Query(client, port));
            _host.ApplyChecked(new SetNat(Rules));
            Assert.Equal(address, await AddressEcho.Query(client, port));
            _host.ApplyChecked(new SetNat(Rules with { Forwards = [] }));
            Assert.Equal(address, await AddressEcho.Query(client, port));
            _host.ApplyChecked(new DeleteConnections([Ip.Parse(address)]));
            Assert.Equal("ConnectionRefused", await AddressEcho.Query(client, port));
        }
    }

    [NatFact(needsIpvlan: false)]
    public void Deleting_the_connections_of_an_address_keeps_those_of_other_addresses()
    {
        _host.Ip("link set lo up");
        _host.ApplyChecked(new SetNat(Rules));
        foreach (var subnet in new[] { "198.18.0.", "fd07::" })
        {
            for (var n = 1; n <= 3; n++)
                _host.Ip($"addr add {subnet}{n} dev lo nodad");
            foreach (var (client, server) in new[] { (1, 2), (2, 1), (2, 3) })
            {
                using var socket = AddressEcho.Open(_host.Path, ProtocolType.Udp);
                socket.Bind(new IPEndPoint(IPAddress.Parse($"{subnet}{client}"), 0));
                socket.SendTo([0], new IPEndPoint(IPAddress.Parse($"{subnet}{server}"), 9));
            }
        }

        using var connection = KernelHost.RunInNamespace(_host.Path, () => new NetlinkConnection());
        Assert.Equal(6, ListConnections().Count);
        _host.ApplyChecked(new DeleteConnections([Ip.Parse("198.18.0.1")]));
        _host.ApplyChecked(new DeleteConnections([Ip.Parse("fd07::1")]));
        Assert.Equal(["198.18.0.2 198.18.0.3", "fd07::2 fd07::3"], ListConnections());

        List<string> ListConnections()
        {
            var all = new List<TrackedConnection>();
            Conntrack.Delete(connection, entry =>
            {
                all.Add(entry);
                return false;
            });
            return
            [
                .. all.Where(c => c.Port == 9).Select(c => $"{c.Source} {c.Destination}").Order(StringComparer.Ordinal),
            ];
        }
    }

    [NatFact(needsIpvlan: false)]
    public void Port_is_reported_as_bound_only_while_a_socket_has_it()
    {
        var ports = new PortList([.. PublishedPort.Parse("79-81:79-81")!]);
        using (new AddressEcho(_host.Path))
            Assert.Equal(ports.All[0].At(80), Nat.FindBoundPort(ports));
        Assert.Null(Nat.FindBoundPort(ports));
    }

    [NatFact(needsIpvlan: false)]
    public async Task Reserved_port_is_refused_to_servers_and_to_clients_until_it_is_released()
    {
        _host.Ip("link set lo up");
        string[] ports =
        [
            "0.0.0.0:80:80",
            "0.0.0.0:80:80/udp",
            "[::]:80:80",
            "192.0.2.99:81:81",
            "0.0.0.0:32000-33000:32000-33000",
        ];
        _host.ApplyChecked(new SetNat(Rules with { Reserved = [.. ports.SelectMany(p => PublishedPort.Parse(p)!)] }));

        await AddressEcho.AssertSeenAs("ConnectionRefused", _host.Path, "10.0.0.1:80");
        Assert.True(CanServe("0.0.0.0:32768", ProtocolType.Tcp)); // the first port for outgoing connections
        _host.Ip("address add 192.0.2.99/32 dev lo");
        string[] servers = ["0.0.0.0:80", "127.0.0.1:80", "[::1]:80", "192.0.2.99:81", "0.0.0.0:32767"];
        Assert.All(servers, server => Assert.False(CanServe(server, ProtocolType.Tcp)));
        Assert.False(CanServe(servers[0], ProtocolType.Udp));

        _host.ApplyChecked(new SetNat(Rules));
        Assert.All(servers, server => Assert.True(CanServe(server, ProtocolType.Tcp)));
        Assert.True(CanServe(servers[0], ProtocolType.Udp));

        bool CanServe(string address, ProtocolType protocol)
        {
            using var socket = AddressEcho.Open(_host.Path, protocol);
            try
            {
                socket.Bind(IPEndPoint.Parse(address));
                if (protocol == ProtocolType.Tcp)
                    socket.Listen();
                return true;
            }
            catch (SocketException e) when (e.SocketErrorCode == SocketError.AddressAlreadyInUse)
            {
                return false;
            }
        }
    }

    private static NatOpening Open(string source, string destination) =>
        new(Prefix.Parse(source), Prefix.Parse(destination));

    private static PortForward Forward(string port, string target) =>
        new(PublishedPort.Parse(port)!.Single(), Ip.Parse(target));

    private async Task<string> Nft(string command) =>
        (await Shell.Run("nsenter", [$"--net={_host.Path}", "nft", command])).EnsureSuccess().Out;
}
