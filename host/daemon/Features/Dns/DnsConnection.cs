using System.Buffers;
using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using IpvlanActors.Netlink.Dns;
using IpvlanActors.Netlink.Sockets;

namespace IpvlanActors.Daemon.Features.Dns;

/// <summary>
/// Serves one TCP connection. It connects to the client's server only for the first query that must be relayed, so that
/// container names resolve while that server is down.
/// </summary>
internal sealed class DnsConnection(
    DnsListener listener,
    ContainerResolver? container,
    Socket socket,
    CancellationToken stop
) : IDisposable
{
    private const int PrefixSize = 2;

    private readonly SocketEnd _client = SocketEnd.From((IPEndPoint)socket.RemoteEndPoint!);
    private readonly NetworkStream _stream = new(socket);
    private readonly CancellationTokenSource _idle = CancellationTokenSource.CreateLinkedTokenSource(stop);
    private readonly SemaphoreSlim _writing = new(1);
    private NetworkStream? _upstream;
    private Task _copying = Task.CompletedTask;

    /// <summary>The time allowed between two messages, which includes waiting for a relayed response.</summary>
    private TimeSpan IdleTimeout => TimeSpan.FromSeconds(container is null ? 5 : 10);

    /// <summary>Serves queries until either side closes the connection, fails or times out.</summary>
    public async Task Run()
    {
        try
        {
            socket.NoDelay = true;
            var maxLength = container is null ? DnsResponseWriter.MaxUdpSize : ushort.MaxValue;
            while (await Read(_stream, maxLength) is { } query)
            {
                if (!await Serve(query))
                    return;
            }

            // A client may close its sending side and still wait for responses.
            _upstream?.Socket.Shutdown(SocketShutdown.Send);
            await _copying.WaitAsync(_idle.Token);
        }
        finally
        {
            await _idle.CancelAsync();
            await _copying.WaitAsync(CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public void Dispose()
    {
        _upstream?.Dispose();
        _stream.Dispose();
        _idle.Dispose();
        _writing.Dispose();
    }

    /// <summary>Returns the next message with its length prefix, or null at the end or at an invalid length.</summary>
    private async Task<byte[]?> Read(NetworkStream stream, int maxLength)
    {
        _idle.CancelAfter(IdleTimeout);
        var prefix = new byte[PrefixSize];
        if (await stream.ReadAtLeastAsync(prefix, PrefixSize, throwOnEndOfStream: false, _idle.Token) < PrefixSize)
            return null;
        int length = BinaryPrimitives.ReadUInt16BigEndian(prefix);
        if (length < DnsQuery.HeaderSize || length > maxLength)
            return null;
        var message = new byte[PrefixSize + length];
        prefix.CopyTo(message, 0);
        await stream.ReadExactlyAsync(message.AsMemory(PrefixSize), _idle.Token);
        return message;
    }

    /// <returns>False if the connection must be closed.</returns>
    private async Task<bool> Serve(byte[] query)
    {
        if (!listener.Admits(_client))
            return false;
        var response = ArrayPool<byte>.Shared.Rent(ushort.MaxValue);
        try
        {
            var decided = Route(container?.Settings);
            while (decided is null)
                decided = Route(await container!.ReadSettings());
            var route = decided.Value;
            if (route.Server is { } server)
            {
                await Relay(query, new(server, DnsCapture.Port), route);
                return true;
            }

            if (route.Length == 0)
                return false;
            BinaryPrimitives.WriteUInt16BigEndian(response, (ushort)route.Length);
            await Write(response.AsMemory(0, PrefixSize + route.Length));
            return true;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(response);
        }

        QueryRoute? Route(ResolvConf? settings) =>
            listener.Route(
                _client,
                query.AsSpan(PrefixSize),
                response.AsSpan(PrefixSize..ushort.MaxValue),
                isTcp: true,
                settings
            );
    }

    private async Task Relay(byte[] query, SocketEnd server, QueryRoute route)
    {
        if (_upstream is null)
        {
            var relay = route.IsOnHost
                ? new Socket(server.ToEndPoint().AddressFamily, SocketType.Stream, ProtocolType.Tcp)
                : container!.Sockets.CreateTcpRelay(server.Address.Family);
            try
            {
                relay.NoDelay = true;
                if (route.KeepsSource)
                    relay.Bind((_client with { Port = 0 }).ToEndPoint());
                await relay.ConnectAsync(server.ToEndPoint(), _idle.Token);
                _upstream = new(relay, ownsSocket: true);
            }
            catch
            {
                relay.Dispose();
                throw;
            }

            _copying = CopyResponses(_upstream);
        }

        await _upstream.WriteAsync(query, _idle.Token);
    }

    private async Task CopyResponses(NetworkStream upstream)
    {
        try
        {
            while (await Read(upstream, ushort.MaxValue) is { } response)
                await Write(response);
        }
        finally
        {
            await _idle.CancelAsync(); // The client must see that its server has closed the connection.
        }
    }

    private async Task Write(ReadOnlyMemory<byte> message)
    {
        await _writing.WaitAsync(_idle.Token);
        try
        {
            await _stream.WriteAsync(message, _idle.Token);
        }
        finally
        {
            _writing.Release();
        }
    }
}
