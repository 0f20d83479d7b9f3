using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using CsCheck;
using IpvlanActors.Daemon.Health.Probes;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

/// <summary>Simulates two hosts by binding the same port on 127.0.0.1 and 127.0.0.2.</summary>
public sealed class UdpEchoTests : IDisposable
{
    private static readonly TimeSpan ReplyTimeout = TimeSpan.FromSeconds(20);

    private readonly int _port = FreePort.Next();
    private readonly BlockingCollection<ulong> _replies = [];
    private readonly UdpEcho _local;
    private readonly UdpEcho _remote;

    public UdpEchoTests()
    {
        _local = new((IPAddress.Parse("127.0.0.1"), null), _port, _replies.Add);
        _remote = new((IPAddress.Parse("127.0.0.2"), null), _port, _ =>
            throw new InvalidOperationException("received a reply without sending a probe")
        );
    }

    public void Dispose()
    {
        _local.Dispose();
        _remote.Dispose();
        _replies.Dispose();
    }

    [Fact]
    public void Reply_carries_the_number_of_the_probe()
    {
        foreach (var number in new[] { 0UL, 0x0123456789abcdefUL, ulong.MaxValue })
        {
            _local.SendProbe(Ip.Parse("127.0.0.2"), 0, number);
            Assert.Equal(number, ReceiveReply());
        }
    }

    [Fact]
    public void Unanswered_and_unsendable_probes_are_dropped_silently()
    {
        _local.SendProbe(Ip.Parse("127.0.0.3"), 0, 1);
        Assert.False(_local.SendProbe(Ip.Parse("::1"), 0, 2)); // there is no IPv6 socket
        Assert.False(_local.SendProbe(Ip.Parse("127.255.255.255"), 0, 3)); // a broadcast fails with EACCES
        Assert.True(_local.SendProbe(Ip.Parse("127.0.0.2"), 0, 4));
        Assert.Equal(4UL, ReceiveReply());
    }

    [Fact]
    public void Packets_from_other_source_ports_are_ignored()
    {
        using var otherClient = new UdpClient(new IPEndPoint(IPAddress.Loopback, 0));
        var packet = new byte[EchoPacket.Length];
        EchoPacket.Write(packet, EchoKind.Request, 7);
        otherClient.Send(packet, new IPEndPoint(IPAddress.Parse("127.0.0.2"), _port));
        EchoPacket.Write(packet, EchoKind.Reply, 8);
        otherClient.Send(packet, new IPEndPoint(IPAddress.Loopback, _port));

        // A later probe on the same sockets gets a reply, which proves that the earlier packets were dropped.
        _local.SendProbe(Ip.Parse("127.0.0.2"), 0, 9);
        Assert.Equal(9UL, ReceiveReply());
        Assert.Equal(0, otherClient.Available);
    }

    [Fact]
    public void Malformed_packets_from_the_probe_port_are_ignored()
    {
        using var peer = new UdpClient(new IPEndPoint(IPAddress.Parse("127.0.0.3"), _port));
        var remote = new IPEndPoint(IPAddress.Parse("127.0.0.2"), _port);
        var packet = new byte[EchoPacket.Length];
        EchoPacket.Write(packet, EchoKind.Request, 0);
        foreach (
            var bad in (byte[][])
                [
                    [],
                    packet[..^1],
                    [.. packet, 0],
                    new byte[16],
                    new byte[9000],
                    [.. packet[..6], 2, .. packet[7..]],
                    [.. packet[..7], 3, .. packet[8..]],
                ]
        )
        {
            peer.Send(bad, remote);
        }

        EchoPacket.Write(packet, EchoKind.Request, 11);
        peer.Send(packet, remote);

        IPEndPoint? from = null;
        peer.Client.ReceiveTimeout = (int)ReplyTimeout.TotalMilliseconds;
        var reply = peer.Receive(ref from);
        Assert.Equal((remote, EchoPacket.Length), (from, reply.Length));
        Assert.True(EchoPacket.TryRead(reply, out var kind, out var number));
        Assert.Equal((EchoKind.Reply, 11UL), (kind, number));
    }

    [Fact]
    public void Binding_a_port_in_use_throws() =>
        Assert.Throws<SocketException>(() => new UdpEcho((IPAddress.Loopback, null), _port, _ => { }));

    [Fact]
    public void Random_bytes_and_corrupted_headers_are_not_parsed_as_packets()
    {
        Gen.Byte.Array[0, 40].Seeded().Sample(bytes => Assert.False(EchoPacket.TryRead(bytes, out _, out _)));
        Gen.Select(Gen.ULong, Gen.Int[0, 7], Gen.Byte)
            .Seeded()
            .Sample(
                (number, at, value) =>
                {
                    var packet = new byte[EchoPacket.Length];
                    EchoPacket.Write(packet, EchoKind.Request, number);
                    var same = packet[at] == value || (at == 7 && value == (byte)EchoKind.Reply);
                    packet[at] = value;
                    Assert.Equal(same, EchoPacket.TryRead(packet, out _, out var read));
                    Assert.True(!same || read == number);
                }
            );
    }

    private ulong ReceiveReply() =>
        _replies.TryTake(out var number, ReplyTimeout) ? number : throw new TimeoutException("no probe reply received");
}
