using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using IpvlanActors.Tests.Lab.Support;
using Xunit;

namespace IpvlanActors.Tests.Lab.Isolation;

/// <summary>The results of a <see cref="Probe"/>.</summary>
[Flags]
internal enum Reach
{
    None = 0,
    UdpArrives = 1,
    UdpReturns = 2,
    TcpConnects = 4,
    Full = UdpArrives | UdpReturns | TcpConnects,
}

/// <summary>Tests the path from a namespace to an address in another, with sockets that need no privileges.</summary>
internal sealed class Probe(string name, Netns from, Netns to, string address, Reach expected) : IDisposable
{
    private const int SolSocket = 1;
    private const int SoBindToDevice = 25;

    /// <summary>The rounds that blocked paths get after all open paths have worked.</summary>
    private const int ExtraRounds = 3;

    private readonly IPAddress _address = IPAddress.Parse(address);
    private readonly byte[] _buffer = new byte[ushort.MaxValue];
    private (Socket Udp, Socket Tcp) _server;
    private (Socket Udp, Socket Tcp) _client;
    private Reach _observed;

    /// <summary>The server's port, or 0 for any.</summary>
    public int Port { get; init; }

    public byte[] Payload { get; init; } = [0];

    /// <summary>The destination of datagrams, if it is not the server itself.</summary>
    public IPEndPoint? Via { get; init; }

    /// <summary>The address to connect to by the client's routes, or null to reach the server through eth0.</summary>
    public IPAddress? Dialled { get; init; }

    public bool IsFromLinkLocal { get; init; }

    private Reach Expected => expected;

    /// <summary>Runs the probes concurrently, asserts their exact results, and disposes them.</summary>
    public static async Task AssertAll(IReadOnlyList<Probe> probes, params LabHost[] hosts)
    {
        try
        {
            foreach (var probe in probes)
                probe.Open();
            await RepeatUntil(Reach.UdpArrives | Reach.UdpReturns);
            foreach (var probe in probes)
                probe.Connect();
            await RepeatUntil(Reach.TcpConnects);
            for (var round = 0; round < ExtraRounds; round++)
            {
                await Task.Delay(100);
                RunRound();
            }

            AssertNone(p => p._observed != p.Expected);
        }
        finally
        {
            foreach (var probe in probes)
                probe.Dispose();
        }

        Task RepeatUntil(Reach results) =>
            Eventually.Holds(
                () =>
                {
                    RunRound();
                    AssertNone(p => !p._observed.HasFlag(p.Expected & results));
                    return Task.CompletedTask;
                },
                seconds: 20,
                hosts
            );

        void RunRound()
        {
            foreach (var probe in probes.Where(p => p._observed != Reach.Full))
                probe.Exchange();
        }

        void AssertNone(Func<Probe, bool> isWrong) =>
            Assert.False(probes.Any(isWrong), string.Join('\n', probes.Where(isWrong)));
    }

    public override string ToString() => $"{name} ({address}): expected {expected}, observed {_observed}";

    public void Dispose()
    {
        foreach (var socket in new Socket?[] { _server.Udp, _server.Tcp, _client.Udp, _client.Tcp })
            socket?.Dispose();
    }

    /// <summary>Ignores the errors of a blocked path, which show in the result.</summary>
    private static void Try(Action action)
    {
        try
        {
            action();
        }
        catch (SocketException)
        {
            return;
        }
    }

    private void Open()
    {
        (_server, _client) = (to.Enter(CreateSockets), from.Enter(CreateSockets));
        _server.Udp.Bind(new IPEndPoint(_address, Port));
        _server.Tcp.Bind(new IPEndPoint(_address, Dialled is null ? 0 : Port));
        _server.Tcp.Listen();
        if (Dialled is not null)
            return;

        // A bound socket sends through the link even without a route, and even to 127.0.0.1.
        _client.Udp.SetRawSocketOption(SolSocket, SoBindToDevice, "eth0"u8);
        _client.Tcp.SetRawSocketOption(SolSocket, SoBindToDevice, "eth0"u8);
        if (!IsFromLinkLocal)
            return;
        var source = new IPEndPoint(from.Enter(FindLinkLocal), 0);
        _client.Udp.Bind(source);
        _client.Tcp.Bind(source);
    }

    private static IPAddress FindLinkLocal() =>
        NetworkInterface
            .GetAllNetworkInterfaces()
            .SelectMany(link => link.GetIPProperties().UnicastAddresses)
            .First(a => a.Address.IsIPv6LinkLocal)
            .Address;

    private EndPoint GetDestination(Socket server) =>
        Dialled is null ? server.LocalEndPoint! : new IPEndPoint(Dialled, Port);

    private (Socket Udp, Socket Tcp) CreateSockets() =>
        (
            new(_address.AddressFamily, SocketType.Dgram, ProtocolType.Udp) { Blocking = false },
            new(_address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { Blocking = false }
        );

    private void Connect()
    {
        if (Via is null && (Port == 0 || Dialled is not null))
            Try(() => _client.Tcp.Connect(GetDestination(_server.Tcp)));
    }

    private void Exchange()
    {
        Try(() => _client.Udp.SendTo(Payload, Via ?? GetDestination(_server.Udp)));
        if (_server.Udp.Available > 0)
        {
            _observed |= Reach.UdpArrives;
            var sender = _server.Udp.LocalEndPoint!;
            _server.Udp.ReceiveFrom(_buffer, ref sender);
            Try(() => _server.Udp.SendTo([0], sender));
        }

        if (_client.Udp.Available > 0)
            _observed |= Reach.UdpReturns;
        if (_server.Tcp.Poll(0, SelectMode.SelectRead))
            _observed |= Reach.TcpConnects;
    }
}
