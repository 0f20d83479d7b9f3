using System.Net;
using System.Net.Sockets;
using Akka.Actor;

namespace IpvlanActors.Client.Remoting;

/// <summary>Creates and configures the transport's sockets.</summary>
internal static class Tcp
{
    private const int Backlog = 4096;
    private const int KeepAliveSeconds = 10;
    private const int InfoOption = 11; // TCP_INFO
    private const int LastAckOffset = 56; // tcpi_last_ack_recv
    private const byte EstablishedState = 1;
    private const int UserTimeoutOption = 18; // TCP_USER_TIMEOUT
    private const int UserTimeoutMilliseconds = 20_000;

    /// <summary>Short, because the peer's kernel completes the TCP handshake even under overload.</summary>
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);

    /// <param name="host">An IP address, or a name. The IPv4 address of a name is preferred.</param>
    public static async Task<Socket> Listen(string host, int port)
    {
        if (!IPAddress.TryParse(host, out var address))
        {
            address = (await Dns.GetHostAddressesAsync(host).ConfigureAwait(false))
                .OrderBy(a => a.AddressFamily)
                .First();
        }
        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            if (address.AddressFamily == AddressFamily.InterNetworkV6)
                socket.DualMode = true;
            socket.Bind(new IPEndPoint(address, port));
            socket.Listen(Backlog);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    public static Task<NetworkStream> Connect(Address remote, CancellationToken cancel) =>
        Connect(remote, ConnectTimeout, cancel);

    /// <exception cref="OperationCanceledException">The attempt timed out or was cancelled.</exception>
    public static async Task<NetworkStream> Connect(Address remote, TimeSpan timeout, CancellationToken cancel)
    {
        var addresses = IPAddress.TryParse(remote.Host, out var address)
            ? [address]
            : await Dns.GetHostAddressesAsync(remote.Host!, cancel).ConfigureAwait(false);
        addresses = [.. addresses.OrderBy(a => a.AddressFamily)]; // a host listens on the IPv4 address of its name
        using var attempt = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            var connecting = socket.ConnectAsync(addresses, remote.Port ?? 0, attempt.Token).AsTask();
            await connecting.WaitAsync(timeout, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

            // In an overloaded process, the timer can run before the completion of a handshake that has long ended.
            if (!connecting.IsCompleted && !IsAcknowledging(socket))
                await attempt.CancelAsync().ConfigureAwait(false);
            await connecting.ConfigureAwait(false);
            return OpenStream(socket);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Returns whether the connection is established, and neither data nor a keepalive probe is being retransmitted.
    /// The peer's process then exists, although it may not be running. Always false on systems other than Linux.
    /// </summary>
    /// <param name="within">Also requires an acknowledgement within this time.</param>
    public static bool IsAcknowledging(Socket socket, TimeSpan? within = null)
    {
        Span<byte> info = stackalloc byte[LastAckOffset + sizeof(uint)];
        try
        {
            return OperatingSystem.IsLinux()
                && socket.GetRawSocketOption((int)ProtocolType.Tcp, InfoOption, info) == info.Length
                && info is [EstablishedState, _, 0, 0, ..] // tcpi_state, tcpi_ca_state, tcpi_retransmits, tcpi_probes
                && !(TimeSpan.FromMilliseconds(BitConverter.ToUInt32(info[LastAckOffset..])) > within);
        }
        catch (Exception e) when (IsDisconnect(e))
        {
            return false;
        }
    }

    /// <summary>
    /// Makes the kernel close a half-open connection after 20 s. By default, it retransmits at intervals of up to two
    /// minutes, so a connection would stay unusable long after a partition has ended.
    /// </summary>
    public static NetworkStream OpenStream(Socket socket)
    {
        socket.NoDelay = true;
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        if (OperatingSystem.IsLinux())
        {
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, KeepAliveSeconds);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, KeepAliveSeconds / 2);
            socket.SetRawSocketOption(
                (int)ProtocolType.Tcp,
                UserTimeoutOption,
                BitConverter.GetBytes(UserTimeoutMilliseconds)
            );
        }

        return new NetworkStream(socket, ownsSocket: true);
    }

    /// <summary>Formats a host for an Akka address, in which IPv6 addresses have brackets.</summary>
    public static string FormatHost(string host) =>
        IPAddress.TryParse(host, out var ip) && ip.AddressFamily == AddressFamily.InterNetworkV6 ? $"[{ip}]" : host;

    /// <summary>Returns whether the exception means that the connection failed, timed out or was closed.</summary>
    public static bool IsDisconnect(Exception e) =>
        e is IOException or SocketException or ObjectDisposedException or OperationCanceledException;
}
