using System.Buffers.Binary;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using IpvlanActors.Domain.Addressing;
using IpvlanActors.Domain.Kernel;

namespace IpvlanActors.Netlink.Neighbours;

/// <summary>
/// Pings hosts behind a router, whose kernels respond even if the daemon is down. Each check sends a ping and returns
/// the result of the previous one. A host that has never responded is not considered failed, as many networks block
/// ICMP.
/// </summary>
internal sealed class EchoLook(KernelLane lane) : IDisposable
{
    /// <summary>Results older than this are ignored.</summary>
    private static readonly TimeSpan Recently = TimeSpan.FromSeconds(2);

    private const int Size = 60;
    private const int MaxHosts = 10_000;

    private readonly ushort _id = BinaryPrimitives.ReadUInt16LittleEndian(RandomNumberGenerator.GetBytes(2));
    private readonly Dictionary<Ip, Asked> _asked = [];
    private readonly Dictionary<ushort, Ip> _bySequence = [];
    private readonly Dictionary<IpFamily, Socket?> _sockets = [];
    private readonly byte[] _buffer = new byte[EchoRequest.MaxPacket];
    private ushort _next;

    public NeighbourState At(Ip host)
    {
        if (SocketFor(host.Family) is not { } socket)
            return NeighbourState.Fixed;
        Hear(socket, host.IsV6);
        var last = _asked.GetValueOrDefault(host);
        Ask(socket, host, last?.HasEverAnswered == true);
        return last switch
        {
            { HasEverAnswered: false } => NeighbourState.Fixed,
            { HasAnswered: true } when Stopwatch.GetElapsedTime(last.At) < Recently => NeighbourState.Reachable,
            { HasAnswered: false } when Stopwatch.GetElapsedTime(last.At) < Recently => NeighbourState.Failed,
            _ => NeighbourState.Unproven,
        };
    }

    public void Dispose()
    {
        foreach (var socket in _sockets.Values)
            socket?.Dispose();
    }

    private void Ask(Socket socket, Ip host, bool hasEverAnswered)
    {
        if (_asked.Count >= MaxHosts)
        {
            _asked.Clear();
            _bySequence.Clear();
        }

        if (_asked.TryGetValue(host, out var old))
            _bySequence.Remove(old.Sequence);
        var sequence = ++_next;
        _asked[host] = new(sequence, Stopwatch.GetTimestamp()) { HasEverAnswered = hasEverAnswered };
        _bySequence[sequence] = host;
        Span<byte> address = stackalloc byte[16];
        try
        {
            var to = new IPEndPoint(new IPAddress(address[..host.WriteNetworkBytes(address)]), 0);
            socket.SendTo(EchoRequest.Packet(host.IsV6, _id, sequence, Size), to);
        }
        catch (SocketException)
        {
            // There is no route. Treat the ping as lost.
        }
    }

    private void Hear(Socket socket, bool isV6)
    {
        while (socket.Poll(0, SelectMode.SelectRead))
        {
            try
            {
                var length = socket.Receive(_buffer);
                if (
                    EchoRequest.IsAnswer(_buffer.AsSpan(0, length), isV6, _id, out var sequence)
                    && _bySequence.TryGetValue(sequence, out var host)
                )
                {
                    (_asked[host].HasAnswered, _asked[host].HasEverAnswered) = (true, true);
                }
            }
            catch (SocketException)
            {
                return; // an ICMP error for one of our pings
            }
        }
    }

    /// <returns>Null if the address family is unavailable or raw sockets are not permitted.</returns>
    private Socket? SocketFor(IpFamily family)
    {
        if (_sockets.TryGetValue(family, out var socket))
            return socket;
        try
        {
            socket = lane.InHost(() =>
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

    private sealed class Asked(ushort sequence, long at)
    {
        public ushort Sequence { get; } = sequence;

        public long At { get; } = at;

        public bool HasAnswered { get; set; }

        public bool HasEverAnswered { get; set; }
    }
}
