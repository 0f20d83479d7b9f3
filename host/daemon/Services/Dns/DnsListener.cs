using System.Buffers;
using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;

namespace IpvlanActors.Daemon.Services.Dns;

/// <summary>Serves DNS over UDP and TCP at one address, either inside a container or on the host.</summary>
internal sealed class DnsListener : IDisposable
{
    private const int MaxContainerConnections = 8;
    private const int MaxHostConnections = 128;
    private const int HostRateBuckets = 4096;
    private const int LengthPrefixSize = 2;

    /// <summary>The time in which a TCP client must send its next query and read the response.</summary>
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan AcceptRetryInterval = TimeSpan.FromSeconds(1);

    private readonly DnsServer _server;
    private readonly Socket _udp;
    private readonly Socket _tcp;
    private readonly QueryRateLimiter _limiter;
    private readonly IDisposable _registration;
    private readonly CancellationTokenSource _stop = new();
    private int _connections;

    /// <summary>Binds the sockets and starts serving. Takes ownership of them, also if it fails.</summary>
    /// <exception cref="SocketException">The address is in use.</exception>
    public DnsListener(DnsServer server, (Socket Udp, Socket Tcp) sockets, int port, DnsScope scope)
    {
        (_server, (_udp, _tcp), Scope) = (server, sockets, scope);
        _limiter = new(server.RateLimit, scope.IsContainer ? 1 : HostRateBuckets, TimeProvider.System);
        try
        {
            _tcp.Bind(new IPEndPoint(IPAddress.Parse(scope.Address.ToString()), port));
            _tcp.Listen();
            _udp.Bind(LocalEndPoint);
            _registration = server.Datagrams.Add(_udp, (client, query, response) =>
                Respond(client, query, response, isTcp: false)
            );
        }
        catch
        {
            _udp.Dispose();
            _tcp.Dispose();
            throw;
        }

        _ = Accept(_stop.Token);
    }

    /// <summary>The names that clients can resolve. Changes when a container joins or leaves a network.</summary>
    public DnsScope Scope { get; set; }

    public IPEndPoint LocalEndPoint => (IPEndPoint)_tcp.LocalEndPoint!;

    /// <summary>Closes the sockets and all TCP connections, each of which would keep the namespace alive.</summary>
    public void Dispose()
    {
        _stop.Cancel();
        _registration.Dispose();
        _udp.Dispose();
        _tcp.Dispose();
        _stop.Dispose();
    }

    private int Respond(Ip client, ReadOnlySpan<byte> query, Span<byte> response, bool isTcp) =>
        _limiter.TryAcquire(client) ? _server.Respond(query, response, Scope, isTcp) : 0;

    private async Task Accept(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                var connection = await _tcp.AcceptAsync(stop);
                _ = Task.Run(() => Serve(connection, stop), CancellationToken.None);
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException or OperationCanceledException)
            {
                // Either the listener was closed, or the process has no free file descriptors.
                await Task.Delay(AcceptRetryInterval, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    private async Task Serve(Socket connection, CancellationToken stop)
    {
        try
        {
            var limit = Scope.IsContainer ? MaxContainerConnections : MaxHostConnections;
            if (Interlocked.Increment(ref _connections) > limit)
                return;
            connection.NoDelay = true;
            var client = Ip.FromNetworkBytes(((IPEndPoint)connection.RemoteEndPoint!).Address.GetAddressBytes());
            await using var stream = new NetworkStream(connection);
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(stop);
            var query = new byte[DnsResponseWriter.MaxUdpSize];
            do timeout.CancelAfter(QueryTimeout);
            while (await ServeQuery(stream, client, query, timeout.Token));
        }
        catch (Exception e) when (e is IOException or SocketException or OperationCanceledException)
        {
            // The client disconnected or timed out, or the listener was closed.
        }
        finally
        {
            Interlocked.Decrement(ref _connections);
            connection.Dispose();
        }
    }

    /// <returns>False if the connection must be closed.</returns>
    private async Task<bool> ServeQuery(NetworkStream stream, Ip client, byte[] query, CancellationToken timeout)
    {
        var prefix = query.AsMemory(0, LengthPrefixSize);
        if (await stream.ReadAtLeastAsync(prefix, prefix.Length, throwOnEndOfStream: false, timeout) < prefix.Length)
            return false;
        int length = BinaryPrimitives.ReadUInt16BigEndian(query);
        if (length < DnsQuery.HeaderSize || length > query.Length)
            return false;
        await stream.ReadExactlyAsync(query.AsMemory(0, length), timeout);
        var response = ArrayPool<byte>.Shared.Rent(ushort.MaxValue);
        try
        {
            var body = response.AsMemory(LengthPrefixSize..ushort.MaxValue);
            length = Respond(client, query.AsSpan(0, length), body.Span, isTcp: true);
            if (length == 0)
                return false;
            BinaryPrimitives.WriteUInt16BigEndian(response, (ushort)length);
            await stream.WriteAsync(response.AsMemory(0, LengthPrefixSize + length), timeout);
            return true;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(response);
        }
    }
}

/// <summary>
/// Limits each client's query rate, and allows a burst of one second's queries. Clients are hashed into a fixed number
/// of token buckets, so forged source addresses cannot exhaust memory. An IPv6 client is identified by its /64.
/// Concurrent calls may admit a few extra queries.
/// </summary>
/// <param name="queriesPerSecond">The limit, or 0 for none.</param>
internal sealed class QueryRateLimiter(int queriesPerSecond, int bucketCount, TimeProvider clock)
{
    private readonly long _cost = queriesPerSecond == 0 ? 0 : clock.TimestampFrequency / queriesPerSecond;

    /// <summary>The timestamp at which each bucket will be full again.</summary>
    private readonly long[] _fullAt = new long[bucketCount];

    public bool TryAcquire(Ip client)
    {
        if (_cost == 0)
            return true;
        ref var fullAt = ref _fullAt[(uint)HashCode.Combine(client.IsV4 ? client.Low : client.High) % _fullAt.Length];
        var now = clock.GetTimestamp();
        var next = Math.Max(fullAt, now) + _cost;
        if (next - now > clock.TimestampFrequency)
            return false;
        fullAt = next;
        return true;
    }
}
