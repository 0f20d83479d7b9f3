using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using CsCheck;
using IpvlanActors.Daemon.Probe;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Tests.Unit.Support;
using Xunit;

namespace IpvlanActors.Tests.Unit.Daemon;

/// <summary>Simulates two hosts by binding the same port on 127.0.0.1 and 127.0.0.2.</summary>
public sealed class UdpEchoTests : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    private readonly int _port = FreePort.Next();
    private readonly BlockingCollection<ulong> _answers = [];
    private readonly UdpEcho _here;
    private readonly UdpEcho _there;

    public UdpEchoTests()
    {
        _here = new((IPAddress.Parse("127.0.0.1"), null), _port, _answers.Add);
        _there = new((IPAddress.Parse("127.0.0.2"), null), _port, _ =>
            throw new InvalidOperationException("received a reply without sending a probe")
        );
    }

    public void Dispose()
    {
        _here.Dispose();
        _there.Dispose();
        _answers.Dispose();
    }

    [Fact]
    public void Reply_carries_the_number_of_the_probe()
    {
        foreach (var number in new[] { 0UL, 0x0123456789abcdefUL, ulong.MaxValue })
        {
            _here.SendProbe(Ip.Parse("127.0.0.2"), 0, number);
            Assert.Equal(number, Answer());
        }
    }

    [Fact]
    public void Unanswered_and_unsendable_probes_are_dropped_silently()
    {
        _here.SendProbe(Ip.Parse("127.0.0.3"), 0, 1);
        _here.SendProbe(Ip.Parse("fe80::1"), 9999, 2);
        _here.SendProbe(Ip.Parse("255.255.255.255"), 0, 3);
        _here.SendProbe(Ip.Parse("127.0.0.2"), 0, 4);
        Assert.Equal(4UL, Answer());
    }

    [Fact]
    public void Packets_from_other_source_ports_are_ignored()
    {
        using var stranger = new UdpClient(new IPEndPoint(IPAddress.Loopback, 0));
        var question = new byte[EchoPacket.Length];
        EchoPacket.Write(question, EchoKind.Request, 7);
        stranger.Send(question, new IPEndPoint(IPAddress.Parse("127.0.0.2"), _port));
        EchoPacket.Write(question, EchoKind.Reply, 8);
        stranger.Send(question, new IPEndPoint(IPAddress.Loopback, _port));

        // A later probe on the same sockets gets a reply, which proves that the earlier packets were dropped.
        _here.SendProbe(Ip.Parse("127.0.0.2"), 0, 9);
        Assert.Equal(9UL, Answer());
        Assert.Equal(0, stranger.Available);
    }

    [Fact]
    public void Malformed_packets_from_the_probe_port_are_ignored()
    {
        using var peer = new UdpClient(new IPEndPoint(IPAddress.Parse("127.0.0.3"), _port));
        var there = new IPEndPoint(IPAddress.Parse("127.0.0.2"), _port);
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
            peer.Send(bad, there);
        }

        EchoPacket.Write(packet, EchoKind.Request, 11);
        peer.Send(packet, there);

        IPEndPoint? from = null;
        peer.Client.ReceiveTimeout = (int)Patience.TotalMilliseconds;
        var answer = peer.Receive(ref from);
        Assert.Equal((there, EchoPacket.Length), (from, answer.Length));
        Assert.True(EchoPacket.TryRead(answer, out var kind, out var number));
        Assert.Equal((EchoKind.Reply, 11UL), (kind, number));
    }

    [Fact]
    public void Binding_a_port_in_use_throws() =>
        Assert.Throws<SocketException>(() => new UdpEcho((IPAddress.Loopback, null), _port, _ => { }));

    [Fact]
    public void Random_bytes_and_corrupted_headers_are_not_parsed_as_packets()
    {
        Gen.Byte.Array[0, 40].Sample(bytes => Assert.False(EchoPacket.TryRead(bytes, out _, out _)));
        Gen.Select(Gen.ULong, Gen.Int[0, 7], Gen.Byte)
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

    private ulong Answer() =>
        _answers.TryTake(out var number, Patience) ? number : throw new TimeoutException("no probe reply received");
}
