using System.Buffers.Binary;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;

namespace IpvlanActors.Netlink.Neighbours;

/// <summary>
/// Pings hosts behind a router, whose kernels respond even if the daemon is down. Each check sends a ping and returns
/// the result of the previous one. A host that has never responded is not considered failed, as many networks block
/// ICMP.
/// </summary>
internal sealed class PingProber(NetlinkConnection connection) : IDisposable
{
    /// <summary>Results older than this are ignored.</summary>
    private static readonly TimeSpan MaxResultAge = TimeSpan.FromSeconds(2);

    private const int PacketSize = 60;
    private const int MaxHosts = 10_000;

    private readonly ushort _id = BinaryPrimitives.ReadUInt16LittleEndian(RandomNumberGenerator.GetBytes(2));
    private readonly Dictionary<Ip, PingState> _pings = [];
    private readonly Dictionary<ushort, Ip> _bySequence = [];
    private readonly Dictionary<IpFamily, Socket?> _sockets = [];
    private readonly byte[] _buffer = new byte[EchoRequest.MaxPacket];
    private ushort _lastSequence;

    public NeighbourState Check(Ip host)
    {
        if (GetSocket(host.Family) is not { } socket)
            return NeighbourState.Permanent;
        ReceiveReplies(socket, host.IsV6);
        var last = _pings.GetValueOrDefault(host);
        SendPing(socket, host, last?.HasEverReplied == true);
        return last switch
        {
            { HasEverReplied: false } => NeighbourState.Permanent,
            { HasReplied: true } when Stopwatch.GetElapsedTime(last.SentAt) < MaxResultAge => NeighbourState.Reachable,
            { HasReplied: false } when Stopwatch.GetElapsedTime(last.SentAt) < MaxResultAge => NeighbourState.Failed,
            _ => NeighbourState.Unconfirmed,
        };
    }

    public void Dispose()
    {
        foreach (var socket in _sockets.Values)
            socket?.Dispose();
    }

    private void SendPing(Socket socket, Ip host, bool hasEverReplied)
    {
        if (_pings.Count >= MaxHosts)
        {
            _pings.Clear();
            _bySequence.Clear();
        }

        if (_pings.TryGetValue(host, out var old))
            _bySequence.Remove(old.Sequence);
        var sequence = ++_lastSequence;
        _pings[host] = new(sequence, Stopwatch.GetTimestamp()) { HasEverReplied = hasEverReplied };
        _bySequence[sequence] = host;
        Span<byte> address = stackalloc byte[16];
        try
        {
            var destination = new IPEndPoint(new IPAddress(address[..host.WriteNetworkBytes(address)]), 0);
            socket.SendTo(EchoRequest.CreatePacket(host.IsV6, _id, sequence, PacketSize), destination);
        }
        catch (SocketException)
        {
            // There is no route. Treat the ping as lost.
        }
    }

    private void ReceiveReplies(Socket socket, bool isV6)
    {
        while (socket.Poll(0, SelectMode.SelectRead))
        {
            try
            {
                var length = socket.Receive(_buffer);
                if (
                    EchoRequest.IsReply(_buffer.AsSpan(0, length), isV6, _id, out var sequence)
                    && _bySequence.TryGetValue(sequence, out var host)
                )
                {
                    (_pings[host].HasReplied, _pings[host].HasEverReplied) = (true, true);
                }
            }
            catch (SocketException)
            {
                return; // an ICMP error for one of our pings
            }
        }
    }

    /// <returns>Null if the address family is unavailable or raw sockets are not permitted.</returns>
    private Socket? GetSocket(IpFamily family)
    {
        if (_sockets.TryGetValue(family, out var socket))
            return socket;
        try
        {
            socket = connection.RunInHost(() =>
                family == IpFamily.V6
                    ? new Socket(AddressFamily.InterNetworkV6, SocketType.Raw, ProtocolType.IcmpV6)
                    : new Socket(AddressFamily.InterNetwork, SocketType.Raw, ProtocolType.Icmp)
            );
        }
        catch (SocketException)
        {
            socket = null;
        }

        return _sockets[family] = socket;
    }

    private sealed class PingState(ushort sequence, long sentAt)
    {
        public ushort Sequence { get; } = sequence;

        public long SentAt { get; } = sentAt;

        public bool HasReplied { get; set; }

        public bool HasEverReplied { get; set; }
    }
}
