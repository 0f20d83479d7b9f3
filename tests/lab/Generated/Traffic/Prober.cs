using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using IpvlanActors.Tests.Lab.Generated.Invariants;
using IpvlanActors.Tests.Lab.Generated.Model;
using IpvlanActors.Tests.Lab.Kernel;
using IpvlanActors.Tests.Lab.Support;

namespace IpvlanActors.Tests.Lab.Generated.Traffic;

/// <summary>Runs echo servers in the parties' namespaces, and compares real packets with predictions.</summary>
internal sealed class Prober : IDisposable
{
    private const int SolIp = 0;
    private const int FreeBind = 15;
    private const int SolSocket = 1;
    private const int ReuseAddress = 2;
    private const int ReusePort = 15;

    private static readonly TimeSpan MaxDelay = Machine.ScaleTimeout(0.5);

    private readonly Dictionary<Party, (CancellationTokenSource End, Socket[] Listeners)> _servers = [];

    /// <summary>The server that received each datagram, by the number at its start.</summary>
    private readonly ConcurrentDictionary<long, Party> _arrivals = [];
    private long _lastNumber;

    public void Serve(Party party)
    {
        var end = new CancellationTokenSource();
        // A machine has several addresses, and must reply from the one that a datagram was sent to.
        var uplink = party.Addresses.Where(a => a.Network.Length == 0).Select(a => a.Address);
        var sockets = KernelHost.RunInNamespace<Socket[]>(party.Space, () =>
            [
                Listen(SocketType.Stream, new(IPAddress.IPv6Any, 80)),
                Listen(SocketType.Stream, new(IPAddress.IPv6Any, 5432)),
                .. uplink.Prepend(IPAddress.IPv6Any).Select(address => Listen(SocketType.Dgram, new(address, 80))),
            ]
        );
        _servers[party] = (end, sockets);
        foreach (var socket in sockets)
        {
            Run(
                socket,
                socket.SocketType == SocketType.Stream ? Accept : (s, token) => EchoDatagram(party, s, token),
                end.Token
            );
        }
    }

    /// <summary>Closes a party's sockets, which would keep its namespace alive.</summary>
    public void Close(Party party)
    {
        if (!_servers.Remove(party, out var server))
            return;
        server.End.Cancel();
        server.End.Dispose();
        Array.ForEach(server.Listeners, listener => listener.Dispose());
    }

    /// <summary>Tries all flows at once. A forbidden flow must not even deliver its first datagram.</summary>
    /// <param name="timeout">How long to wait for a connection and for a reply, or null for the default.</param>
    public async Task<List<(Flow Flow, Violation Violation)>> Compare(
        IEnumerable<KeyValuePair<Flow, bool>> predictions,
        TimeSpan? timeout = null
    )
    {
        var probes = predictions
            .GroupBy(p => p.Key.From.Party)
            .SelectMany(client =>
                KernelHost.RunInNamespace(client.Key.Space, () =>
                    client.Select(p => (Flow: p.Key, MustPass: p.Value, Socket: Open(p.Key))).ToList()
                )
            )
            .ToList();
        var results = await Task.WhenAll(
            probes.Select(async probe =>
            {
                using var socket = probe.Socket;
                var (flow, number) = (probe.Flow, NextNumber());
                var echoes =
                    await Connect(socket, flow, timeout) && await Echoes(socket, flow, number, timeout ?? MaxDelay);
                var passes = flow.IsUdp ? HasArrived(number, flow) : socket.Connected;
                return (flow, probe.MustPass, echoes, passes);
            })
        );
        return
        [
            .. from result in results
            where result.MustPass ? !(result.echoes && result.passes) : result.passes
            select (
                result.flow,
                result.MustPass
                    ? new Violation("blocked", $"{result.flow} {(result.passes ? "got no reply" : "did not arrive")}")
                    : new Violation("passed", $"{result.flow} arrived, which the configuration forbids")
            ),
        ];
    }

    public long NextNumber() => Interlocked.Increment(ref _lastNumber);

    public bool HasArrived(long number, Flow flow) => _arrivals.GetValueOrDefault(number) == flow.To.Party;

    /// <summary>Creates a client's socket in the current namespace.</summary>
    public static Socket Open(Flow flow)
    {
        var socket = new Socket(
            flow.From.Address.AddressFamily,
            flow.IsUdp ? SocketType.Dgram : SocketType.Stream,
            ProtocolType.Unspecified
        );
        // The address may be missing, which the result then shows.
        socket.SetRawSocketOption(SolIp, FreeBind, BitConverter.GetBytes(1));
        socket.Bind(new IPEndPoint(flow.From.Address, 0));
        return socket;
    }

    public static Task<bool> Connect(Socket socket, Flow flow, TimeSpan? timeout = null) =>
        Try(timeout ?? MaxDelay, async token =>
        {
            await socket.ConnectAsync(flow.Dialled, token);
            return true;
        });

    /// <summary>Repeats a datagram, because the first may only teach its sender the path's MTU.</summary>
    public static async Task<bool> Echoes(Socket socket, Flow flow, long number, TimeSpan duration)
    {
        var (payload, attempts) = (new byte[flow.Size], flow.IsUdp ? 3 : 1);
        BitConverter.TryWriteBytes(payload, number);
        for (var attempt = 0; attempt < attempts; attempt++)
        {
            if (await Try(duration / attempts, Exchange))
                return true;
        }

        return false;

        async Task<bool> Exchange(CancellationToken token) =>
            await socket.SendAsync(payload, token) > 0
            && await socket.ReceiveAsync(new byte[flow.Size], token) == flow.Size;
    }

    public void Dispose() => _servers.Keys.ToList().ForEach(Close);

    /// <summary>The errors of a blocked path show in the result.</summary>
    public static async Task<bool> Try(TimeSpan duration, Func<CancellationToken, Task<bool>> attempt)
    {
        using var timeout = new CancellationTokenSource(duration);
        try
        {
            return await attempt(timeout.Token);
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException or ObjectDisposedException)
        {
            return false;
        }
    }

    private static Socket Listen(SocketType type, IPEndPoint local)
    {
        var socket = new Socket(type, ProtocolType.Unspecified);
        socket.SetRawSocketOption(SolSocket, ReuseAddress, BitConverter.GetBytes(1));
        // The previous server's socket may still be open, in its background task or in a child process before exec.
        socket.SetRawSocketOption(SolSocket, ReusePort, BitConverter.GetBytes(1));
        socket.SetRawSocketOption(SolIp, FreeBind, BitConverter.GetBytes(1));
        socket.Bind(local);
        if (type == SocketType.Stream)
            socket.Listen();
        return socket;
    }

    /// <summary>
    /// Repeats a step in the background until it returns false or the server ends. Then closes the socket.
    /// </summary>
    private static void Run(Socket socket, Func<Socket, CancellationToken, Task<bool>> step, CancellationToken end) =>
        _ = Task.Run(
            async () =>
            {
                using var owned = socket;
                while (await Try(Timeout.InfiniteTimeSpan, _ => step(socket, end)) && !end.IsCancellationRequested) { }
            },
            CancellationToken.None
        );

    private static async Task<bool> Accept(Socket listener, CancellationToken end)
    {
        var buffer = new byte[FlowModel.SmallSize];
        Run(
            await listener.AcceptAsync(end),
            async (connection, token) =>
                await connection.ReceiveAsync(buffer, token) is > 0 and var size
                && await connection.SendAsync(buffer.AsMemory(0, size), token) > 0,
            end
        );
        return true;
    }

    private async Task<bool> EchoDatagram(Party party, Socket socket, CancellationToken end)
    {
        var buffer = new byte[4096];
        var datagram = await socket.ReceiveFromAsync(buffer, socket.LocalEndPoint!, end);
        _arrivals[BitConverter.ToInt64(buffer)] = party;
        await Try(MaxDelay, async token =>
            await socket.SendToAsync(buffer.AsMemory(0, datagram.ReceivedBytes), datagram.RemoteEndPoint, token) > 0
        );
        return true;
    }
}
