using System.Net;
using System.Net.Sockets;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Netlink.Policy;
using IpvlanActors.Tests.Lab.Nat;
using IpvlanActors.Tests.Lab.Support;
using Xunit;
using static IpvlanActors.Tests.Lab.Policy.Matrix;

namespace IpvlanActors.Tests.Lab.Policy;

/// <summary>Tests the layouts of grants, and what changes of a filter do to open connections.</summary>
public sealed partial class FilterTableTests
{
    private static readonly GroupId Group = new(1);

    [NatFact(needsIpvlan: false)]
    public async Task Every_layout_of_addresses_and_ports_allows_the_same_connections()
    {
        string[][] peers =
        [
            ["10.1.0.2", "10.9.0.1"],
            ["10.1.0.0/30"],
            ["10.1.0.0/30", "10.9.0.0/24"],
            ["0.0.0.0/0"],
            ["1.0.0.0/8", "10.1.0.2-255.255.255.255"],
        ];
        foreach (var (addresses, ports) in peers.Zip(["80 7", "79-80 7-8", "80 7-8", "7 9 79-80", "1-80 91-65535"]))
        {
            var filter = Allowing(new Grant(Peers(addresses), Ports(ports)));
            Apply(filter);
            await Container.Run("nft", "add table inet other; delete table inet other");
            Assert.False(Apply(filter, FilterMode.Verify).HasChanged);
            await AssertOnlyPort80();
        }

        var others = Enumerable.Range(1, 20).Select(n => new Grant(Peers($"10.9.0.{n}"), Ports($"{80 + n}")));
        Apply(Allowing([.. others, new(Peers("10.1.0.2"), Ports("80"))]));
        await AssertOnlyPort80();
        Assert.Contains("10.9.0.1 . tcp . 81", await ListRuleset(), StringComparison.Ordinal);

        Task AssertOnlyPort80() =>
            AssertAllowed(f => f.To == _inside && f is { Protocol: "tcp", Port: 80 } && IsIpv4(f.Source));
    }

    [NatFact(needsIpvlan: false)]
    public async Task Inherited_member_is_kept_until_it_has_been_seen_and_members_can_be_excluded()
    {
        Apply(ForGroup("10.1.0.2"));
        _tables.Dispose();
        _tables = _spaces[1].Enter(() => new FilterTables());
        Assert.True(Apply(ForGroup("10.1.0.9") with { KeepsPeers = true }).HasChanged);
        await _matrix.AssertEventually([Tcp(_outside, _inside)], [Tcp(_outside, _inside, 81)]);
        Apply(ForGroup("10.1.0.2") with { KeepsPeers = true });
        Apply(ForGroup() with { KeepsPeers = true });
        await AssertAllowed(_ => false);

        var others = Allowing(new Grant(Peers("10.1.0.0/24") with { Excluded = Group }, Ports("80")));
        Apply(others with { Members = ForGroup().Members });
        await _matrix.AssertEventually([Tcp(_outside, _inside)], [Tcp(_outside, _inside, 81)]);
        Apply(others with { Members = ForGroup("10.1.0.2").Members });
        await AssertAllowed(_ => false);
    }

    [NatFact(needsIpvlan: false)]
    public async Task Allowed_connection_skips_the_check_until_a_removal_ends_exactly_its_connections()
    {
        Apply(Filter("7001 7002", "all"));
        using var kept = await Connect(_spaces[1], Container, "10.1.0.1", 7001);
        using var removed = await Connect(_spaces[1], Container, "10.1.0.1", 7002);
        Assert.True(await kept.Passes(isFromClient: true) && await kept.Passes(isFromClient: false));
        Assert.True(await removed.Passes(isFromClient: true) && await removed.Passes(isFromClient: false));

        // Only the mark lets a packet pass now.
        (await Container.Run("nft", $"insert rule inet {Table} receive index 2 drop")).EnsureSuccess();
        Assert.True(await kept.Passes(isFromClient: true));

        Apply(Filter("7001", "all"), FilterMode.Verify);
        Assert.True(await kept.Passes(isFromClient: false) && await kept.Passes(isFromClient: true));

        // The rule for all outbound connections lets these packets out, but must not mark the connection.
        await removed.Passes(isFromClient: false);
        Assert.False(await removed.Passes(isFromClient: true));
    }

    [NatFact(needsIpvlan: false)]
    public async Task Idle_connection_does_not_return_when_its_generation_is_used_again()
    {
        Apply(Filter("7001", "icmp"));
        using var idle = await Connect(_spaces[1], Container, "10.1.0.1", 7001);
        Assert.True(await idle.Passes(isFromClient: true));
        Assert.Contains("chain mark_1 ", await ListRuleset(), StringComparison.Ordinal);

        foreach (var port in Enumerable.Range(1, byte.MaxValue))
            Apply(Filter($"{port}", "icmp"));

        Assert.Contains("chain mark_1 ", await ListRuleset(), StringComparison.Ordinal);
        Assert.False(await idle.Passes(isFromClient: true));
    }

    [NatFact(needsIpvlan: false)]
    public async Task New_member_keeps_the_generation_and_a_removed_one_loses_its_connection()
    {
        var filter = ForGroup("10.1.0.2");
        filter = Allowing(new Grant(new(AddressSet.Empty, Group), Ports("7001"))) with { Members = filter.Members };
        Apply(filter);
        using var connection = await Connect(_spaces[1], Container, "10.1.0.1", 7001);
        Assert.True(await connection.Passes(isFromClient: true));

        Assert.True(Apply(filter with { Members = ForGroup("10.1.0.2", "10.1.0.9").Members }).HasChanged);
        Assert.Contains("chain mark_1 ", await ListRuleset(), StringComparison.Ordinal);
        Assert.True(Apply(filter with { Members = ForGroup("10.1.0.9").Members }).HasChanged);
        Assert.False(await connection.Passes(isFromClient: true));
    }

    [NatFact(needsIpvlan: false)]
    public async Task Connections_that_precede_the_filters_keep_their_direction_also_after_a_flush()
    {
        using var outbound = await Connect(Container, _spaces[1], "10.1.0.2", 7001);
        using var inbound = await Connect(_spaces[1], Container, "fd01::1", 7002);
        using var denied = await Connect(_spaces[1], Container, "10.1.0.1", 7003);
        var filter = Filter("7002", "7001");

        Assert.Null(Apply(filter).TrackingFault);
        Assert.True(await outbound.Passes(isFromClient: false) && await inbound.Passes(isFromClient: false));
        Assert.False(await denied.Passes(isFromClient: true));

        FlushConntrack();
        Apply(filter, FilterMode.Verify);
        Assert.True(await outbound.Passes(isFromClient: false) && await inbound.Passes(isFromClient: false));
    }

    private static bool IsIpv4(IPAddress address) => address.AddressFamily == AddressFamily.InterNetwork;

    private async Task<string> ListRuleset() => (await Container.Run("nft", "list", "ruleset")).EnsureSuccess().Out;

    private void FlushConntrack() => Assert.True(Container.Enter(ConntrackFlush.Run));

    /// <summary>Returns a filter for the IPv4 address that allows only these inbound connections.</summary>
    private ContainerFilter Allowing(params Grant[] grants)
    {
        var filter = Filter("icmp", "icmp");
        var address = filter.Filter!.Addresses[0] with { Inbound = new([.. grants], FilterVerdict.Deny) };
        return filter with { Filter = filter.Filter with { Addresses = [address] } };
    }

    /// <summary>Returns a filter that allows port 80 for a group with these members.</summary>
    private ContainerFilter ForGroup(params string[] members) =>
        Allowing(new Grant(new(AddressSet.Empty, Group), Ports("80"))) with
        {
            Members = new(GroupMembers.None.Groups.Add(Group, members.ToSortedMap(a => Ip.Parse(a), _ => true))),
        };

    private static async Task<TcpPair> Connect(Netns client, Netns server, string address, int port)
    {
        var end = new IPEndPoint(IPAddress.Parse(address), port);
        var (listener, socket) = (server.Enter(Open), client.Enter(Open));
        listener.Bind(end);
        listener.Listen();
        await socket.ConnectAsync(end).WaitAsync(TimeSpan.FromSeconds(10));
        return new(socket, await listener.AcceptAsync(), listener);

        Socket Open() => new(end.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
    }

    private sealed record TcpPair(Socket Client, Socket Server, Socket Listener) : IDisposable
    {
        /// <summary>Returns whether a byte arrives. A veth pair delivers it before the send returns.</summary>
        public async Task<bool> Passes(bool isFromClient)
        {
            var (sender, receiver) = isFromClient ? (Client, Server) : (Server, Client);
            await sender.SendAsync(new byte[1]);
            return receiver.Poll(TimeSpan.FromSeconds(1), SelectMode.SelectRead)
                && await receiver.ReceiveAsync(new byte[1]) == 1;
        }

        public void Dispose() => Array.ForEach([Client, Server, Listener], socket => socket.Dispose());
    }
}
