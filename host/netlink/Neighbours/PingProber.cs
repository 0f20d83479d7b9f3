using System.Diagnostics;
using System.Net.Sockets;
using IpvlanActors.Netlink.Icmp;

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

    private readonly ushort _id = Pinger.CreateId();
    private readonly Dictionary<Ip, PingState> _pings = [];
    private readonly Dictionary<ushort, Ip> _bySequence = [];
    private readonly Dictionary<IpFamily, EchoSocket?> _sockets = [];
    private ushort _lastSequence;

    public NeighbourState Check(Ip host)
    {
        if (GetSocket(host.Family) is not { } socket)
            return NeighbourState.Permanent;
        ReceiveReplies(socket);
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

    private void SendPing(EchoSocket socket, Ip host, bool hasEverReplied)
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
        socket.Send(host, _id, sequence, PacketSize); // Without a route, the ping counts as lost.
    }

    private void ReceiveReplies(EchoSocket socket)
    {
        foreach (var reply in socket.Drain(_id).Where(r => r.Error is null))
        {
            if (_bySequence.TryGetValue(reply.Sequence, out var host))
                (_pings[host].HasReplied, _pings[host].HasEverReplied) = (true, true);
        }
    }

    /// <returns>Null if the address family is unavailable or raw sockets are not permitted.</returns>
    private EchoSocket? GetSocket(IpFamily family)
    {
        if (_sockets.TryGetValue(family, out var socket))
            return socket;
        try
        {
            socket = connection.RunInHost(() => new EchoSocket(family));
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
