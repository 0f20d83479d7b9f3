using System.Net;
using System.Net.Sockets;
using IpvlanActors.Domain.Policy;
using IpvlanActors.Tests.Lab.Nat;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Policy;

/// <summary>Tests the kernel's records of denied and audited packets.</summary>
public sealed partial class FilterTableTests
{
    [NatFact(needsIpvlan: false)]
    public async Task Outside_client_cannot_crowd_out_the_records_of_other_traffic()
    {
        await _spaces[1].Ip("addr add 10.1.0.3/24 dev eth0");
        var cluster = Peers("10.1.0.1", "10.1.0.3");
        var filter = Filter("icmp", "icmp");
        var address = filter.Filter!.Addresses[0] with { ClusterAddresses = cluster };
        Apply(filter with { Filter = filter.Filter with { Addresses = [address] } });
        Assert.True(await Container.CanReach("10.1.0.2"));

        SendUdp(_spaces[1], "10.1.0.2", "10.1.0.1", [.. Enumerable.Range(1, 1030)]);
        SendUdp(_spaces[1], "10.1.0.3", "10.1.0.1", 5432);
        SendUdp(Container, "10.1.0.1", "10.1.0.2", 53);

        await AssertRecorded(
            filter,
            "Connection 10.1.0.2 10.1.0.1 1/udp denied",
            "Clients 0.0.0.0 10.1.0.1 1030/udp denied",
            "Connection 10.1.0.3 10.1.0.1 5432/udp denied",
            "Connection 10.1.0.1 10.1.0.2 53/udp denied"
        );
        Assert.DoesNotContain(_tables.ReadDenials(filter), d => d.IsSetFull);
        SendUdp(_spaces[1], "10.1.0.2", "10.1.0.1", [.. Enumerable.Range(2000, 256)]);
        await Eventually.IsTrue(
            () => _tables.ReadDenials(filter).Any(d => d.IsSetFull),
            "no set is reported as full",
            10
        );
    }

    [NatFact(needsIpvlan: false)]
    public async Task Other_protocol_has_one_record_until_a_rule_allows_it()
    {
        using var sender = _spaces[1].Enter(OpenRaw);
        using var receiver = Container.Enter(OpenRaw);
        var filter = Filter("icmp", "icmp");
        Apply(filter);

        // These bytes are where TCP has its destination port.
        Send(1);
        Send(2);

        await AssertRecorded(filter, "Connection 10.1.0.2 10.1.0.1 igmp denied");
        Assert.Single(_tables.ReadDenials(filter));
        Assert.Equal(0, receiver.Available);
        Apply(Filter("igmp", "icmp"));
        Send(3);
        await Eventually.IsTrue(() => receiver.Available > 0, "the allowed packet did not arrive", 10);

        void Send(byte value) =>
            sender.SendTo([0, 0, value, value, 0, 0, 0, 0], new IPEndPoint(_inside.Addresses[0], 0));

        static Socket OpenRaw() => new(AddressFamily.InterNetwork, SocketType.Raw, ProtocolType.Igmp);
    }

    [NatFact(needsIpvlan: false)]
    public async Task Foreign_source_address_is_recorded_and_passes_only_while_it_is_audited()
    {
        await Container.Ip("addr add 10.1.0.50/24 dev eth0");
        using var server = _spaces[1].Enter(() => new UdpClient(99));
        var filter = Filter("all", "all");
        Apply(filter with { Filter = filter.Filter! with { IsClosed = false, AuditsSources = true } });

        SendUdp(Container, "10.1.0.50", "10.1.0.2", 99);

        await Eventually.IsTrue(() => server.Available > 0, "the audited packet did not arrive", 10);
        await server.ReceiveAsync();
        await AssertRecorded(filter, "SourceAddress 10.1.0.50 0.0.0.0 all audited");
        Apply(filter);
        SendUdp(Container, "10.1.0.50", "10.1.0.2", 99);
        await AssertRecorded(filter, "SourceAddress 10.1.0.50 0.0.0.0 all denied");
        Assert.Equal(0, server.Available);
        (await Container.Run("nft", "list", "ruleset")).EnsureSuccess();
    }

    private static void SendUdp(Netns space, string source, string destination, params int[] ports)
    {
        using var socket = space.Enter(() => new UdpClient(new IPEndPoint(IPAddress.Parse(source), 0)));
        foreach (var port in ports)
        {
            try
            {
                socket.Send([0], new IPEndPoint(IPAddress.Parse(destination), port));
            }
            catch (SocketException e)
                when (e.SocketErrorCode is SocketError.AccessDenied or SocketError.NoBufferSpaceAvailable)
            {
                // The sender's own filter has dropped it.
            }
        }
    }

    private Task AssertRecorded(ContainerFilter filter, params string[] expected) =>
        Eventually.Holds(
            () =>
            {
                var records = _tables
                    .ReadDenials(filter)
                    .Select(d => $"{d.Kind} {d.Source} {d.Destination} {d.Port} {(d.IsAudit ? "audited" : "denied")}");
                Assert.Empty(expected.Except(records));
                return Task.CompletedTask;
            },
            seconds: 10
        );
}
